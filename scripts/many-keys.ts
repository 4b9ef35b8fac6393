/** Proves that a state machine on keys holds 900,000 accounts, and runs 500,000 deadlines, under a real memory limit. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { QuorateClient } from "@quorate/client/lib";
import { report, Terminal } from "./deploy/terminal.ts";
import { LimitedCluster, type LimitedNode } from "./exhaustion/limited-cluster.ts";
import { freezeUntilBehind, waitUntil } from "./exhaustion/frozen-follower.ts";
import { limitNodes, watchMemory } from "./exhaustion/memory-cgroup.ts";
import { proveInFolder } from "./prove/parts.ts";
import { requireFreePorts } from "./terminal/own-ports.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/many-keys.ts [options]

  --seconds <n>    of transfers; default: 600, and 0 leaves them out
  --deadlines <n>  default: 500000, and 0 leaves them out
  --base-port <n>  first of 23 ports; default: 7860
  --help           show this help

Three secure nodes with 1 GiB each hold 900,000 accounts as keys. During the transfers their leader is killed, and
later frozen until it needs a snapshot. Then three others run docs/examples/deadlines.ts, and lose their
leader. It is skipped unless it may create cgroups.
`;

const LIMIT_BYTES = 2 ** 30;
const ACCOUNTS = 900_000;
const OPENING_BALANCE = 1_000_000;
const CALLERS = 256;
const DEADLINES_MODULE = resolve(import.meta.dirname, "../docs/examples/deadlines.ts");
const BANK = `
import { defineStateMachine, json } from "${pathToFileURL(resolve(import.meta.dirname, "../dist/client.js")).href}";
const any = (value) => value;
export default defineStateMachine({}, { keyPrefixes: ["accounts/"] })
  .command("open", any, (_, [first, count], { put }) => {
    for (let n = first; n < first + count; n++) put("accounts/" + n, json({ name: "customer " + n, balance: ${OPENING_BALANCE} }));
  })
  .command("transfer", any, (_, changes, { get, put }) => {
    for (const [n, amount] of changes) {
      const account = get("accounts/" + n, any);
      put("accounts/" + n, json({ ...account, balance: account.balance + amount }));
    }
  });`;

interface Stage {
  readonly cluster: LimitedCluster;
  readonly client: QuorateClient;
}

const each = (count: number, run: () => Promise<void>): Promise<unknown> =>
  Promise.all(Array.from({ length: count }, run));

async function restartLeader({ cluster }: Stage): Promise<string> {
  const { nodeId } = await cluster.leaderStatus();
  const { daemon } = cluster.nodes.find((node) => node.daemon.id === nodeId) as LimitedNode;
  await daemon.terminate();
  await sleep(3000);
  daemon.launch();
  await waitUntil(
    "the killed leader",
    async () => (await cluster.admin.status(daemon.address)).leaderId !== null,
  );
  return nodeId;
}

async function proveAccounts(stage: Stage, durationMs: number): Promise<string> {
  const { client, cluster } = stage;
  const bank = client.application();
  let opened = 0;
  await each(16, async () => {
    while (opened < ACCOUNTS) await bank.apply("open", [(opened += 100) - 100, 100]);
  });
  const expected = new Float64Array(ACCOUNTS).fill(OPENING_BALANCE);
  const draw = (): number => Math.floor(Math.random() * ACCOUNTS);
  let [count, isOver] = [0, false];
  const faults = async (): Promise<void> => {
    await sleep(0.3 * durationMs);
    const restarted = await restartLeader(stage);
    await sleep(0.2 * durationMs);
    const catchUp = await freezeUntilBehind(cluster, restarted);
    await catchUp();
  };
  const transfers = each(CALLERS, async () => {
    for (; !(isOver as boolean); count++) {
      const changes = [
        [draw(), -1],
        [draw(), 1],
      ] as const;
      await bank.apply("transfer", changes);
      for (const [n, amount] of changes) expected[n] = (expected[n] ?? 0) + amount;
    }
  });
  await Promise.all([
    transfers,
    Promise.all([faults(), sleep(durationMs)]).finally(() => (isOver = true)),
  ]);
  for (const { native: endpoint } of cluster.nodes) {
    // A member that is behind refuses this read.
    await waitUntil(endpoint, () => client.get("accounts/0", { endpoint }).then(() => true));
    let foundCount = 0;
    for await (const record of client.range({ prefix: "accounts/" }, { endpoint })) {
      const n = Number(record.keyText().slice("accounts/".length));
      assert.equal(
        (record.json() as { balance: number }).balance,
        expected[n],
        `${n} at ${endpoint}`,
      );
      foundCount += 1;
    }
    assert.equal(foundCount, ACCOUNTS);
  }
  return `after ${count} transfers, each member has the right balance for ${ACCOUNTS} accounts`;
}

async function proveDeadlines(stage: Stage, count: number): Promise<string> {
  const { client } = stage;
  // They come due out of order, and the first ones while others are still added.
  const firstMs = Date.now() + count / 10;
  let added = 0;
  await each(CALLERS, async () => {
    for (let n; (n = added++) < count;) {
      const atMs = firstMs + Math.floor((Math.random() * count) / 20);
      await client.application().apply("add", { id: String(n), atMs });
    }
  });
  const countOf = async (prefix: string): Promise<number> =>
    (await client.list({ prefix }, { countOnly: true })).count;
  await waitUntil("half of the deadlines", async () => (await countOf("rung/")) >= count / 2);
  await restartLeader(stage);
  await waitUntil("all deadlines", async () => (await countOf("rung/")) === count);
  assert.equal(await countOf("due/"), 0);
  for await (const record of client.range({ prefix: "rung/" })) assert.equal(record.text(), "1");
  return `${count} deadlines ran once each`;
}

async function main(): Promise<number> {
  const { values } = readOptions("scripts/many-keys.ts", {
    options: {
      seconds: { type: "string", default: "600" },
      deadlines: { type: "string", default: "500000" },
      "base-port": { type: "string", default: "7860" },
      help: { type: "boolean", default: false },
    },
  });
  const [seconds, deadlines] = [Number(values.seconds), Number(values.deadlines)];
  const basePort = Number(values["base-port"]);
  if (values.help || !(seconds >= 0 && deadlines >= 0 && basePort > 0)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  await requireFreePorts(basePort, 23);
  await using resources = new AsyncDisposableStack();
  const limits = limitNodes(resources, 3);
  if (limits === null) return 0;
  for (const limit of limits) limit.setLimit(LIMIT_BYTES);
  const withCluster = async (
    folder: string,
    module: string,
    prove: (stage: Stage) => Promise<string>,
  ): Promise<void> => {
    // The nodes must stop before their folder is removed, and also at a signal.
    await using running = resources.use(new AsyncDisposableStack());
    mkdirSync(folder);
    const cluster = running.use(
      new LimitedCluster(new Terminal(folder), limits, basePort, [`--app=${module}`]),
    );
    await cluster.start();
    const endpoints = cluster.nodes.map(({ native }) => native);
    const client = new QuorateClient({
      endpoints,
      credentials: cluster.clusterKey,
      timeoutMs: 60_000,
    });
    running.defer(() => client.close());
    const describeMemory = watchMemory(limits, running);
    const result = await prove({ cluster, client });
    assert.deepEqual(
      limits.map(({ killCount }) => killCount),
      [0, 0, 0],
    );
    report("ok", `${result}; ${describeMemory()}`);
  };
  return await proveInFolder("many-keys", async (folder) => {
    const bank = join(folder, "bank.mjs");
    writeFileSync(bank, BANK);
    if (seconds > 0) {
      await withCluster(join(folder, "accounts"), bank, (stage) =>
        proveAccounts(stage, 1000 * seconds),
      );
    }
    if (deadlines > 0) {
      await withCluster(join(folder, "deadlines"), DEADLINES_MODULE, (stage) =>
        proveDeadlines(stage, deadlines),
      );
    }
  });
}

process.exitCode = await main();
