import type { Mutant } from "../mutant.ts";

const STORE = "packages/node/test/kv/expiry-times.test.ts";
const LEADER = "packages/node/test/service/key-expiry.test.ts";
const HANDLERS = "packages/node/test/state-machines/key-reads.test.ts";
const CLOCK = "packages/node/test/service/majority-clock.test.ts";

/** Mutants of the rules by which keys expire: see decision 55. */
export const EXPIRY_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "overwritten-key-keeps-its-expiry",
    file: "packages/node/src/kv/state/kv-state.ts",
    find: "if (!created) this.#detachFromLease(versions.olderOf(version));",
    replace:
      "if (!created && change.lease !== null) this.#detachFromLease(versions.olderOf(version));",
    test: STORE,
  },
  {
    rule: "store",
    name: "entry-parts-the-keys-of-one-write",
    file: "packages/node/src/kv/due-keys.ts",
    find: "expiries.compare(expiries.first, firstOfGroup) === 0",
    replace: "expiries.first === firstOfGroup",
    test: STORE,
  },
  {
    rule: "store",
    name: "key-expires-under-an-open-draft",
    file: "packages/node/src/kv/due-keys.ts",
    find: "isSpared ||= sparedKeys.has(versions.keyOf(version));",
    replace: "",
    test: STORE,
  },
  {
    rule: "store",
    name: "old-format-knows-expiry-times",
    file: "packages/node/src/kv/state/kv-state.ts",
    find: 'isReservedLeaseId(id) && hasFeature(this, "expiryTimes") &&',
    replace: "isReservedLeaseId(id) &&",
    test: STORE,
  },
  {
    rule: "store",
    name: "old-lease-becomes-a-time-in-a-snapshot",
    file: "packages/node/src/kv/state/kv-state.ts",
    find: "      this.expiries.remove(newest);\n",
    replace: "",
    test: STORE,
  },
  {
    rule: "store",
    name: "retry-shows-a-later-expiry-time",
    file: "packages/node/src/kv/transaction/transaction-draft.ts",
    find: "return original === NO_SLOT ? operation.lease : this.#leaseOf(original);",
    replace: "return operation.lease;",
    test: STORE,
  },
  {
    rule: "store",
    name: "restore-to-a-revision-expires-later-keys",
    file: "packages/node/src/kv/incremental-applier.ts",
    find: "!isPrepared && state.revision < stopRevision &&",
    replace: "!isPrepared &&",
    test: STORE,
  },
  {
    rule: "store",
    name: "keys-expire-by-the-leaders-clock",
    file: "packages/node/src/service/writes/majority-clock.ts",
    find: "return timeMs === 0 ? null : Math.floor(timeMs);",
    replace: "return ownMs;",
    test: CLOCK,
  },
  {
    rule: "store",
    name: "keys-are-dated-by-the-leaders-clock",
    file: "packages/node/src/service/writes/majority-clock.ts",
    find: "remainingMs === 0 ? Math.ceil(ownMs) : END_OF_TIME_MS - remainingMs",
    replace: "Math.ceil(ownMs)",
    test: CLOCK,
  },
  {
    rule: "store",
    name: "keys-expire-during-an-outage-or-its-grace-period",
    file: "packages/node/src/service/writes/key-expiry.ts",
    find: "reachedMs === null || clusterClock.isPaused",
    replace: "reachedMs === null",
    test: LEADER,
  },
  {
    rule: "store",
    name: "rate-limited-stall-ends-a-heartbeat",
    file: "packages/node/src/service/writes/key-expiry.ts",
    find: "this.#heldMs(clusterClock.lastStall),",
    replace: "0,",
    test: LEADER,
  },
  {
    rule: "store",
    name: "unnoticed-outage-ends-a-heartbeat",
    file: "packages/node/src/service/writes/key-expiry.ts",
    find: "this.#heldMs(this.#stallBeforeElection),",
    replace: "0,",
    test: LEADER,
  },
  {
    rule: "store",
    name: "backlog-waits-for-the-next-check",
    file: "packages/node/src/maintenance/housekeeper.ts",
    find: "if (sparedPrefixes.length === 0) this.#continueBacklog(expiry);",
    replace: "if (sparedPrefixes.length === 0) return;",
    test: LEADER,
  },
  {
    rule: "store",
    name: "handler-misses-an-expiry-time-in-flight",
    file: "packages/node/src/handlers/calls/key-view.ts",
    find: "earlier === undefined ? own : earlier.lifetime",
    replace: "own",
    test: HANDLERS,
  },
  {
    rule: "store",
    name: "draft-keeps-sharing-leases-after-the-upgrade",
    file: "packages/node/src/service/state-machine/write-order.ts",
    find: 'this.hasExpiryTimes !== hasFeature(this.#node.store, "expiryTimes")',
    replace: "false",
    test: HANDLERS,
  },
];
