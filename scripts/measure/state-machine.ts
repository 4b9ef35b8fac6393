/* Compares a typed state machine in two built clones. A clone without `defineStateMachine` logs calls. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { LocalNodes } from "./local-nodes.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/state-machine.ts OTHER_CLONE
       node --conditions=@quorate/source scripts/measure/state-machine.ts --objects COUNT

The first form compares rates in three rounds. The second moves a state of that many objects from
defineApplication to defineStateMachine, loads it, and counts the elections.
`;
const BASE_PORT = 7641;
const CHUNK = 5000;

const folder = mkdtempSync(join(tmpdir(), "quorate-measure-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));

function writeModule(clone: string, define: string): string[] {
  const path = join(folder, "app.mjs");
  const source = `import * as quorate from "${pathToFileURL(resolve(clone, "dist/client.js")).href}";
    export default (quorate.${define} ?? quorate.defineApplication)({ accounts: new Map() })
      .command("open", Number, ({ accounts }, count) => {
        while (count-- > 0) accounts.set(accounts.size, { name: "user" + accounts.size, balance: 0 });
      })
      .command("transfer", Number, ({ accounts }, n) => {
        accounts.get(n % accounts.size).balance -= 1;
        return (accounts.get((n + 1) % accounts.size).balance += 1);
      })
      .query("balance", Number, ({ accounts }, n) => accounts.get(n % accounts.size).balance);`;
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

async function measureRates(clone: string): Promise<void> {
  const nodes = new LocalNodes(clone, BASE_PORT, false, writeModule(clone, "defineStateMachine"));
  try {
    await nodes.client.application().apply("open", 1000);
    const rates: Record<string, number> = {};
    for (const kind of ["command", "query"]) {
      await load(nodes, kind, 64, 2500);
      for (const callers of [256, 1]) {
        rates[`${kind}-${callers}`] = await load(nodes, kind, callers, 2500);
      }
    }
    print({ clone, ...rates, ...(await observe(nodes)) });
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
  options: { objects: { type: "string" }, help: { type: "boolean" } },
});
const [other] = positionals;
if (values.objects !== undefined) await measureSize(Number(values.objects));
else if (other === undefined) process.stdout.write(USAGE);
else for (const clone of [other, ".", ".", other, other, "."]) await measureRates(clone);
