import { findTests, tierOf } from "../test/test-files.ts";

/** One way to run a proof. */
interface Run {
  /** Its usual duration on two cores. */
  readonly minutes: number;
  /** A file in scripts/, and its arguments. */
  readonly command: readonly string[];
}

/** A correctness check that takes minutes, and so is not part of `npm test`. */
export interface Proof {
  readonly name: string;
  readonly description: string;
  readonly whole: Run;
  /** A shorter run, selected by `seed`. Absent if the proof needs an idle machine, root, or large downloads. */
  readonly part?: (seed: string) => Run;
  /** Whether the shorter run leaves cores idle, so that the simulator can run at the same time. */
  readonly isPartLight?: boolean;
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

export const PROOFS: readonly Proof[] = [
  {
    name: "simulate",
    description: "1,000 simulated clusters under every fault; all invariants after every event",
    whole: { minutes: 12, command: ["simulate.ts", "--seeds", "1000"] },
    part: (seed) => ({
      minutes: 2.5,
      command: ["simulate.ts", "--seeds", "200", "--from", seed],
    }),
  },
  {
    name: "applications",
    description:
      "simulated programs keep their watches and locks while clusters are rebuilt and restored",
    whole: { minutes: 45, command: ["simulate.ts", "--applications", "--seeds", "300"] },
    part: (seed) => ({
      minutes: 5,
      command: ["simulate.ts", "--applications", "--seeds", "30", "--from", seed],
    }),
  },
  {
    name: "state-machines",
    description:
      "simulated state machines keep each acknowledged effect, while their code changes and nodes fail",
    whole: { minutes: 5, command: ["simulate.ts", "--state-machines", "--seeds", "300"] },
    part: (seed) => ({
      minutes: 0.5,
      command: ["simulate.ts", "--state-machines", "--seeds", "15", "--from", seed],
    }),
  },
  {
    name: "permissions",
    description:
      "simulated users get exactly what the log permits, while permissions change and nodes fail",
    whole: { minutes: 5, command: ["simulate.ts", "--permissions", "--seeds", "300"] },
    part: (seed) => ({
      minutes: 0.5,
      command: ["simulate.ts", "--permissions", "--seeds", "15", "--from", seed],
    }),
  },
  {
    name: "etcd-sessions",
    description:
      "simulated clients of etcd's API have each write applied at most once, while nodes fail",
    whole: { minutes: 4, command: ["simulate.ts", "--etcd", "--seeds", "300"] },
    part: (seed) => ({
      minutes: 0.3,
      command: ["simulate.ts", "--etcd", "--seeds", "12", "--from", seed],
    }),
  },
  {
    name: "fuzz",
    description:
      "the parsers of external input survive mutated bytes, at a cost proportional to their size",
    whole: { minutes: 5, command: ["fuzz.ts", "--minutes", "5"] },
    part: (seed) => ({ minutes: 0.8, command: ["fuzz.ts", "--minutes", "0.75", "--seed", seed] }),
  },
  {
    name: "chaos",
    isPartLight: true,
    description:
      "real processes under every fault that this machine allows; the history is checked",
    whole: { minutes: 11, command: ["chaos.ts", "--minutes", "10"] },
    part: (seed) => ({ minutes: 3.5, command: ["chaos.ts", "--minutes", "3", "--seed", seed] }),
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
    name: "full-queue",
    description:
      "a job queue and the costliest generated shapes fill up, lose their leader and are emptied, under a memory limit of 512 MiB",
    whole: { minutes: 6, command: ["full-queue.ts"] },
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
    part: (seed) => ({ minutes: 1, command: ["test.ts", "--long", pick(LONG_TESTS, seed)] }),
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
      "the installed packages work on Node.js 20, Bun and Deno, in Jest and Vitest, and bundled",
    whole: { minutes: 3, command: ["compatibility.ts"] },
  },
  {
    name: "runtimes",
    description:
      "the installed package runs clusters on the oldest and newest release of each major Node.js",
    whole: { minutes: 4, command: ["runtimes.ts"] },
    part: () => ({ minutes: 0.7, command: ["runtimes.ts", "oldest"] }),
  },
  {
    name: "deploy",
    description:
      "real tools accept the files of quorate new; five hosts follow the deployment guide",
    whole: { minutes: 24, command: ["deploy.ts"] },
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
    isPartLight: true,
    description: "the simulator and the fuzzer find bugs that are planted in the product",
    whole: { minutes: 18, command: ["test.ts", "--long", "/proof/"] },
    part: (seed) => ({
      minutes: 1.5,
      command: ["test.ts", "--long", pick(PLANTED_BUG_TESTS, seed)],
    }),
  },
  {
    name: "mutants",
    description:
      "a test fails for each broken Raft rule, past bug and disabled safeguard of a command",
    whole: { minutes: 14, command: ["mutants.ts"] },
    part: (seed) => ({
      minutes: 0.5,
      command: ["mutants.ts", "--random", "10", "--seed", seed],
    }),
  },
];

function pick(names: readonly string[], seed: string): string {
  return names[Number(seed) % names.length] ?? "";
}
