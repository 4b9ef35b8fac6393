import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { clientHello } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { Dialer, systemStack } from "@quorate/wire/net";
import { applyRecovery, cancelRecovery, planRecovery } from "@quorate/wire/recovery";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { openStorage } from "../../src/storage/index.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const PRELOAD = new URL("die-at-each-step.mjs", import.meta.url).href;

/** Appends a put that the node does not know to be committed, as a dying leader's last message does. */
async function appendPut(directory: string, key: string): Promise<void> {
  const storage = await openStorage({ directory, onFailure: assert.ifError });
  const { entries, snapshot, hardState } = storage.recovered;
  const index = (entries.at(-1)?.index ?? snapshot.lastIncludedIndex) + 1;
  const data = encodeCommand({ kind: "put", key: Buffer.from(key), value: Buffer.from("kept") });
  const entry = { index, term: hardState.currentTerm, kind: "command", data } as const;
  await new Promise<void>((done) =>
    storage.persist({ sequence: 1, hardState: null, entries: [entry] }, done),
  );
  await storage.close();
}

/** Half of a bootstrapped cluster is lost. Once sealed, the survivors die at each new step. */
async function loseHalf(t: TestContext, size: number) {
  const nodes: Daemon[] = [];
  t.after(async () => {
    if (!t.passed) for (const node of nodes) t.diagnostic(node.outputTail);
    await Promise.all(nodes.map((node) => node.terminate()));
  });
  const folder = temporaryFolder(t);
  const stepsOf = (id: string): string => join(folder, `${id}.steps`);
  for (const [at, port] of (await freePorts(size)).entries()) {
    const id = `n${at + 1}`;
    const node: Daemon = new Daemon({
      id,
      address: `127.0.0.1:${port}`,
      dataDirectory: join(folder, id),
      logFile: join(folder, `${id}.log`),
      flags: ["--cluster-id=test", "--snapshot-log-bytes=65536"],
      environment: { NODE_OPTIONS: `--import=${PRELOAD}`, QUORATE_TEST_STEPS: stepsOf(id) },
      onUnexpectedExit: (end) => end === "SIGKILL" && node.launch(),
    });
    nodes.push(node);
  }
  for (const node of nodes) {
    node.initialCluster = nodes.map(({ id, address }) => `${id}=${address}`).join(",");
    node.launch({ flags: ["--bootstrap"] });
  }
  const survivors = nodes.slice(0, size / 2);
  const endpoints = nodes.map(({ address }) => address);
  const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  t.after(() => client.close());
  await client.leases();
  await Promise.all(Array.from({ length: 300 }, () => client.put("large", "x".repeat(900))));
  for (const { address } of survivors) {
    await until("a snapshot", async () => (await client.status(address)).snapshotIndex > 0);
  }
  await Promise.all(nodes.map((node) => node.terminate()));
  await appendPut(survivors.at(-1)?.dataDirectory ?? "", "tail");
  for (const node of survivors) node.launch();
  await Promise.all(survivors.map((node) => node.waitUntilReady()));
  const hello = clientHello("test", "test");
  const target = { dialer: new Dialer(), stack: systemStack, hello, endpoints };
  const { plan, source } = await planRecovery({ ...target, timeoutMs: GENEROUS_MS });
  const options = { ...target, timeoutMs: GENEROUS_MS, planId: plan.id, lost: plan.lost };
  const steps = (): string => readFileSync(stepsOf(source.log.id), "utf8");
  return { nodes, client, steps, options: { ...options, wallMs: () => 0 } };
}

for (const size of IS_LONG ? [2, 4] : [2]) {
  test(`recovery from the loss of ${size / 2} of ${size} nodes keeps the data despite a crash at every step`, async (t) => {
    const { client, steps, options } = await loseHalf(t, size);
    const { leader } = await applyRecovery(options);
    assert.equal(leader.members.length, size / 2);
    for (const step of ["sealing.json", "*/raft.db", "*/snapshots", "sealed.json", "copy.backup"]) {
      assert.ok(steps().includes(`${step}\n`), `no death after ${step}:\n${steps()}`);
    }
    assert.match(steps(), /restoring\/.*snap\nn\*\/raft\.db\n.*recovered\.json/su);
    await assert.rejects(client.get("large"), { code: "historyChanged" });
    assert.equal((await client.get("large")).found?.value.length, 900);
    assert.equal(Buffer.from((await client.get("tail")).found?.value ?? "").toString(), "kept");
  });
}

test(
  "cancelling a quorum recovery returns a node to its old cluster, even if the node crashes after each step",
  { skip: !IS_LONG },
  async (t) => {
    const { nodes, client, steps, options } = await loseHalf(t, 2);
    const save = (): Promise<void> => Promise.reject(new Error("interrupted"));
    await assert.rejects(applyRecovery({ ...options, save }), /interrupted/u);
    assert.deepEqual(await cancelRecovery(options), ["n1"]);
    assert.match(steps(), /unsealing\.json\n.*n\*\/raft\.db\n.*unsealing\.json deleted/su);
    nodes[1]?.launch();
    const { found } = await eventually("the old lineage", () => client.get("large"));
    assert.equal(found?.modRevision, 300);
  },
);
