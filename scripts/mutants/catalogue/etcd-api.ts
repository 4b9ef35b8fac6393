import type { Mutant } from "../mutant.ts";

const API = "packages/node/src/api/etcd";
const FAILOVER = {
  rule: "store",
  test: "packages/node/test/etcd-api/failover.slow.test.ts",
} as const;
const VIEWS = { rule: "store", test: "packages/node/test/kv/range-view.test.ts" } as const;
const IDLE = { rule: "store", test: "packages/node/test/etcd-api/idle-watch.test.ts" } as const;
const LOCKS = { rule: "store", test: "packages/node/test/etcd-api/locks.test.ts" } as const;

/** Mutants of the front end for etcd's API. */
export const ETCD_API_MUTANTS: readonly Mutant[] = [
  {
    ...FAILOVER,
    name: "etcd-write-is-retried-without-a-session",
    file: `${API}/sending/sender.ts`,
    find: "session: slot.session.operation(slot.serial)",
    replace: "session: null",
  },
  {
    ...FAILOVER,
    name: "etcd-write-in-doubt-moves-to-a-new-session",
    file: `${API}/sending/retry-policy.ts`,
    find: 'if (code === "sessionExpired") return !this.#mayHaveApplied;',
    replace: 'if (code === "sessionExpired") return true;',
  },
  {
    ...FAILOVER,
    name: "etcd-follower-reads-behind-its-own-replies",
    file: `${API}/backend.ts`,
    find: "Math.max(this.#newestRepliedRevision, revision)",
    replace: "0",
  },
  {
    ...VIEWS,
    name: "etcd-range-mixes-revisions",
    file: "packages/node/src/kv/mvcc/range-scan.ts",
    find: "this.#endOfRevision = { revision, sub: Infinity };",
    replace: "this.#endOfRevision = { revision: Infinity, sub: Infinity };",
  },
  {
    ...VIEWS,
    name: "compaction-frees-what-a-reply-has-pinned",
    file: "packages/node/src/kv/mvcc/version-store.ts",
    find: "this.pins.freeWhenUnpinned(version);",
    replace: "this.#releaseMemory(version);",
  },
  {
    ...VIEWS,
    name: "compaction-does-not-wait-for-a-scan",
    file: "packages/node/src/kv/mvcc/version-store.ts",
    find: "this.pins.sweepLimitRevision()",
    replace: "this.#compactRevision",
  },
  {
    ...IDLE,
    name: "idle-watch-misses-a-freed-delete",
    file: "packages/node/src/kv/mvcc/version-store.ts",
    find: "if (isDeletion) this.addDeletionToSummary(version, this.compactedDeletes);",
    replace: "",
  },
  {
    ...IDLE,
    name: "idle-watch-misses-a-delete-after-a-snapshot",
    file: "packages/node/src/kv/snapshot/kv-snapshot.ts",
    find: "versions.addDeletionToSummary(at, this.#compactedDeletes);",
    replace: "",
  },
  {
    ...LOCKS,
    name: "etcd-waiter-without-a-key-gets-the-lock",
    file: `${API}/services/concurrency/lock-queue.ts`,
    find: "if (kvs[0]?.createRevision !== createRevision) throw sessionExpired();",
    replace: "if (kvs[0]?.createRevision !== createRevision) return revision;",
  },
  {
    ...LOCKS,
    name: "etcd-late-withdrawal-deletes-the-key-of-a-retry",
    file: `${API}/services/concurrency/lock-queue.ts`,
    find: "await this.runIfRevisionMatches(condition, deleteOperation(key), NO_DEADLINE_OR_CANCEL);",
    replace: "await this.#transact([], deleteOperation(key), NO_DEADLINE_OR_CANCEL);",
  },
];
