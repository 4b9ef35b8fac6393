import type { Mutant } from "../mutant.ts";

/** The bug of 0.2.0 that left nodes unable to start. The simulator must find it too. */
export const LOST_CHANGE_MUTANT: Mutant = {
  rule: "store",
  name: "generated-snapshot-drops-a-change-at-the-compaction-point",
  file: "packages/node/src/kv/snapshot/kv-snapshot.ts",
  find: "oldestRevision = modRevision;",
  replace: "if (modRevision === this.#compactRevision) break;",
  test: "packages/node/test/kv/generated/round-trip.slow.test.ts",
};

/** Bugs that generated requests must find without a test written for them. */
export const GENERATED_REQUEST_MUTANTS: readonly Mutant[] = [
  LOST_CHANGE_MUTANT,
  {
    rule: "store",
    name: "generated-put-keeps-a-deleted-value",
    file: "packages/node/src/kv/transaction/transaction-check.ts",
    find: 'if (compareBytes(lowestInBranch, step.key) <= 0) return "conflict";',
    replace: "",
    test: "packages/node/test/kv/generated/model.test.ts",
  },
  {
    rule: "store",
    name: "generated-compaction-frees-what-a-snapshot-needs",
    file: "packages/node/src/kv/mvcc/version-store.ts",
    find: "if (this.#readerCount > 0) return false;",
    replace: "",
    test: "packages/node/test/kv/generated/round-trip.slow.test.ts",
  },
  {
    rule: "store",
    name: "generated-load-detaches-keys-from-leases",
    file: "packages/node/src/kv/state/kv-state.ts",
    find: "leases.attach(lease, slot);",
    replace: "",
    test: "packages/node/test/kv/generated/round-trip.slow.test.ts",
  },
];
