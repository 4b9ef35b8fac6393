import type { Mutant } from "../mutant.ts";

/** Bugs that once survived the tests and a thousand seeds. Each has a deterministic test of its own. */
export const MISSED_BUG_MUTANTS: readonly Mutant[] = [
  {
    rule: 49,
    name: "lease-clock-misses-a-replaced-tail",
    file: "packages/node/src/service/writes/cluster-clock.ts",
    find: "before.lastLogIndex === after.lastLogIndex && before.lastLogTerm === after.lastLogTerm;",
    replace: "after.lastLogIndex <= before.lastLogIndex;",
    test: "packages/node/test/service/cluster-clock.test.ts",
  },
  {
    rule: "store",
    name: "transaction-overtakes-gathered-puts",
    file: "packages/node/src/service/writes/write-requests.ts",
    find: "this.#batcher.propose();",
    replace: "",
    test: "packages/node/test/server/shared-entries.test.ts",
  },
  {
    rule: "store",
    name: "repeated-transaction-reads-compacted-state",
    file: "packages/node/src/kv/store-change.ts",
    find: "revisionBefore < state.versions.compactRevision",
    replace: "stored.revision < state.versions.compactRevision",
    test: "packages/node/test/kv/transaction-limits.test.ts",
  },
  {
    rule: "store",
    name: "storage-thread-misses-a-wake-up",
    file: "packages/node/src/storage/thread/thread-channel.ts",
    find:
      "      Atomics.store(this.#controlWords, IS_POLLING_WORD, 0);\n" +
      "      if (Atomics.load(this.#controlWords, SENT_COUNT_WORD) !== this.#takenCount) {\n        setImmediate(serve);\n      }\n",
    replace:
      "      if (Atomics.load(this.#controlWords, SENT_COUNT_WORD) !== this.#takenCount) {\n        setImmediate(serve);\n      }\n" +
      "      Atomics.store(this.#controlWords, IS_POLLING_WORD, 0);\n",
    test: "packages/node/test/storage/thread-channel.test.ts",
  },
];
