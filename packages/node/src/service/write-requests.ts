import { AssertionError } from "node:assert/strict";
import type {
  ApplyRequest,
  ClientReply,
  LeaseId,
  RequestId,
  CloseSessionRequest,
  CompactRequest,
  DeleteRequest,
  ErrorReply,
  KeepSessionRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  OpenSessionRequest,
  PutRequest,
  SessionOperation,
  TxnRequest,
} from "@quorate/wire";
import { CLIENT_REQUESTS, VALUE_MAX_BYTES } from "@quorate/wire";
import type { Proposer } from "./proposer.ts";
import { hasFeature } from "../kv/features.ts";
import type { CommandEnvelope, KeyChange, KvCommand } from "../kv/commands/kv-command.ts";
import {
  isKeySize,
  isSessionOperation,
  isValueSize,
  SESSION_TTL_DEFAULT_MS,
} from "../kv/commands/kv-command.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLevel } from "../kv/features.ts";
import { randomId } from "../kv/random-id.ts";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import { refuseTransaction } from "../kv/transaction-check.ts";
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
  readonly driver: Pick<RaftDriver<KvResult>, "beforeNextBatch" | "live">;
  readonly store: Pick<KvStateMachine, "level" | "hasApplication">;
  readonly clock: Clock;
  readonly proposer: Proposer;
  /** How long a session lasts in which nothing happens. Default: {@link SESSION_TTL_DEFAULT_MS}. */
  readonly sessionTtlMs?: number | undefined;
  readonly random: Random;
  /** The highest level of the store that every member is known to support. */
  readonly supportedLevel: () => StoreLevel;
  /** A write was applied, so many ms after it was proposed. */
  readonly noteCommit: (durationMs: number) => void;
  /** Why the disk takes no write now, or null. */
  readonly refuseByDisk: () => Refusal | null;
  /** The answer to a request that failed. */
  readonly refuse: (requestId: RequestId, refusal: Refusal) => ErrorReply;
}

type Applied = Extract<ProposalOutcome<KvResult>, { kind: "applied" }>;
type Reply = (reply: ClientReply) => void;

/**
 * What the answer to a write needs. Not the request itself: its frame would live until the answer, and then
 * wait for a full collection.
 */
interface Waiter {
  readonly reply: Reply;
  readonly requestId: RequestId;
  readonly leaseId: LeaseId;
  /** Null: changes of one entry take the same time, and the first one measures it. */
  readonly proposedMs: number | null;
}

/** Answers what goes through the log: changes of keys, and of sessions (Diss. §6.3). */
export class WriteRequests {
  readonly #options: WriteRequestsOptions;
  readonly #gathered: GatheredChanges<Waiter>;

  constructor(options: WriteRequestsOptions) {
    this.#options = options;
    this.#gathered = new GatheredChanges(options.driver, options.proposer, {
      refuseByDisk: options.refuseByDisk,
      refuse: ({ reply, requestId }, refusal) => reply(options.refuse(requestId, refusal)),
      settle: (waiter, outcome) => this.#settle(waiter, outcome),
    });
  }

  /** Calls `reply` once, now or later. `sharesEntries`: what is written may share an entry of the log. */
  write(request: WriteRequest, reply: Reply, sharesEntries = false): void {
    const refusal = refuseForm(request) ?? this.#refuseLevel(request);
    if (refusal !== null) reply(this.#options.refuse(request.requestId, refusal));
    else if (sharesEntries && this.#mayGather(request)) this.#gather(request, reply);
    else this.#proposeAlone(request, reply);
  }

  #gather(request: PutRequest | DeleteRequest, reply: Reply): void {
    const { requestId } = request;
    const proposedMs = this.#gathered.isEmpty ? this.#options.clock.nowMs() : null;
    this.#gathered.add(changeOf(request), { reply, requestId, leaseId: "", proposedMs });
  }

  #proposeAlone(request: WriteRequest, reply: Reply): void {
    const { proposer, clock, refuse } = this.#options;
    const { requestId } = request;
    const leaseId = "leaseId" in request ? request.leaseId : "";
    const waiter = { reply, requestId, leaseId, proposedMs: clock.nowMs() };
    // Requests of one connection keep their order.
    this.#gathered.propose();
    const refusal = proposer.propose(this.#commandOf(request), sessionOf(request), (outcome) =>
      this.#settle(waiter, outcome),
    );
    if (refusal !== null) reply(refuse(requestId, refusal));
  }

  #settle(waiter: Waiter, outcome: ProposalOutcome<KvResult>): void {
    const { clock, noteCommit, refuse } = this.#options;
    const { reply, requestId, leaseId, proposedMs } = waiter;
    if (outcome.kind !== "applied") {
      const { code, leaderId, kind } = outcome;
      reply(refuse(requestId, { code, leaderId, outcome: kind }));
      return;
    }
    if (proposedMs !== null) noteCommit(clock.nowMs() - proposedMs);
    const answer = answerOf(requestId, leaseId, outcome);
    reply("type" in answer ? answer : refuse(requestId, answer));
  }

  /** A member of the first release knows no entry with several changes. */
  #mayGather(request: WriteRequest): request is PutRequest | DeleteRequest {
    const isKeyChange = request.type === "Put" || request.type === "Delete";
    const { store, driver } = this.#options;
    return isKeyChange && hasFeature(store, "batchedWrites") && driver.live.role === "leader";
  }

  /** A member of the first release would pass over a command that it does not know. */
  #refuseLevel({ type }: WriteRequest): Refusal | null {
    const { store, driver } = this.#options;
    if (type === "Apply" && !store.hasApplication) {
      return { code: "invalid", message: "the cluster runs no application beside the store" };
    }
    if (
      type === "OpenSession" &&
      !hasFeature(store, "randomSessionIds") &&
      driver.live.role === "leader"
    ) {
      // Its id would be a log index, which a cluster that is rebuilt at these addresses uses again.
      const message = "the members are about to agree on their release";
      return hasFeature({ level: this.#options.supportedLevel() }, "randomSessionIds")
        ? { code: "notReady", message }
        : null;
    }
    const isKnownToAll =
      hasFeature(store, "mvcc") || CLIENT_REQUESTS[type].capability === undefined;
    // Others than the leader say who leads.
    return isKnownToAll || driver.live.role !== "leader" ? null : { code: "notUpgraded" };
  }

  #commandOf(request: WriteRequest): KvCommand {
    switch (request.type) {
      case "Put":
      case "Delete":
        return changeOf(request);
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
        const { sessionTtlMs: ttlMs = SESSION_TTL_DEFAULT_MS, store, random } = this.#options;
        return {
          kind: "openSession",
          ttlMs,
          ...(hasFeature(store, "randomSessionIds") ? { sessionId: randomId(random) } : {}),
        };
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

/** Its cluster time is 0: the entry has the time. */
function changeOf(request: PutRequest | DeleteRequest): KeyChange & CommandEnvelope {
  const { key, ifRevision, session } = request;
  return request.type === "Put"
    ? { kind: "put", key, value: request.value, ifRevision, session, clusterTimeMs: 0 }
    : { kind: "delete", key, ifRevision, session, clusterTimeMs: 0 };
}

function sessionOf(request: WriteRequest): SessionOperation | null {
  return "session" in request ? request.session : null;
}

/** Not `notApplied`: sending the command again would apply it twice. */
const MALFORMED_REPLY: Refusal = {
  code: "invalid",
  outcome: "unknown",
  message: "the command was applied, but the application's apply() did not return a Uint8Array",
};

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
      if (result.isMalformed === true) return MALFORMED_REPLY;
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
    case "epochBegun":
      throw new AssertionError({ message: `no client asks for what is ${result.kind}` });
  }
}
