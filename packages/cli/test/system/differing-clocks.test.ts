import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

const HOUR_AHEAD = "const { now } = Date; Date.now = () => now() + 3_600_000;";
const NODE_OPTIONS = `--import data:text/javascript,${encodeURIComponent(HOUR_AHEAD)}`;
const WARNING = /! Keys expire by the majority's clock, and the clocks are .* apart .*doctor/u;

test("status warns of differing clocks, but only while a key has an expiry time", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 2);
  await quorate.up("--nodes", "2");
  const status = () =>
    quorate.succeed("status", "--wait", "healthy", "--timeout", "30s", "-o", "table");

  await quorate.succeed("put", "token", "1", "--ttl", "1h");
  assert.doesNotMatch(await status(), /the clocks/u);

  await quorate.succeed("kill", "n2");
  assert.deepEqual(await once(quorate.spawn(["start", "n2"], { NODE_OPTIONS }), "exit"), [0, null]);
  // A node that is slow to tell its time is left out of the comparison.
  await until("status to warn", async () => WARNING.test(await status()));

  await quorate.succeed("put", "token", "1");
  assert.doesNotMatch(await status(), /the clocks/u);
});
