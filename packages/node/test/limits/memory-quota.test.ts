import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { op, QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { memoryNotice, defaultQuotaFor } from "../../src/config/memory-quota.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import type { NodeConfig } from "../../src/config/node-config.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { leaderOf, localConfigs, startOne } from "../server/local-servers.ts";
import { bytes, RawClient } from "../server/raw-client.ts";
import { TIMEOUT_MS } from "./limits-node.ts";
import { filled } from "./operations.ts";

const MIB = 1024 * 1024;
const SETTINGS = {
  name: "n1",
  "data-dir": "/d",
  "cluster-id": "c",
  "initial-cluster": "n1=localhost:1",
};

const within = (config: NodeConfig, limitBytes: number): NodeConfig => ({
  ...config,
  storeLimits: { ...DEFAULT_STORE_LIMITS, ...defaultQuotaFor(limitBytes) },
});

/** Without the library, which retries at a full store. */
async function putOnce(address: string): Promise<string> {
  const raw = await RawClient.connect(address);
  const reply = await raw.ask({ type: "Put", key: bytes("one more"), value: filled(1) });
  raw.close();
  return reply.type === "ErrorReply" ? `${reply.code}: ${reply.message}` : "accepted";
}

test("default quota: scales with the memory limit from 8 MiB to 2 GiB, unless store-max-bytes is set", () => {
  const quotaMib = (limitMib: number, more = {}): number =>
    (parseNodeConfig({ ...SETTINGS, ...more }, {}, limitMib * MIB).storeLimits?.maxBytes ?? 0) /
    MIB;
  assert.deepEqual(
    [128, 512, 1024, 65_536, Infinity].map((limit) => quotaMib(limit)),
    [8, 64, 234, 2048, 2048],
  );
  assert.equal(quotaMib(512, { "store-max-bytes": 300 * MIB }), 300);
});

test("store quota: the node logs when it lowers the default quota, and warns when the quota may not fit in memory", () => {
  const notice = (limitMib: number, more = {}): string => {
    const config = parseNodeConfig({ ...SETTINGS, ...more }, {}, limitMib * MIB);
    return Object.values(memoryNotice(config, limitMib * MIB) ?? {}).join(" ");
  };
  assert.equal(notice(Infinity), "");
  assert.equal(notice(65_536), "");
  assert.match(notice(1024), /^info the store's quota is 234 MiB/u);
  assert.match(notice(128), /^warn .* give it more$/u);
  assert.match(notice(512, { "store-max-bytes": 300 * MIB }), /^warn .* lower --store-max-bytes/u);
});

test("default quota: the daemon reads its memory limit from its cgroup or a parent, in v1 and v2, or else takes the machine's memory", (t) => {
  const unshare = ["--map-root-user", "--mount"];
  if (spawnSync("unshare", [...unshare, "true"]).status !== 0) {
    t.skip("unshare cannot create a mount namespace here");
    return;
  }
  const flags = Object.entries(SETTINGS).map(([key, value]) => `--${key}=${value}`);
  const daemon = [process.execPath, QUORATED, "--check-config", ...flags];
  const quotaRow = new RegExp(`^store-max-bytes +memory limit +${64 * MIB}$`, "mu");
  const layouts = [
    ["0::/pod\n", "pod", "memory.max", "memory.high"],
    ["4:memory:/pod\n0::/\n", "memory/pod", "memory.limit_in_bytes", "memory.soft_limit_in_bytes"],
    ["0::/pod/apps/node\n", "pod", "memory.max", "memory.high"],
    ["0::/pod/node\n", "pod", "memory.high", "memory.max"],
    ["0::/node\n", "", "memory.max", "memory.high"],
    [
      "4:memory:/pod/node\n0::/\n",
      "memory/pod",
      "memory.limit_in_bytes",
      "memory.soft_limit_in_bytes",
    ],
  ] as const;
  for (const [membership, group, hard, soft] of layouts) {
    // In its own mount namespace, the daemon sees these files in place of the kernel's.
    const folder = temporaryFolder(t);
    mkdirSync(join(folder, group), { recursive: true });
    writeFileSync(join(folder, "membership"), membership);
    writeFileSync(join(folder, group, hard), `${512 * MIB}\n`);
    writeFileSync(join(folder, group, soft), `${2 ** 40}\n`);
    const script = `mount --bind "$0" /sys/fs/cgroup && mount --bind "$0/membership" /proc/$$/cgroup && exec "$@"`;
    const printed = execFileSync("unshare", [...unshare, "sh", "-c", script, folder, ...daemon]);
    assert.match(String(printed), quotaRow);
  }
  const meminfo = join(temporaryFolder(t), "meminfo");
  writeFileSync(meminfo, `MemTotal: ${512 * 1024} kB\n`);
  const script = 'mount --bind "$0" /proc/meminfo && exec "$@"';
  const printed = execFileSync("unshare", [...unshare, "sh", "-c", script, meminfo, ...daemon]);
  assert.match(String(printed), quotaRow);
});

test("a node that starts over its store quota still serves reads and deletes", async (t) => {
  const [config] = await localConfigs(t, 1);
  const before = await startOne(t, config);
  const endpoints = [before.listenAddress];
  await using client = new QuorateClient({ endpoints, timeoutMs: TIMEOUT_MS });
  for (let key = 0; key < 10; key += 1) await client.put(`k${key}`, filled(MIB));
  await before.stop();

  const server = await startOne(t, within({ ...config, bootstrap: false }, 256 * MIB));
  assert.equal((await client.get("k9")).found?.value.length, MIB);
  assert.match(await putOnce(server.listenAddress), /^storageFull: .* 8388608 bytes/u);
  assert.equal((await client.deleteRange({ from: "k0", to: "k5" })).deleted, 5);
  await client.put("after", "x");
  assert.equal(server.status().keyCount, 6);
});

test("the leader's store quota applies when nodes have different quotas", async (t) => {
  const configs = await localConfigs(t, 2);
  const small = { ...DEFAULT_STORE_LIMITS, maxBytes: 100 * 256, keyMinBytes: 256 };
  const [tight, roomy] = await Promise.all(
    configs.map((config, at) => startOne(t, at === 0 ? { ...config, storeLimits: small } : config)),
  );
  assert.ok(tight !== undefined && roomy !== undefined);
  const endpoints = [tight.listenAddress, roomy.listenAddress];
  await using client = new QuorateClient({ endpoints, timeoutMs: TIMEOUT_MS });
  const lead = async (server: typeof tight): Promise<void> => {
    if ((await leaderOf([tight, roomy])) === server) return;
    await client.moveLeader(server.status().nodeId);
    await eventually("the new leader", () =>
      server.status().role === "leader" ? true : undefined,
    );
  };
  await lead(roomy);
  await client.txn({ success: Array.from({ length: 120 }, (_, at) => op.put(`k${at}`, "")) });
  await eventually("the keys", () => (tight.status().keyCount === 120 ? true : undefined));
  assert.equal(tight.status().storeBytes, 120 * 256);

  await lead(tight);
  assert.match(await putOnce(tight.listenAddress), /^storageFull: .*each key counts as 256/u);
  await client.deleteRange({ prefix: "k1" });
  assert.equal(await putOnce(tight.listenAddress), "accepted");
});
