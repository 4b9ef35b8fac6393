import { AssertionError } from "node:assert/strict";
import type {
  ApplyRequest,
  ClientReply,
  LeaseId,
  RequestId,
  CloseSessionRequest,
  CompactRequest,
  DeleteRequest,
  KeepSessionRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  OpenSessionRequest,
  PutRequest,
  SessionOperation,
  TxnRequest,
} from "@quorate/wire";
import { CLIENT_REQUESTS, ENTRY_DATA_MAX_BYTES, markLasting, VALUE_MAX_BYTES } from "@quorate/wire";
import { encodeCommand } from "../kv/command-codec.ts";
import type { CommandEnvelope, KeyChange, KvCommand } from "../kv/kv-command.ts";
import {
  isKeySize,
  isSessionOperation,
  isValueSize,
  SESSION_TTL_DEFAULT_MS,
} from "../kv/kv-command.ts";
import type { KvResult } from "../kv/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import { refuseTransaction } from "../kv/transaction-check.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import type { ProposalOutcome } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import { GatheredChanges } from "./gathered-changes.ts";
import type { Refusal } from "./refusal.ts";
import { keySizeRefusal } from "./refusal.ts";

/** Changes of the store, which a session does once. */
type ChangeRequest =
  | PutRequest
  | DeleteRequest
  | TxnRequest
  | CompactRequest
  | LeaseGrantRequest
  | LeaseRevokeRequest;

export type WriteRequest =
  | ChangeRequest
  | ApplyRequest
  | OpenSessionRequest
  | KeepSessionRequest
  | CloseSessionRequest;

export interface WriteRequestsOptions {
  readonly driver: Pick<RaftDriver<KvResult>, "propose" | "atTurnEnd" | "live">;
  readonly store: Pick<KvStateMachine, "level" | "hasApplication">;
  readonly clock: Clock;
  readonly clusterClock: ClusterClock;
  /** How long a session lasts in which nothing happens. Default: {@link SESSION_TTL_DEFAULT_MS}. */
  readonly sessionTtlMs?: number | undefined;
  /** A write was applied, so many ms after it was proposed. */
  readonly noteCommit: (durationMs: number) => void;
}

type Applied = Extract<ProposalOutcome<KvResult>, { kind: "applied" }>;

/** Answers what goes through the log: changes of keys, and of sessions (Diss. §6.3). */
export class WriteRequests {
  readonly #options: WriteRequestsOptions;
  readonly #gathered: GatheredChanges;

  constructor(options: WriteRequestsOptions) {
    this.#options = options;
    this.#gathered = new GatheredChanges(options.driver, options.clusterClock);
  }

  /** Calls `done` once, now or later. `sharesEntries`: what is written may share an entry of the log. */
  write(
    request: WriteRequest,
    done: (answer: ClientReply | Refusal) => void,
    sharesEntries = false,
  ): void {
    const refusal = refuseForm(request) ?? this.#refuseLevel(request);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const { driver, clock, clusterClock, noteCommit } = this.#options;
    const command = this.#commandOf(request);
    const isGathered = sharesEntries && this.#mayGather(command);
    // Changes of one entry take the same time: the first one measures it.
    const proposedMs = isGathered && !this.#gathered.isEmpty ? null : clock.nowMs();
    const session = sessionOf(request);
    // Not the request itself: its frame would live until the answer, and then wait for a full collection.
    const { requestId } = request;
    const leaseId = "leaseId" in request ? request.leaseId : "";
    const settle = (outcome: ProposalOutcome<KvResult>): void => {
      if (outcome.kind === "applied") {
        if (proposedMs !== null) noteCommit(clock.nowMs() - proposedMs);
        done(answerOf(requestId, leaseId, outcome));
      } else {
        const { code, leaderId, kind } = outcome;
        done({ code, leaderId, outcome: kind });
      }
    };
    if (isGathered) {
      this.#gathered.add(inSession(command, session), settle);
      return;
    }
    // Requests of one connection keep their order.
    this.#gathered.propose();
    const clusterTimeMs = clusterClock.stamp(driver.live.currentTerm);
    const data = encodeCommand(command, { clusterTimeMs, session });
    if (data.length > ENTRY_DATA_MAX_BYTES) done({ code: "tooLarge" });
    else driver.propose(markLasting(data), settle);
  }

  /** A member of the first release knows no entry with several changes. */
  #mayGather(command: KvCommand): command is KeyChange {
    const isKeyChange = command.kind === "put" || command.kind === "delete";
    const { store, driver } = this.#options;
    return isKeyChange && store.level >= 2 && driver.live.role === "leader";
  }

  /** A member of the first release would pass over a command that it does not know. */
  #refuseLevel({ type }: WriteRequest): Refusal | null {
    const { store, driver } = this.#options;
    if (type === "Apply" && !store.hasApplication) {
      return { code: "invalid", message: "the cluster runs no application beside the store" };
    }
    const isKnownToAll = CLIENT_REQUESTS[type].capability === undefined || store.level >= 2;
    // Others than the leader say who leads.
    return isKnownToAll || driver.live.role !== "leader" ? null : { code: "notUpgraded" };
  }

  #commandOf(request: WriteRequest): KvCommand {
    switch (request.type) {
      case "Put": {
        const { key, value, ifRevision } = request;
        return { kind: "put", key, value, ifRevision };
      }
      case "Delete": {
        const { key, ifRevision } = request;
        return { kind: "delete", key, ifRevision };
      }
      case "Txn":
        return { kind: "txn", transaction: request.transaction };
      case "Apply":
        return { kind: "application", command: request.command };
      case "Compact":
        return { kind: "compact", revision: request.compactRevision };
      case "LeaseGrant": {
        const { leaseId, ttlMs } = request;
        return { kind: "leaseGrant", leaseId, ttlMs };
      }
      case "LeaseRevoke":
        return { kind: "leaseRevoke", leaseId: request.leaseId };
      case "OpenSession": {
        const { sessionTtlMs = SESSION_TTL_DEFAULT_MS } = this.#options;
        return { kind: "openSession", ttlMs: sessionTtlMs };
      }
      case "KeepSession":
        return { kind: "keepSession", sessionId: request.sessionId };
      case "CloseSession":
        return { kind: "closeSession", sessionId: request.sessionId };
    }
  }
}

function refuseForm(request: WriteRequest): Refusal | null {
  if (request.type === "Put" && !isValueSize(request.value.length)) {
    const { length } = request.value;
    const message = `a value has at most ${VALUE_MAX_BYTES} bytes, not ${length}`;
    return { code: "tooLarge", message };
  }
  if (request.type === "Txn") {
    const refusal = refuseTransaction(request.transaction);
    if (refusal !== null) return refusal;
  }
  const hasKey = request.type === "Put" || request.type === "Delete";
  if (hasKey && !isKeySize(request.key.length)) return keySizeRefusal(request.key);
  const session = sessionOf(request);
  if (session === null || isSessionOperation(session)) return null;
  return { code: "invalid", message: "serials of a session begin at 1, its own not acknowledged" };
}

/** Field by field: to spread one object into another takes as long as to store the key. */
function inSession(
  change: KeyChange,
  session: SessionOperation | null,
): KeyChange & CommandEnvelope {
  const { key, ifRevision = null } = change;
  return change.kind === "put"
    ? { kind: "put", key, value: change.value, ifRevision, session, clusterTimeMs: 0 }
    : { kind: "delete", key, ifRevision, session, clusterTimeMs: 0 };
}

function sessionOf(request: WriteRequest): SessionOperation | null {
  return "session" in request ? request.session : null;
}

function answerOf(requestId: RequestId, leaseId: LeaseId, applied: Applied): ClientReply | Refusal {
  const { result } = applied;
  const { revision } = result;
  switch (result.kind) {
    case "put": {
      const { created, at } = result;
      return { type: "PutReply", requestId, index: at.index, term: at.term, revision, created };
    }
    case "deleted": {
      const { deleted, at } = result;
      return { type: "DeleteReply", requestId, ...at, revision, deleted };
    }
    case "sessionOpened":
    case "sessionKept": {
      const { sessionId, ttlMs } = result;
      return { type: "SessionReply", requestId, sessionId, ttlMs };
    }
    case "sessionClosed":
      return { type: "SessionReply", requestId, sessionId: result.sessionId, ttlMs: 0 };
    case "conditionFailed": {
      const { currentRevision: found } = result;
      const where = found === 0 ? "there is no such key" : `the key is at revision ${found}`;
      return { code: "conditionFailed", message: where };
    }
    case "sessionExpired":
      return { code: "sessionExpired" };
    case "sessionFull": {
      const message = `${result.outstanding} answers of the session are not acknowledged`;
      return { code: "overloaded", message };
    }
    case "serialDropped": {
      const message = `serial ${result.serial} was acknowledged: its answer is gone`;
      return { code: "invalid", outcome: "unknown", message };
    }
    case "txnAnswer": {
      const { at, answer } = result;
      return { type: "TxnReply", requestId, ...at, revision, answer };
    }
    case "applicationAnswer": {
      const { index, term } = applied;
      return { type: "ApplyReply", requestId, index, term, answer: result.answer };
    }
    case "compacted":
      return { type: "CompactReply", requestId, revision };
    case "leaseGranted":
    case "leaseRevoked": {
      const ttlMs = result.kind === "leaseGranted" ? result.ttlMs : 0;
      return { type: "LeaseReply", requestId, revision, leaseId, ttlMs };
    }
    case "refusal":
      return result.refusal;
    case "refused":
      return { code: result.code };
    case "invalid":
      return { code: "invalid", message: result.reason };
    case "txn":
    case "changes":
    case "leasesKept":
    case "maintained":
    case "upgraded":
      throw new AssertionError({ message: `no client asks for what is ${result.kind}` });
  }
}
