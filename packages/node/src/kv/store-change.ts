import type { EntryId, LogEntry, Transaction } from "@quorate/wire";
import { hasFeature } from "./features.ts";
import type { KeyChange, StoreChange } from "./commands/kv-command.ts";
import type { ChangeResult, KvResult, StoreRefusal } from "./commands/kv-result.ts";
import type { KvState } from "./kv-state.ts";
import { LEASE_TTL_MAX_MS, LEASE_TTL_MIN_MS, LEASES_MAX } from "./lease-table.ts";
import { compacted, refuseRevision } from "./mvcc/revision-check.ts";
import { refuseTransaction } from "./transaction-check.ts";
import { TransactionRun } from "./transaction-run.ts";
import { NONE } from "./mvcc/version-table.ts";

/** What a change did: for its session to keep, and for the client that waits. */
export interface Changed {
  readonly kept: ChangeResult;
  readonly told: KvResult;
}

/** Does what a client asked for. */
export function changeStore(
  state: KvState,
  command: KeyChange | StoreChange,
  entry: LogEntry,
): Changed {
  const at = { index: entry.index, term: entry.term };
  const isKeyChange = command.kind === "put" || command.kind === "delete";
  const outcome = isKeyChange ? changeKey(state, command, at) : doChange(state, command, at);
  if ("told" in outcome) return outcome;
  if ("kind" in outcome) return { kept: outcome, told: outcome };
  const { revision } = state;
  return {
    kept: { kind: "refused", revision, code: outcome.code, at },
    told: { kind: "refusal", revision, refusal: outcome },
  };
}

/** What a copy of a command is told that `known` answered before. */
export function repeatAnswer(
  state: KvState,
  known: ChangeResult,
  command: KeyChange | StoreChange,
): KvResult {
  const { revision } = known;
  if (known.kind === "refused") return { kind: "refusal", revision, refusal: { code: known.code } };
  if (known.kind !== "txn" || command.kind !== "txn") return known;
  const before = known.hasChanged ? revision - 1 : revision;
  const isForgotten = before < state.versions.compactRevision;
  const answer = isForgotten ? null : new TransactionRun(state, before).repeat(command.transaction);
  if (answer !== null) return { kind: "txnAnswer", revision, at: known.at, answer };
  const message = `the transaction took effect at revision ${revision}; its answer is forgotten or too large`;
  return { kind: "refusal", revision, refusal: { code: "invalid", outcome: "unknown", message } };
}

function changeKey(state: KvState, command: KeyChange, at: EntryId): ChangeResult {
  const { versions } = state;
  const { key, ifRevision = null } = command;
  const found = ifRevision === null && command.kind === "put" ? NONE : versions.find(key);
  if (ifRevision !== null) {
    const currentRevision = found === NONE ? 0 : versions.fieldsOf(found).modRevision;
    if (currentRevision !== ifRevision) {
      return { kind: "conditionFailed", revision: state.revision, currentRevision, at };
    }
  }
  if (command.kind === "put") {
    state.revision += 1;
    const { revision } = state;
    const created = state.put(key, command.value, { revision, sub: 0, lease: null });
    return { kind: "put", revision, created, at };
  }
  const deleted = found !== NONE;
  if (deleted) {
    state.revision += 1;
    state.delete(found, { revision: state.revision, sub: 0 });
  }
  return { kind: "deleted", revision: state.revision, deleted, at };
}

function doChange(
  state: KvState,
  command: StoreChange,
  at: EntryId,
): ChangeResult | Changed | StoreRefusal {
  if (!hasFeature(state, "mvcc")) return { code: "notUpgraded" };
  switch (command.kind) {
    case "txn":
      return transact(state, command.transaction, at);
    case "compact":
      return compact(state, command.revision, at);
    case "leaseGrant": {
      const { leaseId: id } = command;
      if (command.ttlMs > LEASE_TTL_MAX_MS) return { code: "leaseTtlTooLarge" };
      if (state.leases.find(id) !== null) return { code: "leaseExists" };
      if (state.leases.count >= LEASES_MAX) {
        return { code: "overloaded", message: `there are ${LEASES_MAX} leases already` };
      }
      const ttlMs = Math.max(command.ttlMs, LEASE_TTL_MIN_MS);
      state.leases.add({ id, ttlMs, endsAtMs: state.clusterTimeMs + ttlMs });
      return { kind: "leaseGranted", revision: state.revision, ttlMs, at };
    }
    case "leaseRevoke":
      if (state.leases.find(command.leaseId) === null) return { code: "leaseNotFound" };
      state.endLease(command.leaseId);
      return { kind: "leaseRevoked", revision: state.revision, at };
  }
}

function transact(state: KvState, transaction: Transaction, at: EntryId): Changed | StoreRefusal {
  const refusal = refuseTransaction(transaction);
  if (refusal !== null) return refusal;
  const outcome = new TransactionRun(state, state.revision).apply(transaction);
  if ("code" in outcome) return outcome;
  const { hasChanged, answer } = outcome;
  if (hasChanged) state.revision += 1;
  const { revision } = state;
  const kept = { kind: "txn", revision, hasChanged, at } as const;
  if (answer !== null) return { kept, told: { kind: "txnAnswer", revision, at, answer } };
  return { kept, told: { kind: "refusal", revision, refusal: answerTooLarge(kept) } };
}

function answerTooLarge({ revision, hasChanged }: ChangeResult & { kind: "txn" }): StoreRefusal {
  const reason = "its answer does not fit into a message: split it";
  if (!hasChanged) {
    return { code: "tooLarge", message: `the transaction changed nothing; ${reason}` };
  }
  const message = `the transaction took effect at revision ${revision}, but ${reason}`;
  return { code: "tooLarge", outcome: "unknown", message };
}

function compact(state: KvState, revision: number, at: EntryId): ChangeResult | StoreRefusal {
  const { versions } = state;
  if (revision <= versions.compactRevision) return compacted(versions, revision);
  const refusal = refuseRevision(state, revision);
  if (refusal !== null) return refusal;
  versions.compact(revision);
  return { kind: "compacted", revision: state.revision, at };
}
