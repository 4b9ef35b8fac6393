/* Compares a typed state machine in two built clones. A clone without `defineStateMachine` logs calls. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { LocalNodes } from "./local-nodes.ts";
import { measureFailovers, QUEUE_MACHINE } from "./queue-failover.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/state-machine.ts OTHER_CLONE
       node --conditions=@quorate/source scripts/measure/state-machine.ts --objects COUNT
       node --conditions=@quorate/source scripts/measure/state-machine.ts --queue COUNT [--seconds 60] [CLONE]

The first form compares rates in three rounds. The second moves a state of that many objects from
defineApplication to defineStateMachine, loads it, and counts the elections. The third keeps that many
objects in a busy queue, and measures the time from a leader's kill to the next put and the next command.
`;
const BASE_PORT = 7641;
const CHUNK = 5000;
const LEDGER_MACHINE = `({ accounts: new Map() })
  .command("open", Number, ({ accounts }, count) => {
    while (count-- > 0) accounts.set(accounts.size, { name: "user" + accounts.size, balance: 0 });
  })
  .command("transfer", Number, ({ accounts }, n) => {
    accounts.get(n % accounts.size).balance -= 1;
    return (accounts.get((n + 1) % accounts.size).balance += 1);
  })
  .query("balance", Number, ({ accounts }, n) => accounts.get(n % accounts.size).balance)`;

const folder = mkdtempSync(join(tmpdir(), "quorate-measure-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));

function writeModule(clone: string, define: string, machine = LEDGER_MACHINE): string[] {
  const path = join(folder, "app.mjs");
  const source = `import * as quorate from "${pathToFileURL(resolve(clone, "dist/client.js")).href}";
    export default (quorate.${define} ?? quorate.defineApplication)${machine};`;
  writeFileSync(path, source);
  return ["--app", path];
}

/** Returns calls per second. */
async function load(
  nodes: LocalNodes,
  kind: string,
  callers: number,
  durationMs: number,
): Promise<number> {
  const [app, beganMs] = [nodes.client.application(), performance.now()];
  let count = 0;
  const call = async (): Promise<void> => {
    while (performance.now() < beganMs + durationMs) {
      await (kind === "query" ? app.query("balance", count++) : app.apply("transfer", count++));
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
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

async function measureRates(clone: string): Promise<Record<string, number>> {
  const nodes = new LocalNodes(clone, BASE_PORT, false, writeModule(clone, "defineStateMachine"));
  try {
    await nodes.client.application().apply("open", 1000);
    const rates: Record<string, number> = {};
    for (const kind of ["command", "query"]) {
      await load(nodes, kind, 64, 2500);
      for (const callers of [256, 1]) {
        // Commands run long enough to pay for their merges, which come after 60,000 of them.
        const durationMs = kind === "command" && callers > 1 ? 30_000 : 2500;
        rates[`${kind}-${callers}`] = await load(nodes, kind, callers, durationMs);
      }
    }
    print({ clone, ...rates, ...(await observe(nodes)) });
    return rates;
  } finally {
    await nodes.remove();
  }
}

async function compareRates(other: string): Promise<void> {
  const ours: Record<string, number>[] = [];
  const theirs: typeof ours = [];
  for (const rounds of [theirs, ours, ours, theirs, theirs, ours]) {
    rounds.push(await measureRates(rounds === ours ? "." : other));
  }
  for (const name of Object.keys(ours[0] ?? {})) {
    const [median = 0, otherMedian = 0] = [ours, theirs].map(
      (rounds) => rounds.map((rates) => rates[name] ?? 0).toSorted((a, b) => a - b)[1],
    );
    print({ name, median, otherMedian, quotient: Number((median / otherMedian).toFixed(2)) });
  }
}

async function measureQueue(clone: string, objects: number, trafficMs: number): Promise<void> {
  const flags = writeModule(clone, "defineStateMachine", QUEUE_MACHINE);
  const nodes = new LocalNodes(clone, BASE_PORT, false, flags);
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
  const nodes = new LocalNodes(".", BASE_PORT, false, writeModule(".", "defineApplication"));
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
    for (let left = objects; left > 0; left -= CHUNK) {
      await app.apply("open", Math.min(left, CHUNK));
    }
    writeModule(".", "defineStateMachine");
    for (const id of ["n1", "n2"]) await nodes.runAsync("restart", id, "--timeout", "60s");
    const [, , last] = await nodes.statuses();
    if (last?.role === "leader") await nodes.client.moveLeader("n1");
    await step("the last restart and the move", async () => {
      const restart = nodes.runAsync("restart", "n3", "--timeout", "60s");
      await Promise.all([restart, load(nodes, "command", 1, 3000)]);
      while ((await nodes.statuses()).some((one) => one.stateMachineLog !== "effects")) {
        await sleep(100);
      }
    });
    await step("commands a second", () => load(nodes, "command", 64, 15_000));
    await step("the first query", () => app.query("balance", 0));
    await nodes.runAsync("move-leader");
    await step("a new leader's first command", () => app.apply("transfer", 0));
  } finally {
    await nodes.remove();
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    objects: { type: "string" },
    queue: { type: "string" },
    seconds: { type: "string", default: "60" },
    help: { type: "boolean" },
  },
});
const [other] = positionals;
if (values.objects !== undefined) await measureSize(Number(values.objects));
else if (values.queue !== undefined) {
  await measureQueue(other ?? ".", Number(values.queue), 1000 * Number(values.seconds));
} else if (other === undefined) process.stdout.write(USAGE);
else await compareRates(other);
