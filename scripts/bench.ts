/** Measures this clone, beside etcd, another clone, and what the machine could do at best. */
import "./terminal/closed-output.ts";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { CeilingSystem } from "./bench/ceiling-system.ts";
import { cloneAt } from "./bench/commit-clone.ts";
import { EtcdSystem } from "./bench/etcd-system.ts";
import { QuorateSystem } from "./bench/quorate-system.ts";
import { describe, lossesOf } from "./bench/report.ts";
import { runBench } from "./bench/run.ts";
import { findUnsyncedAnswers } from "./bench/sync-check.ts";
import type { System } from "./bench/system.ts";
import type { Workload } from "./bench/workloads.ts";
import { WORKLOADS } from "./bench/workloads.ts";
import { readOptions } from "./terminal/read-options.ts";

const ROOT = resolve(import.meta.dirname, "..");
const NAMES = WORKLOADS.map(({ name }) => name);

const HELP = `Usage: npm run bench [-- [options] [workload ...]]

Puts fresh clusters of three nodes under load, one system after the other in each round, and prints the
medians: requests a second, how long they take, and what one costs the nodes. Without names, all of

  ${NAMES.join(" ")}

  --against <what>  etcd, ceiling (the same sockets and disk writes without Raft), a commit, or the
                    folder of another built clone; several allowed
  --no-loss         exit 1 where this clone is 15 % behind one of them in every round
  --rounds <n>      default: 3
  --json <file>     every single measurement goes there
  --base-port <n>   first of the ports that it uses; default: 7640
  --help            this text

  npm run bench -- put-256 get-256 --against etcd --against ceiling

Compare only what was measured in one run. About 2 to 3 minutes for each system and round.
`;

const PORTS_EACH = 10;

interface Asked {
  readonly systems: readonly System[];
  readonly workloads: readonly Workload[];
  readonly rounds: number;
  readonly isLossFailure: boolean;
  readonly file: string | null;
}

/** What is asked for; null: the help; a text: what is wrong. */
function readArguments(): Asked | string | null {
  const { values, positionals } = readOptions("npm run bench", {
    allowPositionals: true,
    options: {
      against: { type: "string", multiple: true, default: [] },
      rounds: { type: "string", default: "3" },
      "no-loss": { type: "boolean", default: false },
      json: { type: "string" },
      "base-port": { type: "string", default: "7640" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return null;
  const unknown = positionals.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) return `there is no workload "${unknown}": ${NAMES.join(", ")}`;
  const [rounds, basePort] = [Number(values.rounds), Number(values["base-port"])];
  if (!Number.isSafeInteger(rounds) || rounds < 1) return "--rounds takes a whole number from 1 on";
  if (!Number.isSafeInteger(basePort) || basePort < 1) return "--base-port takes a port";
  const systems: System[] = [new QuorateSystem("quorate", ROOT, basePort)];
  for (const name of values.against) {
    const system = systemNamed(name, basePort + systems.length * PORTS_EACH);
    if (typeof system === "string") return system;
    systems.push(system);
  }
  const workloads = WORKLOADS.filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  );
  return {
    systems,
    workloads,
    rounds,
    isLossFailure: values["no-loss"],
    file: values.json ?? null,
  };
}

function systemNamed(name: string, basePort: number): System | string {
  if (name === "etcd") return new EtcdSystem(basePort);
  if (name === "ceiling") return new CeilingSystem();
  const clone = resolve(name);
  if (existsSync(join(clone, "node_modules/.bin/quorate"))) {
    return new QuorateSystem(basename(clone), clone, basePort);
  }
  const built = cloneAt(ROOT, name);
  if (built !== null) return new QuorateSystem(name, built, basePort);
  return `--against takes etcd, ceiling, a commit or the folder of a built clone, not "${name}"`;
}

async function main(): Promise<number> {
  const asked = readArguments();
  if (asked === null) {
    process.stdout.write(HELP);
    return 0;
  }
  if (typeof asked === "string") {
    process.stderr.write(`error: ${asked}\n  try:  npm run bench -- --help\n`);
    return 2;
  }
  const unsynced = findUnsyncedAnswers(ROOT);
  if (unsynced !== null) {
    process.stderr.write(`${unsynced}error: it is not shown that answers wait for the disk\n`);
    return 1;
  }
  const { workloads, rounds, file } = asked;
  const systems = asked.systems.filter((system) => {
    const why = system.whyMissing();
    if (why !== null) process.stderr.write(`left out ${system.name}: ${why}\n`);
    return why === null;
  });
  const onProgress = (text: string): void => void process.stderr.write(`${text}\n`);
  const measured = await runBench({ systems, workloads, rounds, onProgress });
  const names = systems.map(({ name }) => name);
  process.stdout.write(`${describe(measured, names)}\n`);
  if (file !== null) writeFileSync(file, `${JSON.stringify(measured, null, 2)}\n`);
  if (!asked.isLossFailure) return 0;
  const losses = names.slice(1).flatMap((other) => lossesOf(measured, "quorate", other));
  if (losses.length > 0) process.stderr.write(`error: a clear loss in ${losses.join(", ")}\n`);
  return losses.length === 0 ? 0 : 1;
}

process.exitCode = await main();
