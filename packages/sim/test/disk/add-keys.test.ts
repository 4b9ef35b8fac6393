import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@quorate/testkit/eventually";
import { addKeys } from "../../src/disk/add-keys.ts";
import {
  untilFirstEpoch,
  leaderOf,
  localConfigs,
  startOne,
} from "../../../node/test/server/local-servers.ts";

test("addKeys: keys added to a stopped cluster's directories are identical on all nodes after the restart", async (t) => {
  const configs = await localConfigs(t, 3);
  const first = await Promise.all(configs.map((config) => startOne(t, config)));
  await leaderOf(first);
  await untilFirstEpoch(first);
  // One after the other: the last ones elect a leader of their own, whose log is longer.
  for (const server of first) await server.stop();
  for (const { dataDirectory } of configs) await addKeys(dataDirectory, 300);
  const again = configs.map((config) => startOne(t, { ...config, bootstrap: false }));
  const servers = await Promise.all(again);
  await leaderOf(servers);
  await untilFirstEpoch(servers);
  assert.deepEqual(
    servers.map((server) => server.status().keyCount),
    [300, 300, 300],
  );
  const hashes = () => new Set(servers.map(({ stateHash }) => stateHash));
  await eventually("the same state", () => (hashes().size === 1 ? true : undefined));
});
