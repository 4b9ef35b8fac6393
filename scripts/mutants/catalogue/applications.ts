import type { Mutant } from "../mutant.ts";

const CLIENT = "packages/wire/src/client";
const HISTORIES = "packages/node/test/applications/histories.test.ts";
const LOCKS = "packages/node/test/applications/locks.test.ts";
const WATCHES = "packages/node/test/applications/watches.test.ts";

/** Breaks of what the client library promises. Runs with applications find these too: see their proof. */
export const SIMULATED_APPLICATION_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "client-takes-any-node",
    file: `${CLIENT}/history-guard.ts`,
    find: "link.setMismatch(found);",
    replace: "",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "client-trusts-a-cluster-id",
    file: `${CLIENT}/history-guard.ts`,
    find: "history.recognizes(hello)",
    replace: "true",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "client-follows-a-stranger",
    file: `${CLIENT}/history-guard.ts`,
    find: "2 * taken.length > voterLinks.length",
    replace: "taken.length > 0",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "client-never-follows",
    file: `${CLIENT}/history-guard.ts`,
    find: "this.#follow(next, found.refusal.message);",
    replace: "",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "client-follows-silently",
    file: `${CLIENT}/history-guard.ts`,
    find: "this.#options.onHistoryChanged(why);",
    replace: "",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "client-ignores-epochs",
    file: `${CLIENT}/pinned-history.ts`,
    find: " ?? this.#compareEpochs(node);",
    replace: ";",
    test: HISTORIES,
  },
  {
    rule: "store",
    name: "any-key-holds-a-lock",
    file: `${CLIENT}/store/contenders.ts`,
    find: "return lease !== null && this.keyOf(lease).equals(key);",
    replace: "return true;",
    test: "packages/node/test/server/client-locks.test.ts",
  },
  {
    rule: "store",
    name: "holder-ignores-its-key",
    file: `${CLIENT}/store/turn.ts`,
    find: "() => void guard(parts, turn)",
    replace: "() => undefined",
    test: "packages/node/test/server/client-locks.test.ts",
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
    file: `${CLIENT}/store/turn.ts`,
    find: "older, { startRevision: revision + 1, signal }",
    replace: "older, { startRevision: 0, signal }",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "holder-counts-lease-from-the-answer",
    file: `${CLIENT}/store/lease.ts`,
    find: "this.#renew({ ...sent, ttlMs })",
    replace: "this.#renew({ ...sent, sinceMs: this.#nowMs(), ttlMs })",
    test: LOCKS,
  },
];

export const APPLICATION_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_APPLICATION_MUTANTS,
  {
    rule: "store",
    name: "session-ids-repeat",
    file: "packages/node/src/service/write-requests.ts",
    find: "{ sessionId: randomId(random) }",
    replace: "{ sessionId: 7 }",
    test: "packages/node/test/system/released-sessions.test.ts",
  },
  {
    rule: "store",
    name: "node-drops-a-busy-holder",
    file: "packages/node/src/api/native/client-session.ts",
    find: "Math.min(reply.ttlMs, HOLDER_SILENCE_MAX_MS)",
    replace: "0",
    test: LOCKS,
  },
  {
    rule: "store",
    name: "keep-alive-waits-behind-all-large-writes",
    file: "packages/node/src/service/write-window.ts",
    find: "this.#inFlightBytes + sizeBytes <= this.#windowBytes",
    replace: "true",
    test: LOCKS,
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
    find: "node.misses >= MISSES_MAX",
    replace: "false",
    test: WATCHES,
  },
  {
    rule: "store",
    name: "watch-avoids-its-only-node",
    file: `${CLIENT}/store/watch.ts`,
    find: "stopSearch = find(null);",
    replace: "stopSearch = find(this.#failedAt);",
    test: WATCHES,
  },
  {
    rule: "store",
    name: "idle-watch-misses-a-compaction",
    file: "packages/node/src/service/watch/watch-hub.ts",
    find: "sentRevision + 1 < compactRevision || ",
    replace: "",
    test: WATCHES,
  },
];
