/** Benchmarks this clone against etcd, another clone, or the machine's ceiling. */
import "./terminal/closed-output.ts";
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { CeilingSystem } from "./bench/ceiling-system.ts";
import { cloneAt } from "./bench/commit-clone.ts";
import { EtcdApiSystem } from "./bench/etcd-api-system.ts";
import { EtcdSystem } from "./bench/etcd-system.ts";
import { QuorateSystem } from "./bench/quorate-system.ts";
import { describe, lossesOf } from "./bench/report.ts";
import { runBench } from "./bench/run.ts";
import { findUnsyncedAnswers } from "./bench/sync-check.ts";
import type { System } from "./bench/system.ts";
import { tablesOf } from "./bench/tables.ts";
import type { Workload } from "./bench/workloads.ts";
import { WORKLOADS } from "./bench/workloads.ts";
import {
  parseOptions,
  printHelp,
  runMain,
  UsageError,
  wholeNumber,
} from "./terminal/read-options.ts";

const ROOT = resolve(import.meta.dirname, "..");
const NAMES = WORKLOADS.map(({ name }) => name);

const HELP = `Usage: npm run bench [-- [options] [workload ...]]

Puts fresh three-node clusters under load, one system after another in each round, and prints the
medians of throughput, latency and the nodes' cost per request. By default it runs every workload:
${NAMES.join(" ")}

  --against <what>  compare with etcd, etcd-api (this clone under the load of etcd's Go client),
                    ceiling (the same sockets and disk writes without Raft), a commit, or the folder
                    of another built clone; can be repeated
  --secure          run this clone with TLS and permission checks, under an ordinary user's load,
                    and compare it with itself in plaintext
  --etcd-api        load each clone through its etcd API, with the same Go client as etcd; only this
                    way does it run the workload create
  --no-loss         exit 1 if this clone is 15 % slower than one of them in every round
  --rounds <n>      number of rounds; default: 3
  --tables          also print the comparisons as Markdown tables
  --no-sync-check   skip the check that replies wait for the disk, which runs once for each build
  --json <file>     write every measurement to this file
  --base-port <n>   first port to use; default: 7640
  --help            show this help

  npm run bench -- put-256 get-256 --against etcd --against ceiling
  npm run bench -- put-256 txn --against etcd --against etcd-api --tables
  npm run bench -- put-256 get-256 --secure
  npm run bench -- put-256 txn get-256 create --etcd-api --against etcd
  npm run bench -- watch lock --against etcd --against HEAD~1 --rounds 1

A ratio above 1 means that this clone is better. Compare only figures from the same run. A
workload takes about 15 s for each system and round.
`;

const PORTS_EACH = 10;

interface BenchOptions {
  readonly systems: readonly System[];
  readonly workloads: readonly Workload[];
  readonly rounds: number;
  readonly isLossFailure: boolean;
  readonly checksSyncs: boolean;
  readonly printsTables: boolean;
  readonly file: string | null;
}

/** Returns null for `--help`. @throws UsageError */
function readArguments(): BenchOptions | null {
  const { values, positionals } = parseOptions({
    allowPositionals: true,
    options: {
      against: { type: "string", multiple: true, default: [] },
      secure: { type: "boolean", default: false },
      "etcd-api": { type: "boolean", default: false },
      rounds: { type: "string", default: "3" },
      "no-loss": { type: "boolean", default: false },
      "no-sync-check": { type: "boolean", default: false },
      tables: { type: "boolean", default: false },
      json: { type: "string" },
      "base-port": { type: "string", default: "7640" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return null;
  const unknown = positionals.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(`unknown workload "${unknown}"; choose from ${NAMES.join(", ")}`);
  }
  const basePort = wholeNumber("base-port", values["base-port"], 1, 65_535);
  if (values.secure && values["etcd-api"]) throw new UsageError("choose --secure or --etcd-api");
  const systems = ownSystems(values, basePort);
  for (const name of values.against) {
    systems.push(systemNamed(name, basePort + systems.length * PORTS_EACH, values["etcd-api"]));
  }
  const workloads = WORKLOADS.filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  );
  return {
    systems,
    workloads,
    rounds: wholeNumber("rounds", values.rounds, 1),
    isLossFailure: values["no-loss"],
    checksSyncs: !values["no-sync-check"],
    printsTables: values.tables,
    file: values.json ?? null,
  };
}

function ownSystems(flags: Record<"secure" | "etcd-api", boolean>, basePort: number): System[] {
  if (flags["etcd-api"]) return [new EtcdApiSystem("quorate", ROOT, basePort)];
  const own = new QuorateSystem("quorate", ROOT, basePort, flags.secure);
  return flags.secure ? [own, new QuorateSystem("plaintext", ROOT, basePort + PORTS_EACH)] : [own];
}

function systemNamed(name: string, basePort: number, isEtcdApi: boolean): System {
  if (name === "etcd") return new EtcdSystem(basePort);
  if (name === "etcd-api") return new EtcdApiSystem(name, ROOT, basePort);
  if (name === "ceiling") return new CeilingSystem();
  const Clone = isEtcdApi ? EtcdApiSystem : QuorateSystem;
  const clone = resolve(name);
  if (existsSync(join(clone, "node_modules/.bin/quorate"))) {
    return new Clone(basename(clone), clone, basePort);
  }
  const built = cloneAt(ROOT, name);
  if (built !== null) return new Clone(name, built, basePort);
  throw new UsageError(
    `--against takes etcd, etcd-api, ceiling, a commit or the folder of a built clone, not "${name}"`,
  );
}

async function main(): Promise<number> {
  const asked = readArguments();
  if (asked === null) return printHelp(HELP);
  const unsynced = asked.checksSyncs ? findUnsyncedAnswers(ROOT) : null;
  if (unsynced !== null) {
    process.stderr.write(`${unsynced}error: could not confirm that replies wait for fsync\n`);
    return 1;
  }
  const { workloads, rounds, file } = asked;
  const systems = asked.systems.filter((system) => {
    const why = system.whyMissing();
    if (why !== null) process.stderr.write(`skipped ${system.name}: ${why}\n`);
    return why === null;
  });
  const onProgress = (text: string): void => void process.stderr.write(`${text}\n`);
  const measured = await runBench({ systems, workloads, rounds, onProgress });
  const names = systems.map(({ name }) => name);
  if (names.includes("etcd")) {
    const [version] = execFileSync("etcd", ["--version"], { encoding: "utf8" }).split("\n");
    process.stdout.write(`${version}\n`);
  }
  process.stdout.write(`${describe(measured, names)}\n`);
  if (asked.printsTables) process.stdout.write(`\n${tablesOf(measured, names)}\n`);
  if (file !== null) writeFileSync(file, `${JSON.stringify(measured, null, 2)}\n`);
  if (!asked.isLossFailure) return 0;
  const losses = names.slice(1).flatMap((other) => lossesOf(measured, "quorate", other));
  if (losses.length > 0) process.stderr.write(`error: clearly slower in ${losses.join(", ")}\n`);
  return losses.length === 0 ? 0 : 1;
}

await runMain("npm run bench", main);
