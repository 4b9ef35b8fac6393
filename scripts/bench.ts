/**
 * Benchmarks this git clone against etcd, another clone, or the machine's upper bound without Raft
 * (the "ceiling").
 */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { type ApplicationPlan, benchApplication } from "./bench/application.ts";
import { CeilingSystem } from "./bench/ceiling-system.ts";
import { benchCloud, type CloudPlan } from "./bench/cloud/cloud-bench.ts";
import { cloneAt } from "./bench/commit-clone.ts";
import { EtcdApiSystem } from "./bench/etcd-api-system.ts";
import { EtcdSystem } from "./bench/etcd-system.ts";
import { formatFixedRates } from "./bench/fixed-rate-table.ts";
import { compareFollowers, type FollowerPlan, isReplicated } from "./bench/followers.ts";
import { QuorateSystem } from "./bench/quorate-system.ts";
import { describe, summarizeFollowers, findRegressions } from "./bench/report.ts";
import { type Measurement, runBench } from "./bench/run.ts";
import { checkSyncBeforeReply } from "./bench/sync-check.ts";
import type { System } from "./bench/system.ts";
import { formatTables } from "./bench/tables.ts";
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
  --follower <what> instead, run this clone and a commit or another built clone as followers of one
                    leader, and compare their CPU time; exit 1 if the ratio is below 0.95; default:
                    put-256, and 4 rounds
  --application     instead, measure a custom state machine's commands and queries beside puts and
                    gets, from 256 clients on one cluster
  --cloud           instead, compare with etcd on emulated network disks, between regions, and while
                    disks pause or the leader freezes; needs root, and takes 2 minutes a round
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
  npm run bench -- steady quiet --against etcd
  npm run bench -- put-256 get-256 --secure
  npm run bench -- put-256 txn get-256 create --etcd-api --against etcd
  npm run bench -- watch lock --against etcd --against HEAD~1 --rounds 1
  npm run bench -- --follower HEAD~1
  npm run bench -- --cloud

A ratio above 1 means that this clone is better. Compare only figures from the same run. A
workload takes about 15 s for each system and round. steady and quiet send a mix of requests at a
fixed rate, for three minutes and half a minute. They report the tail latency, the delay of watches,
CPU time and bytes written.
`;

const PORTS_PER_SYSTEM = 10;

interface BenchOptions {
  readonly systems: readonly System[];
  readonly workloads: readonly Workload[];
  readonly rounds: number;
  readonly failsIfSlower: boolean;
  readonly checksSyncs: boolean;
  readonly printsTables: boolean;
  readonly file: string | null;
}

interface FollowerOptions extends FollowerPlan {
  readonly theirName: string;
  readonly workloads: readonly Workload[];
}

/** Returns null for `--help`. @throws UsageError */
function readArguments(): BenchOptions | FollowerOptions | ApplicationPlan | CloudPlan | null {
  const { values, positionals } = parseOptions({
    allowPositionals: true,
    options: {
      against: { type: "string", multiple: true, default: [] },
      follower: { type: "string" },
      application: { type: "boolean", default: false },
      cloud: { type: "boolean", default: false },
      secure: { type: "boolean", default: false },
      "etcd-api": { type: "boolean", default: false },
      rounds: { type: "string" },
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
  const { against, secure, tables, json } = values;
  const compares = [
    against.length > 0,
    secure,
    values["etcd-api"],
    tables,
    json !== undefined,
  ].includes(true);
  if (values.application || values.cloud) {
    const hasMore = compares || positionals.length > 0 || values.follower !== undefined;
    return fixedPlan(values, hasMore, basePort);
  }
  if (values.follower !== undefined) {
    if (compares) throw new UsageError("--follower takes only workloads, --rounds and --base-port");
    const rounds = followerRounds(values.rounds);
    return { ...followerOptions(values.follower, positionals), ours: ROOT, basePort, rounds };
  }
  if (values.secure && values["etcd-api"]) throw new UsageError("choose --secure or --etcd-api");
  const systems = ownSystems(values, basePort);
  for (const name of values.against) {
    systems.push(
      createSystem(name, basePort + systems.length * PORTS_PER_SYSTEM, values["etcd-api"]),
    );
  }
  const workloads = WORKLOADS.filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  );
  return {
    systems,
    workloads,
    rounds: wholeNumber("rounds", values.rounds ?? "3", 1),
    failsIfSlower: values["no-loss"],
    checksSyncs: !values["no-sync-check"],
    printsTables: values.tables,
    file: values.json ?? null,
  };
}

/** For the modes that have their own workloads. `hasMore`: others, or a comparison, were given. */
function fixedPlan(
  flags: { application: boolean; cloud: boolean; rounds?: string | undefined },
  hasMore: boolean,
  basePort: number,
): ApplicationPlan | CloudPlan {
  if (hasMore || (flags.application && flags.cloud)) {
    throw new UsageError(
      `--${flags.cloud ? "cloud" : "application"} takes only --rounds and --base-port`,
    );
  }
  const plan = { basePort, rounds: wholeNumber("rounds", flags.rounds ?? "3", 1) };
  return flags.cloud ? { ...plan, script: import.meta.filename } : { ...plan, clone: ROOT };
}

function followerRounds(given = "4"): number {
  const rounds = wholeNumber("rounds", given, 4);
  if (rounds % 2 === 1) throw new UsageError("--follower swaps sides, so --rounds must be even");
  return rounds;
}

function followerOptions(
  name: string,
  requestedNames: readonly string[],
): Pick<FollowerOptions, "theirs" | "theirName" | "workloads"> {
  const names = requestedNames.length === 0 ? ["put-256"] : requestedNames;
  const workloads = WORKLOADS.filter((one) => names.includes(one.name));
  if (!workloads.every(isReplicated)) {
    throw new UsageError("--follower measures writes; choose puts, txn, counter or lock");
  }
  const clone = resolveClone(name);
  if (clone !== null) return { theirs: clone.folder, theirName: clone.name, workloads };
  throw new UsageError(`--follower takes a commit or the folder of a built clone, not "${name}"`);
}

function resolveClone(name: string): { name: string; folder: string } | null {
  const folder = resolve(name);
  if (existsSync(join(folder, "node_modules/.bin/quorate"))) {
    return { name: basename(folder), folder };
  }
  const built = cloneAt(ROOT, name);
  return built === null ? null : { name, folder: built };
}

function ownSystems(flags: Record<"secure" | "etcd-api", boolean>, basePort: number): System[] {
  if (flags["etcd-api"]) return [new EtcdApiSystem("quorate", ROOT, basePort)];
  const own = new QuorateSystem("quorate", ROOT, basePort, flags.secure);
  return flags.secure
    ? [own, new QuorateSystem("plaintext", ROOT, basePort + PORTS_PER_SYSTEM)]
    : [own];
}

function createSystem(name: string, basePort: number, isEtcdApi: boolean): System {
  if (name === "etcd") return new EtcdSystem(basePort);
  if (name === "etcd-api") return new EtcdApiSystem(name, ROOT, basePort);
  if (name === "ceiling") return new CeilingSystem();
  const Clone = isEtcdApi ? EtcdApiSystem : QuorateSystem;
  const clone = resolveClone(name);
  if (clone !== null) return new Clone(clone.name, clone.folder, basePort);
  throw new UsageError(
    `--against takes etcd, etcd-api, ceiling, a commit or the folder of a built clone, not "${name}"`,
  );
}

async function benchFollowers(options: FollowerOptions): Promise<number> {
  const regressions: string[] = [];
  for (const workload of options.workloads) {
    const { text, isLoss } = summarizeFollowers(
      await compareFollowers(options, workload),
      options.theirName,
    );
    process.stdout.write(`${workload.name}\n${text}\n`);
    if (isLoss) regressions.push(workload.name);
  }
  return reportRegressions(regressions);
}

/** Returns the exit code. */
function reportRegressions(regressions: readonly string[]): number {
  if (regressions.length > 0) {
    process.stderr.write(`error: clearly slower in ${regressions.join(", ")}\n`);
  }
  return regressions.length === 0 ? 0 : 1;
}

function formatResults(
  measured: readonly Measurement[],
  systems: readonly string[],
  withTables: boolean,
): string {
  const rates = measured.filter(({ figures }) => figures.mixed === undefined);
  const parts = rates.length === 0 ? [] : [describe(rates, systems)];
  if (rates.length > 0 && withTables) parts.push(formatTables(rates, systems));
  return [...parts, ...formatFixedRates(measured)].join("\n\n");
}

async function main(): Promise<number> {
  const options = readArguments();
  if (options === null) return printHelp(HELP);
  if ("theirs" in options) return await benchFollowers(options);
  if ("script" in options) return await benchCloud(options);
  if ("clone" in options) {
    process.stdout.write(`${await benchApplication(options)}\n`);
    return 0;
  }
  const unsynced = options.checksSyncs ? checkSyncBeforeReply(ROOT) : null;
  if (unsynced !== null) {
    process.stderr.write(`${unsynced}error: could not confirm that replies wait for fsync\n`);
    return 1;
  }
  const { workloads, rounds, file } = options;
  const systems = options.systems.filter((system) => {
    const why = system.unavailableReason();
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
  process.stdout.write(`${formatResults(measured, names, options.printsTables)}\n`);
  if (file !== null) writeFileSync(file, `${JSON.stringify(measured, null, 2)}\n`);
  if (!options.failsIfSlower) return 0;
  return reportRegressions(
    names.slice(1).flatMap((other) => findRegressions(measured, "quorate", other)),
  );
}

await runMain("npm run bench", main);
