import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { titlePattern } from "../mutants/try-mutant.ts";
import { findTests, tierOf } from "../test/test-files.ts";

interface Whole {
  /** Its usual duration on two cores. */
  readonly minutes: number;
  /** A file in scripts/, and its arguments. */
  readonly command: readonly string[];
}

/** A fixed amount of a proof's work, which a seed selects. */
export interface Part {
  /** Its limit. What the work costs depends on the seed, so the part is cut after this long. */
  readonly minutes: number;
  /** Whether it is never cut, because its duration does not depend on the seed. */
  readonly endsInTime?: boolean;
  /**
   * Parts that set this run at the same time: the one that is `first` leaves a core idle, and
   * another uses what is `spare`, because its result does not depend on its speed.
   */
  readonly cores?: "first" | "spare";
  readonly command: (seed: string) => readonly string[];
}

/** A correctness check that takes minutes, and so is not part of `npm test`. */
export interface Proof {
  readonly name: string;
  readonly description: string;
  readonly whole: Whole;
  /** Absent if the proof needs an idle machine, root, or large downloads. */
  readonly part?: Part;
}

/** Tests that have a long form (`npm test -- --long`), as parts of their paths. */
export const LONG_TESTS: readonly string[] = [
  "power-cut",
  "founding/runs",
  "recovery/runs",
  "recovery/crashes",
  "big-store",
  "catch-up",
  "large-start",
  "system/transfer",
  "package-list",
  "exactly-once",
  "compaction-kill",
  "store-history",
  "real-data",
  "failover",
  "stale-read",
  "checker/test/scale",
  "checker/test/oracle",
  "sim/test/canaries",
  "message-soup",
  "kv/many-keys",
  "kv/generated",
  "test/mit/",
  "system/lab",
  "system/record",
  "trace/replay",
];

/** The test files that plant bugs. */
export const PLANTED_BUG_TESTS: readonly string[] = (await findTests()).filter(
  (file) => tierOf(file) === "proof",
);

/** The limit of the parts that run at the same time. */
const SHARED_MINUTES = 1.2;

export const PROOFS: readonly Proof[] = [
  {
    name: "simulate",
    description: "1,000 simulated clusters under every fault; all invariants after every event",
    whole: { minutes: 12, command: ["simulate.ts", "--seeds", "1000"] },
    part: simulatedPart(8),
  },
  {
    name: "applications",
    description:
      "simulated programs keep their watches and locks while clusters are rebuilt and restored",
    whole: { minutes: 45, command: ["simulate.ts", "--applications", "--seeds", "300"] },
    part: simulatedPart(1, "--applications"),
  },
  {
    name: "state-machines",
    description:
      "simulated state machines keep each acknowledged effect, while their code changes and nodes fail",
    whole: { minutes: 5, command: ["simulate.ts", "--state-machines", "--seeds", "300"] },
    part: simulatedPart(1, "--state-machines"),
  },
  {
    name: "permissions",
    description:
      "simulated users get exactly what the log permits, while permissions change and nodes fail",
    whole: { minutes: 5, command: ["simulate.ts", "--permissions", "--seeds", "300"] },
    part: simulatedPart(2, "--permissions"),
  },
  {
    name: "etcd-sessions",
    description:
      "simulated clients of etcd's API have each write applied at most once, while nodes fail",
    whole: { minutes: 4, command: ["simulate.ts", "--etcd", "--seeds", "300"] },
    part: simulatedPart(2, "--etcd"),
  },
  {
    name: "fuzz",
    description:
      "the parsers of external input survive mutated bytes, at a cost proportional to their size",
    whole: { minutes: 5, command: ["fuzz.ts", "--minutes", "5"] },
    part: {
      minutes: 0.4,
      endsInTime: true,
      command: (seed) => ["fuzz.ts", "--minutes", "0.1", "--seed", seed],
    },
  },
  {
    name: "chaos",
    description:
      "real processes under every fault that this machine allows; the history is checked",
    whole: { minutes: 11, command: ["chaos.ts", "--minutes", "10"] },
    part: {
      minutes: SHARED_MINUTES,
      cores: "first",
      endsInTime: true,
      // A kind of fault that has not taken effect by then gets up to a minute more.
      command: (seed) => ["chaos.ts", "--minutes", "0.7", "--seed", seed],
    },
  },
  {
    name: "power-cut",
    description:
      "power cuts of all members on ext4 and XFS lose no acknowledged put or command; without syncs they do",
    whole: { minutes: 1.5, command: ["power-cut.ts"] },
  },
  {
    name: "exhaustion",
    description:
      "greedy clients neither kill nor stall three full nodes under a memory limit of 512 MiB",
    whole: { minutes: 2.5, command: ["exhaustion.ts"] },
  },
  {
    name: "worst-case",
    description:
      "a full store, a flood and a catch-up together, and then a delete of everything, fit a memory limit of 1 GiB",
    whole: { minutes: 6, command: ["worst-case.ts"] },
  },
  {
    name: "full-queue",
    description:
      "a job queue and the costliest generated shapes fill up, lose their leader and are emptied, under a memory limit of 512 MiB",
    whole: { minutes: 6, command: ["full-queue.ts"] },
  },
  {
    name: "greedy-handlers",
    description:
      "handlers that allocate without end fail alone, before the kernel kills in a cgroup of 512 MiB",
    whole: { minutes: 1.5, command: ["greedy-handlers.ts"] },
  },
  {
    name: "many-keys",
    description:
      "a state machine keeps 900,000 accounts right, and runs 500,000 deadlines, under faults and a memory limit of 1 GiB",
    whole: { minutes: 16, command: ["many-keys.ts"] },
  },
  {
    name: "large-state",
    description:
      "an application of 500 MB: snapshots cost no election, and a new member needs only one",
    whole: { minutes: 3, command: ["test.ts", "--long", "large-application"] },
  },
  {
    name: "jobs",
    description: "quorate lock harms no job that flock leaves alone, under each common signal",
    whole: { minutes: 5, command: ["test.ts", "--long", "jobs-like-flock"] },
  },
  {
    name: "long",
    description:
      "the tests that have a long form: power cuts, large states, the course's labs, the stories",
    whole: { minutes: 25, command: ["test.ts", "--long", ...LONG_TESTS] },
    part: { minutes: 0.4, command: (seed) => ["test.ts", "--long", pick(LONG_TESTS, seed)] },
  },
  {
    name: "manual",
    description:
      "the manual's commands work twice in a row, with the lab's stories and quorate verify",
    whole: { minutes: 8, command: ["test.ts", "--long", "manual-commands"] },
  },
  {
    name: "package",
    description:
      "the installed packages work on Node.js 26.0, Bun and Deno, in Jest and Vitest, and bundled",
    whole: { minutes: 3, command: ["compatibility.ts"] },
  },
  {
    name: "runtimes",
    description:
      "the installed package runs clusters on the oldest and newest release of each major Node.js",
    whole: { minutes: 1, command: ["runtimes.ts"] },
  },
  {
    name: "deploy",
    description:
      "real tools accept the files of quorate new; five hosts follow the deployment guide",
    whole: { minutes: 25, command: ["deploy.ts"] },
  },
  {
    name: "archive",
    description:
      "an archive in a real S3 server loses nothing while the archiver and the server are killed",
    whole: { minutes: 4, command: ["archive.ts"] },
  },
  {
    name: "monitoring",
    description:
      "a real Prometheus accepts the metrics, fires the alerts, and answers the dashboard's queries",
    whole: { minutes: 13, command: ["monitoring.ts"] },
  },
  {
    name: "etcd",
    description: "programs that were written for etcd run on Quorate, each through a killed leader",
    whole: { minutes: 8, command: ["etcd.ts"] },
  },
  {
    name: "bugs",
    description: "the simulator and the fuzzer find bugs that are planted in the product",
    whole: { minutes: 24, command: ["test.ts", "--long", "/proof/"] },
    part: { minutes: SHARED_MINUTES, cores: "spare", command: drawPlantedBug },
  },
  {
    name: "mutants",
    description:
      "a test fails for each broken Raft rule, past bug and disabled safeguard of a command",
    whole: { minutes: 20, command: ["mutants.ts"] },
    part: { minutes: 0.4, command: (seed) => ["mutants.ts", "--random", "3", "--seed", seed] },
  },
];

const SPARE_PROOFS = PROOFS.filter(({ part }) => part?.cores === "spare").map(({ name }) => name);

/** Only one part gets the spare core, because all together would be cut before their first seed ends. */
export function drawProofs(seed: string): readonly Proof[] {
  const drawn = pick(SPARE_PROOFS, seed);
  return PROOFS.filter(
    ({ name, part }) => part !== undefined && (part.cores !== "spare" || name === drawn),
  );
}

function simulatedPart(seeds: number, ...kind: readonly string[]): Part {
  const size = ["--seeds", String(seeds), "--workers", "1"];
  return {
    minutes: SHARED_MINUTES,
    cores: "spare",
    command: (seed) => ["simulate.ts", ...kind, ...size, "--from", seed],
  };
}

/** One test of one file, because some files plant dozens of bugs. */
function drawPlantedBug(seed: string): readonly string[] {
  // The remainder has drawn this proof, so it is always the same.
  const draw = Math.floor(Number(seed) / SPARE_PROOFS.length);
  const file = pick(PLANTED_BUG_TESTS, draw);
  const lister = [
    "--conditions=@quorate/source",
    join(import.meta.dirname, "test-titles.ts"),
    file,
  ];
  const titles = execFileSync(process.execPath, lister, { encoding: "utf8" }).trimEnd().split("\n");
  const title = pick(titles, Math.floor(draw / PLANTED_BUG_TESTS.length));
  return ["test.ts", "--long", file, "--name", titlePattern(title)];
}

function pick(names: readonly string[], seed: string | number): string {
  return names[Number(seed) % names.length] ?? "";
}
