import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { SeededRandom } from "@quorate/wire/random";
import { report } from "../deploy/terminal.ts";
import { etcdVersion, startRealEtcd } from "./real-etcd.ts";
import type { ProgramProof, Testbed } from "./testbed.ts";
import { startTlsNode } from "./tls-node.ts";
import { compareAccessChanges, comparePermissions } from "./requests/access.ts";
import { Comparison } from "./requests/comparison.ts";
import { RawClient } from "./requests/raw-client.ts";
import {
  CLUSTER_CALLS,
  compareBodies,
  compareLocks,
  LARGE_DELETE_CALLS,
  LARGE_REPLY_CALLS,
} from "./requests/scripted-calls.ts";
import { compareWatchStream } from "./requests/watches.ts";
import { Workload } from "./requests/workload.ts";

const CALLS_PER_ROUND = 1200;
const APIS = ["grpc", "json"] as const;

export const REQUESTS: ProgramProof = {
  name: "requests",
  description:
    "generated requests in odd encodings get the same bytes as from a real etcd, or the reason is listed",
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove: async (testbed) => {
    const seed = process.env["QUORATE_SEED"] ?? String(randomInt(2 ** 32));
    report("ok", `comparing with etcd ${await etcdVersion(testbed)}, QUORATE_SEED=${seed}`);
    await compareOneMember(testbed, new SeededRandom(`${seed} one member`));
    await compareCluster(testbed, new SeededRandom(`${seed} cluster`));
  },
};

async function compareCluster(testbed: Testbed, random: SeededRandom): Promise<void> {
  const [etcdUrl = ""] = await startRealEtcd(testbed, { flags: "--unsafe-no-fsync" });
  const cluster = await testbed.startQuorate();
  using clients = new DisposableStack();
  const connect = (url: string): RawClient => clients.use(new RawClient(url));
  const comparison = new Comparison(random, connect(etcdUrl), cluster.endpoints.map(connect));
  const workload = new Workload(random, comparison);
  await step(comparison, "keys, leases and watches at all members", () =>
    workload.run(CALLS_PER_ROUND),
  );
  const [leader = "", ...others] = await cluster.leaderFirst();
  await cluster.killAsLeader(leader);
  comparison.members = others.map(connect);
  await step(comparison, "the same after the leader was killed", () =>
    workload.run(CALLS_PER_ROUND),
  );
  await step(comparison, "the records of a large delete, at two members", async () => {
    for (const [at, api] of APIS.entries()) {
      comparison.quorate = comparison.members[at] as RawClient;
      for (const call of LARGE_DELETE_CALLS) await comparison.call(call, api);
    }
  });
  assert.ok(comparison.errors < comparison.replies / 2, `${comparison.errors} replies were errors`);
}

async function compareOneMember(testbed: Testbed, random: SeededRandom): Promise<void> {
  const flags = "--unsafe-no-fsync --bcrypt-cost 4";
  const [etcdUrl = ""] = await startRealEtcd(testbed, { name: "auth", flags });
  const { url, caFile } = await startTlsNode(testbed);
  using etcd = new RawClient(etcdUrl);
  using quorate = new RawClient(url, readFileSync(caFile, "utf8"));
  const comparison = new Comparison(random, etcd, [quorate]);
  const workload = new Workload(random, comparison);
  await step(comparison, "malformed and unusual bodies", () => compareBodies(comparison));
  await step(comparison, "the ids of a watch stream", () => compareWatchStream(comparison));
  await step(comparison, "locks, elections, members and maintenance", async () => {
    for (const api of APIS) {
      await compareLocks(comparison, api);
      for (const call of CLUSTER_CALLS) await comparison.call(call, api);
    }
  });
  await step(comparison, "large replies", async () => {
    for (const api of APIS) for (const call of LARGE_REPLY_CALLS) await comparison.call(call, api);
  });
  await step(comparison, "users and roles", () => compareAccessChanges(comparison, workload));
  await step(comparison, "permissions", () => comparePermissions(comparison, workload));
}

async function step(comparison: Comparison, what: string, run: () => Promise<void>): Promise<void> {
  const { replies, errors, tolerated } = comparison;
  await run();
  comparison.assertEqual();
  report(
    "ok",
    `${what}: ${comparison.replies - replies} replies, ${comparison.errors - errors} of them errors`,
  );
  const counts = [...tolerated].map(([name, count]) => `${name} ${count}`);
  if (counts.length > 0) process.stdout.write(`  differs ${counts.join(", ")}\n`);
  tolerated.clear();
}
