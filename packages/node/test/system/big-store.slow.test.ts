import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { realTimeMs } from "@quorate/testkit/real-time";
import { scaled } from "@quorate/testkit/scale";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { Load } from "./load.ts";

const KEYS = scaled(5000, 1_000_000);
const VALUE = Buffer.alloc(256, "v");
const MEBIBYTE = 1024 * 1024;
const PROBE = new URL("stall-probe.mjs", import.meta.url).href;
const INSTALL_TIMEOUT_MS = 300_000;

// Rules: 44
test(`big store: with ${KEYS} keys of 256 bytes, a new member joins from a snapshot and restarts`, async (t) => {
  const folder = temporaryFolder(t);
  const stallFile = (id: string): string => join(folder, id);
  const cluster = await Daemons.start(t, {
    size: 3,
    flags: ["--snapshot-log-bytes", String(scaled(1, 8) * MEBIBYTE), "--trailing-entries", "10"],
    environment: (id) => ({ NODE_OPTIONS: `--import=${PROBE}`, QUORATE_STALL_FILE: stallFile(id) }),
  });
  const client = new QuorateClient({
    endpoints: cluster.endpoints,
    clientName: "load",
    timeoutMs: GENEROUS_MS,
  });
  t.after(() => client.close());
  const keyOf = (number: number): string => `key-${number}`;
  const filling = realTimeMs();
  const load = new Load(client, { writers: 256, count: KEYS, keyOf, value: VALUE });
  await load.done();
  assert.equal(load.failed, 0);
  const fillMs = realTimeMs() - filling;
  const leader = await cluster.waitForLeader();
  const full = await eventually("a snapshot", async () => {
    const status = await cluster.status(leader);
    return status.snapshotIndex > 0 ? status : null;
  });

  const beganMs = realTimeMs();
  const newcomer = await cluster.launchJoiningNode();
  const { id, address } = newcomer;
  await client.changeMembers({ kind: "add", id, address, asLearner: false });
  const member = await eventually(
    `${id} to vote`,
    async () => {
      const { members } = await cluster.status(leader);
      return members.some((one) => one.id === id && one.role === "voter")
        ? await cluster.status(newcomer)
        : null;
    },
    INSTALL_TIMEOUT_MS,
  );
  const installMs = realTimeMs() - beganMs;
  assert.ok(member.snapshotIndex > 0, "the new member was not sent a snapshot");
  await eventually("the new member's state", async () =>
    (await cluster.status(newcomer)).keyCount === KEYS ? true : null,
  );

  await newcomer.terminate("SIGTERM");
  const restarting = realTimeMs();
  newcomer.launch();
  await eventually("the restarted member to serve", async () => {
    const status = await cluster.status(newcomer).catch(() => null);
    return status?.keyCount === KEYS ? true : null;
  });
  const restartMs = realTimeMs() - restarting;
  const stalls = cluster.ids.map((one) => {
    const file = stallFile(one);
    return `${one} ${existsSync(file) ? readFileSync(file, "utf8") : "0"} ms`;
  });
  const memory = await Promise.all(
    cluster.nodes.map(async (node) => {
      const { residentBytes } = await cluster.status(node);
      return `${node.id} ${Math.round(residentBytes / MEBIBYTE)} MiB`;
    }),
  );
  t.diagnostic(
    `filled in ${(fillMs / 1000).toFixed(1)} s; snapshot of ` +
      `${(full.snapshotBytes / MEBIBYTE).toFixed(0)} MiB at ${full.snapshotIndex}; new member votes ` +
      `after ${(installMs / 1000).toFixed(1)} s; restart to serving ${restartMs.toFixed(0)} ms`,
  );
  t.diagnostic(`longest stall of each loop: ${stalls.join(", ")}; resident: ${memory.join(", ")}`);
});
