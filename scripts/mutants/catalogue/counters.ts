import type { Mutant } from "../mutant.ts";

const KV = "packages/node/src/kv";

/** Mutants of increments, and of the revision that an import raises. */
export const COUNTER_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "increment-is-applied-twice",
    file: `${KV}/client-commands.ts`,
    find: "if (matchesCommandKind(stored, command)) return",
    replace: `if (command.kind === "txn" && command.transaction.success.some((step) => "increment" in step)) this.#applyChange(command);
      if (matchesCommandKind(stored, command)) return`,
    test: "packages/sim/test/increments.slow.test.ts",
  },
  {
    rule: "store",
    name: "increment-retry-adds-to-the-newest-value",
    file: `${KV}/transaction/increment.ts`,
    find: "store.findAt(put.key, { revision, sub: Infinity })",
    replace: "store.find(put.key)",
    test: "packages/node/test/kv/increment.test.ts",
  },
  {
    rule: "store",
    name: "raise-ends-the-history-of-keys",
    file: `${KV}/raise-revision.ts`,
    find: "versions.keyCount === 0 && ",
    replace: "",
    test: "packages/node/test/applications/raised-revision.test.ts",
  },
];
