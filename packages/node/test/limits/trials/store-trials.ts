import assert from "node:assert/strict";
import type { LeaseId, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { bytes } from "../../server/raw-client.ts";
import { ACCEPTED, replyOutcome } from "../api-client.ts";
import { unconditional, filled, first, isAbsent, keyAt, MIB, NO_BYTES } from "../operations.ts";
import { only, put, read, remove, times } from "../operations.ts";
import type { TrialNode, Trials } from "./trial.ts";
import { txn } from "./trial.ts";

const MARK = put(bytes("mark"));
/** A transaction of nothing but reads is no write in etcd's API. */
const writeTxn = (...steps: Transaction["success"]): ReturnType<typeof txn> =>
  txn(unconditional(...steps, MARK));

function nestedToDepth(depth: number): Transaction {
  return unconditional(depth === 1 ? MARK : { kind: "txn", ...nestedToDepth(depth - 1) });
}

const loaded = new WeakSet<TrialNode>();
const withLargeValues = new WeakSet<TrialNode>();

/** Loads 12,500 keys once. */
async function loadKeys(node: TrialNode): Promise<number> {
  if (!loaded.has(node)) await node.load(12_500, (at) => put(keyAt("n", at)));
  loaded.add(node);
  return 12_500;
}

export const TRANSACTION_TRIALS: Trials = {
  transactionOperations: (amount) =>
    txn({
      compare: times(amount, () => isAbsent(bytes("absent"))),
      success: times(amount, (at) => put(keyAt("o", at))),
      failure: [],
    }),
  transactionDepth: (amount) => txn(nestedToDepth(amount)),
  etcdTransactionValues: (amount) => {
    const absent = only(bytes("absent"));
    // With 80 nested transactions, the outermost and its put, 413 values are taken.
    const [left, groups] = [amount - 413, 80];
    const compares = left % 5;
    const reads = 5 * Math.floor((left - 6 * compares - 5 * 100) / 70);
    const deletes = (left - 6 * compares - 14 * reads) / 5;
    const steps = [...times(reads, () => read(absent)), ...times(deletes, () => remove(absent))];
    const part = (at: number): Transaction["success"] =>
      steps.filter((_, other) => other % (2 * groups) === at);
    const failure = times(
      groups,
      (at) =>
        ({ kind: "txn", compare: [], success: part(at), failure: part(groups + at) }) as const,
    );
    return txn({ compare: times(compares, () => isAbsent(absent.key)), success: [MARK], failure });
  },
  scannedKeys: async (amount, node) => {
    const keys = await loadKeys(node);
    const counts = times(Math.ceil(amount / keys), (at) => Math.min(keys, amount - at * keys));
    return writeTxn(...counts.map((count) => read(first("n", count), { countOnly: true })));
  },
  rescannedKeys: async (amount, node) => {
    const keys = await loadKeys(node);
    await node.askAll([writeTxn()]);
    const total = amount + 3 * node.server.status().keyCount;
    const compare = times(Math.ceil(total / keys), (at) => ({
      ...isAbsent(NO_BYTES),
      ...first("n", Math.min(keys, total - at * keys)),
      result: "greater" as const,
    }));
    return txn({ compare, success: [MARK], failure: [MARK] });
  },
  returnedRecords: async (amount, node) => {
    await loadKeys(node);
    return writeTxn(read(first("n", amount)));
  },
  returnedBytes: async (amount, node) => {
    const [key, last] = [keyAt("b", 0), keyAt("b", 1)];
    const restBytes = amount - 5 * MIB - last.length;
    await node.askAll([txn(unconditional(put(key, filled(MIB - key.length))))]);
    await node.askAll([txn(unconditional(put(last, filled(restBytes))))]);
    return writeTxn(...times(5, () => read(only(key))), read(only(last)));
  },
  // The transaction counts 100 for each step, 1 for every 4 bytes that it keeps, and nothing else.
  // That includes the branch that it does not take.
  transactionWork: async (amount, node) => {
    const keys = times(77, (at) => keyAt("w", at));
    const lastBytes = 4 * (amount - 100 * (keys.length + 1)) - (keys.length - 1) * MIB;
    for (const [at, key] of keys.entries()) {
      const isStored = at > 0 && withLargeValues.has(node);
      if (!isStored) {
        await node.askAll([txn(unconditional(put(key, filled(at === 0 ? lastBytes : MIB))))]);
      }
    }
    withLargeValues.add(node);
    const failure = keys.map((key) => put(key, NO_BYTES, { ignoreValue: true }));
    return txn({ ...unconditional(MARK), failure });
  },
};

/** On a node with the highest `max-txn-ops`. */
export const LONG_TRANSACTION_TRIALS: Trials = {
  longTransactionOperations: (amount) =>
    txn({
      compare: times(amount, (at) => isAbsent(keyAt("a", at))),
      success: times(amount, (at) => put(keyAt("o", at))),
      failure: times(amount, (at) => read(only(keyAt("a", at)))),
    }),
  longReturnedRecords: async (amount, node) => {
    await loadKeys(node);
    return writeTxn(
      read(first("n", amount - 200)),
      ...times(200, (at) => read(only(keyAt("n", at)))),
    );
  },
};

const FULL_LEASE: LeaseId = "f0000000";
/** The leases granted by the test of the lease count limit. */
const granted: LeaseId[] = [];

export const LEASE_TRIALS: Trials = {
  leaseTtlMaxMs: (amount, node) => node.grant(amount),
  leaseKeys: async (amount, node) => {
    const attach = (at: number): typeof MARK =>
      put(keyAt("l", at), NO_BYTES, { lease: FULL_LEASE });
    const reply = await node.raw.ask({
      type: "LeaseGrant",
      session: null,
      leaseId: FULL_LEASE,
      ttlMs: 1e7,
    });
    if (reply.type === "LeaseReply") await node.load(amount - 5, attach);
    const from = amount - 5;
    await node.askAll([
      txn(unconditional(remove({ key: keyAt("l", from), rangeEnd: bytes("m") }))),
    ]);
    return txn(unconditional(...times(10, (at) => attach(amount - 10 + at))));
  },
  leases: async (amount, node) => {
    const missing = amount - 1 - (node.server.status().leases ?? 0);
    const grants = times(Math.max(0, missing), () => node.grant());
    for (const { leaseId } of grants) granted.push(leaseId);
    const revoked = granted.splice(0, Math.max(0, -missing));
    await node.askAll(grants);
    await node.askAll(revoked.map((leaseId) => ({ type: "LeaseRevoke", session: null, leaseId })));
    return node.grant();
  },
};

async function openSession(node: TrialNode): Promise<number> {
  const reply = await node.raw.ask({ type: "OpenSession" });
  assert.ok(reply.type === "SessionReply");
  return reply.sessionId;
}

let idlestSession = 0;

export const SESSION_TRIALS: Trials = {
  sessions: async (amount, node) => {
    idlestSession ||= await openSession(node);
    const missing = amount - 1 - node.server.status().sessions;
    await node.askAll(times(missing, () => ({ type: "OpenSession" })));
    return async () => {
      await openSession(node);
      if (node.server.status().sessions === amount) return ACCEPTED;
      const reply = await node.raw.ask({ type: "KeepSession", sessionId: idlestSession });
      return replyOutcome(reply) === "sessionExpired" ? "evicts the idlest" : "evicts another";
    };
  },
  sessionWrites: async (amount, node) => {
    const sessionId = await openSession(node);
    const writes = times(amount, (at) => ({
      ...({ type: "Put", key: bytes("s"), value: NO_BYTES } as const),
      session: { sessionId, serial: at + 1, ackedBelow: 1 },
    }));
    await node.askAll(writes.slice(0, -1));
    return writes.at(-1) ?? assert.fail();
  },
  // Last, because its leases expire. etcd's API counts in seconds.
  leaseTtlMinMs: (amount, node, client) => async () => {
    const ttlMs = client.api === "native" ? amount : 1000 * Math.floor(amount / 1000);
    const grant = node.grant(ttlMs);
    const verdict = await client.send(grant);
    const reply = await node.raw.ask({
      type: "LeaseTimeToLive",
      leaseId: grant.leaseId,
      keys: false,
    });
    assert.ok(reply.type === "LeaseTimeToLiveReply");
    // On a stalled machine the lease may be gone already, which leaves nothing to compare.
    const grantedMs =
      reply.ttlMs === null ? Math.max(ttlMs, LIMITS.leaseTtlMinMs.value) : reply.grantedTtlMs;
    return grantedMs > ttlMs ? "raises it" : verdict;
  },
};
