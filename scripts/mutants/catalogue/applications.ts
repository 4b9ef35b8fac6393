import type { Mutant } from "../mutant.ts";
import { COMMAND_MUTANTS } from "./commands.ts";
import { VALUE_MUTANTS } from "./values.ts";

const CLIENT = "packages/client/src";
const LINEAGES = "packages/node/test/applications/lineages.slow.test.ts";
const OUTAGES = "packages/node/test/applications/outages.slow.test.ts";
const LOCKS = "packages/node/test/applications/locks.test.ts";
const HANDOVER = "packages/node/test/applications/handover.slow.test.ts";
const PERMITS = "packages/node/test/applications/permits.test.ts";
const WATCHES = "packages/node/test/applications/watches.test.ts";

/**
 * `npm run simulate -- --applications` must catch these within 30 seeds: see
 * scripts/simulate/proof.
 */
export const OUTAGE_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "client-believes-late-replies",
    file: `${CLIENT}/connection/node-link.ts`,
    find: "if (!this.#options.shouldAcceptReply(message, request.message)) return;",
    replace: "",
    test: "packages/node/test/applications/rollbacks.slow.test.ts",
  },
  {
    rule: "store",
    name: "outages-are-charged-to-leases",
    file: "packages/node/src/service/writes/outages.ts",
    find: "if (!this.isStall(downMs)) return false;",
    replace: "if (downMs <= Infinity) return false;",
    test: OUTAGES,
  },
  {
    rule: "store",
    name: "outages-have-no-grace-period",
    file: "packages/node/src/service/writes/outages.ts",
    find: "Math.min(GRACE_MAX_MS, 2 * downMs)",
    replace: "0",
    test: OUTAGES,
  },
];

/**
 * Mutants that violate the client library's guarantees. The application simulation catches these
 * too: see scripts/simulate/proof.
 */
export const SIMULATED_APPLICATION_MUTANTS: readonly Mutant[] = [
  ...COMMAND_MUTANTS,
  ...VALUE_MUTANTS,
  {
    rule: "store",
    name: "client-takes-any-node",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "link.setMismatch(linkMismatch);",
    replace: "",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "client-trusts-a-cluster-id",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "|| lineage.isProvenToBelong(hello)",
    replace: "|| true",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "client-follows-a-stranger",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "2 * replacedLinks.length > voterLinks.length",
    replace: "replacedLinks.length > 0",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "client-never-follows",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "this.#switchLineage(nextLineage, linkMismatch.refusal.message);",
    replace: "",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "client-follows-silently",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "this.#options.onHistoryChanged(why);",
    replace: "",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "client-ignores-epochs",
    file: `${CLIENT}/connection/pinned-lineage.ts`,
    find: " ?? this.#compareEpochs(node);",
    replace: ";",
    test: LINEAGES,
  },
  {
    rule: "store",
    name: "any-key-holds-a-lock",
    file: `${CLIENT}/locks/contenders.ts`,
    find: "return lease !== null && this.keyOf(lease).equals(key);",
    replace: "return true;",
    test: "packages/node/test/server/client-locks.slow.test.ts",
  },
  {
    rule: "store",
    name: "holder-ignores-its-key",
    file: `${CLIENT}/locks/holder.ts`,
    find: "() => void monitorHolderKey(deps, holder, seenRevision)",
    replace: "() => undefined",
    test: "packages/node/test/server/client-locks.slow.test.ts",
  },
  {
    rule: "store",
    name: "busy-holder-blames-the-node",
    file: "packages/wire/src/net/after-turns.ts",
    find: "const STEPS = 8;",
    replace: "const STEPS = 1;",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "lock-waiter-watches-from-now",
    file: `${CLIENT}/locks/queue-watcher.ts`,
    find: "{ startRevision: queue.revision + 1, signal }",
    replace: "{ startRevision: 0, signal }",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "semaphore-admits-one-more",
    file: `${CLIENT}/locks/holder.ts`,
    find: "return { limit: semaphoreLimit, encodedLimit: Buffer",
    replace: "return { limit: semaphoreLimit + 1, encodedLimit: Buffer",
    test: PERMITS,
  },
  {
    rule: "store",
    name: "holder-counts-lease-from-the-answer",
    file: `${CLIENT}/store/lease.ts`,
    find: "this.#renew(renewal)",
    replace: "this.#renew({ ...renewal, sentAtMs: this.#nowMs() })",
    test: LOCKS,
  },
];

export const APPLICATION_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_APPLICATION_MUTANTS,
  ...OUTAGE_MUTANTS,
  {
    rule: "store",
    name: "members-prove-a-lineage",
    file: `${CLIENT}/connection/lineage-guard.ts`,
    find: "link.nodeHello?.acquaintances === undefined &&",
    replace: "",
    test: "packages/node/test/applications/missing-founder.test.ts",
  },
  {
    rule: "store",
    name: "short-outages-are-not-rationed",
    file: "packages/node/src/service/writes/outages.ts",
    find: "return hasToken || ",
    replace: "return true || ",
    test: OUTAGES,
  },
  {
    rule: "store",
    name: "session-ids-repeat",
    file: "packages/node/src/service/writes/write-requests.ts",
    find: "sessionId: randomId(random) }",
    replace: "sessionId: 7 }",
    test: "packages/node/test/applications/lineages.slow.test.ts",
  },
  {
    rule: "store",
    name: "node-drops-a-busy-holder",
    file: "packages/node/src/api/native/native-connection.ts",
    find: "Math.min(reply.ttlMs, LEASE_HOLDER_SILENCE_MAX_MS)",
    replace: "0",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "keep-alive-waits-behind-all-large-writes",
    file: "packages/node/src/service/writes/write-window.ts",
    find: "this.#usedBytes(lane) + sizeBytes <= this.#windowBytes",
    replace: "true",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "lock-waiter-ignores-its-key",
    file: `${CLIENT}/locks/wait-queue.ts`,
    find: "this.#contendersByKey.get(toLatin1(key))?.token !== token",
    replace: "false",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "lock-waiter-skips-later-changes",
    file: `${CLIENT}/locks/queue-watcher.ts`,
    find: "unrelatedBytes = 0;\n        this.#resolveWaitersSoon();",
    replace: "this.#resolveWaiters(queue);",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "lock-waiter-stays-at-a-deposed-leader",
    file: `${CLIENT}/locks/queue-watcher.ts`,
    find: "nodes.leaderEndpoint === null || nodes.leaderEndpoint === watchedEndpoint",
    replace: "true",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "semaphore-counts-past-another-limit",
    file: `${CLIENT}/locks/wait-queue.ts`,
    find: "permitsLeft === 0 || value !== this.#admission.encodedLimit",
    replace: "permitsLeft === 0",
    test: PERMITS,
  },
  {
    rule: "store",
    name: "with-lock-misses-a-late-loss",
    file: `${CLIENT}/recipes/with-lock.ts`,
    find: "? null : keyLostError(key)",
    replace: "? null : null",
    test: PERMITS,
  },
  {
    rule: "store",
    name: "keep-alive-waits-behind-own-writes",
    file: `${CLIENT}/connection/node-link.ts`,
    find: "connection.sendUrgent(request.message)",
    replace: "connection.send(request.message)",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "keep-alive-reply-waits-behind-reads",
    file: "packages/node/src/api/native/native-connection.ts",
    find: "connection.sendUrgent(reply)",
    replace: "connection.send(reply)",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "holder-fills-its-connection",
    file: `${CLIENT}/connection/node-link.ts`,
    find: "!this.#options.holdsLeases()",
    replace: "true",
    test: HANDOVER,
  },
  {
    rule: "store",
    name: "lease-ignores-suspension",
    file: `${CLIENT}/store/lease.ts`,
    find: "suspendedMs >= SUSPENSION_MIN_MS ? suspendedMs : 0",
    replace: "0",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "watch-stays-at-a-stuck-member",
    file: `${CLIENT}/store/watched-nodes.ts`,
    find: "node.silentIntervals >= SILENT_INTERVALS_MAX",
    replace: "false",
    test: "packages/node/test/applications/mirror-age.slow.test.ts",
  },
  {
    rule: "store",
    name: "watch-avoids-its-only-node",
    file: `${CLIENT}/connection/node-search.ts`,
    find: "failedAtMs === -Infinity || this.#isOverdue()",
    replace: "failedAtMs === -Infinity",
    test: WATCHES,
  },
  {
    rule: "store",
    name: "idle-watch-misses-a-compaction",
    file: "packages/node/src/service/watch/watch-hub.ts",
    find: "sentRevision + 1 < compactRevision ||",
    replace: "",
    test: WATCHES,
  },
];
