/* Measures a state machine from `defineStateMachine` in this built clone. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { op } from "@quorate/client/lib";
import { LocalNodes } from "./local-nodes.ts";
import { measureFailovers, QUEUE_MACHINE } from "./queue-failover.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/state-machine.ts [--seconds 30] [--keys COUNT]
       node --conditions=@quorate/source scripts/measure/state-machine.ts --objects COUNT
       node --conditions=@quorate/source scripts/measure/state-machine.ts --queue COUNT [--seconds 60]

The first form compares a state machine with the store, each on fresh clusters, in three rounds. Its commands
of 256 clients run for --seconds. With --keys it has that many accounts, as keys, and its commands are also compared
with transactions that write the same keys. The second builds a state of that many objects, loads it,
and counts the elections. The third keeps that many objects in a busy queue,
and measures the time from a leader's kill to the next put and the next command.
`;
const BASE_PORT = 7641;
const CHUNK = 5000;
const ACCOUNTS = 1000;
const AGAINST_TRANSACTIONS = "commands or transactions of the same keys, 256 clients";
const LEDGER_MACHINE = `({ accounts: new Map() })
  .command("open", Number, ({ accounts }, count) => {
    while (count-- > 0) accounts.set(accounts.size, { name: "user" + accounts.size, balance: 0 });
  })
  .command("transfer", Number, ({ accounts }, n) => {
    accounts.get(n % accounts.size).balance -= 1;
    return (accounts.get((n + 1) % accounts.size).balance += 1);
  })
  .query("balance", Number, ({ accounts }, n) => accounts.get(n % accounts.size).balance)`;
const KEYS_MACHINE = `({}, { keyPrefixes: ["account/"] })
  .command("open", (range) => range, (_, [from, to], { put }) => {
    for (let n = from; n < to; n++) put("account/" + n, JSON.stringify({ name: "user" + n, balance: 0 }));
  })
  .command("transfer", (pair) => pair, (_, pair, { get, put }) => pair.forEach((n, at) => {
    const account = get("account/" + n, (value) => value);
    put("account/" + n, JSON.stringify({ ...account, balance: account.balance + 2 * at - 1 }));
  }))
  .query("balance", Number, (_, n, { get }) => get("account/" + n, (value) => value).balance)`;

const folder = mkdtempSync(join(tmpdir(), "quorate-measure-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));

type Call = (count: number) => Promise<unknown>;
type Figures = Record<string, number>;

function writeModule(machine = LEDGER_MACHINE): string[] {
  const path = join(folder, "app.mjs");
  const source = `import { defineStateMachine } from "${pathToFileURL(resolve("dist/client.js")).href}";
    export default defineStateMachine${machine};`;
  writeFileSync(path, source);
  return ["--app", path];
}

/** Returns calls per second. */
async function load(call: Call, callers: number, durationMs: number): Promise<number> {
  const beganMs = performance.now();
  let count = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() < beganMs + durationMs) await call(count++);
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  return Math.round((1000 * count) / (performance.now() - beganMs));
}

async function observe(nodes: LocalNodes): Promise<{ term: number; mib: string }> {
  const statuses = await nodes.statuses();
  return {
    term: Math.max(...statuses.map(({ currentTerm }) => currentTerm)),
    mib: statuses.map(({ role, residentBytes }) => `${role} ${residentBytes >>> 20}`).join(", "),
  };
}

function print(row: object): void {
  process.stdout.write(`${JSON.stringify(row)}\n`);
}

/** `busyMs` is how long 256 clients write. */
async function measureCalls(
  nodes: LocalNodes,
  write: Call,
  read: Call,
  busyMs: number,
): Promise<Figures> {
  const figures: Figures = {};
  for (const [name, call] of [
    ["commands or puts", write],
    ["queries or gets", read],
  ] as const) {
    await load(call, 64, 2000);
    const manyRate = await load(call, 256, call === write ? busyMs : 2000);
    figures[`${name}, 1 client`] = await load(call, 1, 1500);
    figures[`${name}, 256 clients`] = manyRate;
  }
  const statuses = await nodes.statuses();
  const mibOf = (wanted: string): number =>
    Math.max(
      ...statuses.map(({ role, residentBytes }) => (role === wanted ? residentBytes >>> 20 : 0)),
    );
  return {
    ...figures,
    "the leader's memory": mibOf("leader"),
    "a follower's memory": mibOf("follower"),
  };
}

async function measureMachine(busyMs: number): Promise<Figures> {
  const nodes = new LocalNodes(".", BASE_PORT, false, writeModule());
  try {
    const app = nodes.client.application();
    await app.apply("open", ACCOUNTS);
    return await measureCalls(
      nodes,
      (n) => app.apply("transfer", n),
      (n) => app.query("balance", n),
      busyMs,
    );
  } finally {
    await nodes.remove();
  }
}

/** Two different accounts, because a transaction may write a key only once. */
function drawPair(count: number): number[] {
  const first = Math.floor(Math.random() * count);
  return [first, (first + 1 + Math.floor(Math.random() * (count - 1))) % count];
}

/** Transactions per second that write the keys and values of a transfer, on as many accounts. */
async function measureTransactions(
  nodes: LocalNodes,
  busyMs: number,
  count: number,
): Promise<number> {
  const write = (accounts: readonly number[]): Promise<unknown> =>
    nodes.client.txn({
      success: accounts.map((n) =>
        op.put(`account/${n}`, JSON.stringify({ name: `user${n}`, balance: 0 })),
      ),
    });
  for (let at = 0; at < count; at += 128) {
    await write(Array.from({ length: Math.min(128, count - at) }, (_, n) => at + n));
  }
  await load(() => write(drawPair(count)), 64, 2000);
  return await load(() => write(drawPair(count)), 256, busyMs);
}

async function measureKeys(busyMs: number, count: number): Promise<Figures> {
  const nodes = new LocalNodes(".", BASE_PORT, false, writeModule(KEYS_MACHINE));
  try {
    const app = nodes.client.application();
    for (let at = 0; at < count; at += 128) {
      await app.apply("open", [at, Math.min(count, at + 128)]);
    }
    const figures = await measureCalls(
      nodes,
      () => app.apply("transfer", drawPair(count)),
      () => app.query("balance", Math.floor(Math.random() * count)),
      busyMs,
    );
    return { ...figures, [AGAINST_TRANSACTIONS]: figures["commands or puts, 256 clients"] ?? 0 };
  } finally {
    await nodes.remove();
  }
}

async function measureStore(busyMs: number, keyCount: number | null): Promise<Figures> {
  const nodes = new LocalNodes(".", BASE_PORT);
  try {
    const put: Call = (n) => nodes.client.put(`account/${n % ACCOUNTS}`, String(n));
    await Promise.all(Array.from({ length: ACCOUNTS }, (_, n) => put(n)));
    const get: Call = (n) => nodes.client.get(`account/${n % ACCOUNTS}`);
    const figures = await measureCalls(nodes, put, get, 5000);
    if (keyCount === null) return figures;
    return {
      ...figures,
      [AGAINST_TRANSACTIONS]: await measureTransactions(nodes, busyMs, keyCount),
    };
  } finally {
    await nodes.remove();
  }
}

/** Prints each round, and then the medians as a Markdown table. */
async function compareWithStore(busyMs: number, keyCount: number | null): Promise<void> {
  const measure = (): Promise<Figures> =>
    keyCount === null ? measureMachine(busyMs) : measureKeys(busyMs, keyCount);
  const machine: Figures[] = [];
  const store: Figures[] = [];
  for (const rounds of [store, machine, machine, store, store, machine]) {
    const figures = await (rounds === store ? measureStore(busyMs, keyCount) : measure());
    rounds.push(figures);
    print({ of: rounds === store ? "store" : "state machine", ...figures });
  }
  process.stdout.write("| what | state machine | store | quotient |\n| --- | --: | --: | --: |\n");
  for (const name of Object.keys(store[0] ?? {})) {
    const [ofMachine = 0, ofStore = 0] = [machine, store].map(
      (rounds) => rounds.map((figures) => figures[name] ?? 0).toSorted((a, b) => a - b)[1],
    );
    const cell = (value: number): string =>
      Number(value.toPrecision(3)).toLocaleString("en-US") +
      (name.endsWith("memory") ? " MiB" : "/s");
    const quotient = (ofMachine / ofStore).toFixed(2);
    process.stdout.write(`| ${name} | ${cell(ofMachine)} | ${cell(ofStore)} | ${quotient} |\n`);
  }
}

async function measureQueue(objects: number, trafficMs: number): Promise<void> {
  const flags = writeModule(QUEUE_MACHINE);
  const nodes = new LocalNodes(".", BASE_PORT, false, flags);
  try {
    for (let left = objects; left > 0; left -= CHUNK) {
      await nodes.client.application().apply("add", Math.min(left, CHUNK));
    }
    for await (const row of measureFailovers(nodes, trafficMs)) print(row);
  } finally {
    await nodes.remove();
  }
}

async function measureSize(objects: number): Promise<void> {
  const nodes = new LocalNodes(".", BASE_PORT, false, writeModule());
  const step = async (name: string, run: () => Promise<unknown>): Promise<void> => {
    const before = await observe(nodes);
    const beganMs = performance.now();
    const result = await run();
    const tookMs = Math.round(performance.now() - beganMs);
    const { term, mib } = await observe(nodes);
    print({ name, tookMs, result, elections: term - before.term, mib });
  };
  try {
    const app = nodes.client.application();
    const transfer: Call = (n) => app.apply("transfer", n);
    for (let left = objects; left > 0; left -= CHUNK) {
      await app.apply("open", Math.min(left, CHUNK));
    }
    await step("commands a second", () => load(transfer, 64, 15_000));
    await step("the first query", () => app.query("balance", 0));
    await nodes.runAsync("move-leader");
    await step("a new leader's first command", () => app.apply("transfer", 0));
  } finally {
    await nodes.remove();
  }
}

const { values } = parseArgs({
  options: {
    keys: { type: "string" },
    objects: { type: "string" },
    queue: { type: "string" },
    seconds: { type: "string" },
    help: { type: "boolean" },
  },
});
if (values.help === true) process.stdout.write(USAGE);
else if (values.objects !== undefined) await measureSize(Number(values.objects));
else if (values.queue !== undefined) {
  await measureQueue(Number(values.queue), 1000 * Number(values.seconds ?? 60));
} else {
  // Commands run long enough to pay for their merges, which come after 60,000 of them.
  const busyMs = 1000 * Number(values.seconds ?? 30);
  await compareWithStore(busyMs, values.keys === undefined ? null : Number(values.keys));
}
