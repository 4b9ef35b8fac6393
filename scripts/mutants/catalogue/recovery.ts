import type { Mutant } from "../mutant.ts";

const RUNS = "packages/node/test/recovery/runs.slow.test.ts";
const PLAN = "packages/wire/test/recovery/plan.test.ts";
const EMBEDDED = "packages/node/test/recovery/embedded.test.ts";

/** Mutants of `quorate recover`. */
export const RECOVERY_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "recovery-drops-the-uncommitted-tail",
    file: "packages/node/src/recovery/recovery-backup-writer.ts",
    find: "store.apply(entry);",
    replace:
      "if (entry.index <= this.#options.sealedData.seal.log.commitIndex) store.apply(entry);",
    test: RUNS,
  },
  {
    rule: "store",
    name: "recovery-prefers-a-later-term-to-a-committed-entry",
    file: "packages/wire/src/recovery/best-log.ts",
    find: "containsCommittedEntry(log, highestCommitLog))",
    replace: "true)",
    test: PLAN,
  },
  {
    rule: "store",
    name: "recovery-founds-an-empty-cluster",
    file: "packages/node/src/recovery/sealed-node.ts",
    find: "restore !== undefined && ",
    replace: "",
    test: EMBEDDED,
  },
  {
    rule: "store",
    name: "recovery-forgets-that-tls-is-required",
    file: "packages/node/src/server/await-membership.ts",
    find: "{ ...options, flags: sealed.securityFlags }",
    replace: "options",
    test: EMBEDDED,
  },
  {
    rule: "store",
    name: "recovery-counts-impossible-votes",
    file: "packages/wire/src/recovery/recovery-plan.ts",
    find: "!blockedIds.includes(id)",
    replace: "true",
    test: "packages/wire/test/recovery/plan.test.ts",
  },
];
