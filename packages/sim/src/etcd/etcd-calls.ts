import type { LeaseId, RangeSelection, Transaction } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { EtcdError } from "@quorate/wire/etcd";
import type { StoreChange } from "@quorate/node/internal/kv/commands/kv-command";
import type { Testbed } from "../machine/testbed.ts";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import {
  toModelTxnResult,
  toRangeRequest,
  toModelOperationResult,
  toTxnRequest,
} from "./etcd-messages.ts";
import type { FrontEnd } from "./front-end.ts";
import type { SimCall } from "./sim-call.ts";
import type { WriteLedger } from "./write-ledger.ts";

type EtcdChange = Exclude<StoreChange, { kind: "raiseRevision" }>;

/** The only error after which etcd's clients assume that a write may have taken effect. */
const TIMEOUT_MESSAGE = "etcdserver: request timed out";

/** State shared by the simulated clients of the etcd API and of the native API. */
export interface EtcdContext {
  readonly testbed: Testbed;
  /** Records each client write and its outcome, and checks them against the committed log. */
  readonly ledger: WriteLedger;
  /** The newest revision that any client has seen. A linearizable read must not return an older one. */
  maxSeenRevision: number;
  /**
   * Called when a write is first applied on any node, before any reply is sent. Not called for
   * writes that have a deadline. `frontEnd` is the etcd API server that received the write.
   */
  onExecuted: (frontEnd: FrontEnd) => void;
}

interface Reply {
  readonly header: etcd.ResponseHeader | null;
  /**
   * The result in the form that the reference model of the store uses. Null for a compaction or a
   * lease change.
   */
  readonly resultForModel: object | null;
}

/**
 * One call to a node's etcd API, whose result is checked against the committed log. Each method
 * returns the call's error, if any.
 */
export class CheckedCall {
  readonly #clientName: string;
  readonly #context: EtcdContext;
  readonly #frontEnd: FrontEnd;
  readonly #call: SimCall;

  constructor(clientName: string, context: EtcdContext, frontEnd: FrontEnd, call: SimCall) {
    this.#clientName = clientName;
    this.#context = context;
    this.#frontEnd = frontEnd;
    this.#call = call;
  }

  /**
   * Sends a write, and records its outcome in the ledger. Also checks the session that the API
   * server uses to deduplicate retries: each write in flight occupies one slot in that session, and
   * no slot may leak. Sends nothing if an identical earlier write may still take effect.
   */
  async write(change: EtcdChange): Promise<EtcdError | null> {
    const { ledger, testbed } = this.#context;
    const checkSessionSlotLeak = this.#frontEnd.beginWrite();
    const write = ledger.tryRegister(this.#clientName, change, (session) => {
      checkSessionSlotLeak(session);
      if (this.#call.deadlineMs === null) this.#context.onExecuted(this.#frontEnd);
    });
    if (write === null) return null;
    const { requestedCompaction, compactRevision } = this.#frontEnd.node.assembly.store;
    const reply = await this.#send(change);
    if (reply instanceof EtcdError) {
      const isInDoubt = reply.message === TIMEOUT_MESSAGE;
      if (!isInDoubt) testbed.coverage.add("etcdWritesRefused");
      ledger.recordFailure(write, isInDoubt ? "inDoubt" : "refused");
      return this.#traceError(change.kind, reply);
    }
    const revision = this.#checkHeader(change.kind, reply.header, 0);
    // `requestedCompaction` is the revision of the last compaction that a client asked for.
    // `compactRevision` can be higher, because the store also compacts automatically. If this
    // request's revision lies between the two, the store rejects the command, but the API still
    // reports success. The ledger tracks what the store did, so record a refusal.
    const requestedRevision = change.kind === "compact" ? change.revision : -1;
    // The node may have applied an automatic compaction while the request was on its way.
    const wasCompacted =
      requestedRevision <= compactRevision || ledger.wasAutoCompacted(write, requestedRevision);
    if (requestedRevision > requestedCompaction && wasCompacted) {
      ledger.recordFailure(write, "refused");
    } else ledger.recordAck(write, revision, reply.resultForModel);
    this.#frontEnd.lastAckedRevision = Math.max(this.#frontEnd.lastAckedRevision, revision);
    testbed.coverage.add("etcdWritesAcknowledged");
    const isLeader = this.#frontEnd.node.assembly.driver.live.role === "leader";
    if (!isLeader) testbed.coverage.add("etcdWritesForwarded");
    return null;
  }

  async read(selection: RangeSelection, serializable: boolean): Promise<EtcdError | null> {
    const minRevision = serializable
      ? this.#frontEnd.lastAckedRevision
      : this.#context.maxSeenRevision;
    const reply = await this.#call.unary("Range", { ...toRangeRequest(selection), serializable });
    if (!(reply instanceof EtcdError)) {
      this.#checkRange(selection, this.#checkHeader("range", reply.header, minRevision), reply);
      return null;
    }
    const { compactRevision } = this.#context.ledger.store.model;
    const requestedRevision = selection.revision === 0 ? minRevision : selection.revision;
    const isErrorUnjustified = reply.message.endsWith("future revision")
      ? requestedRevision <= minRevision
      : reply.message.endsWith("compacted") && requestedRevision >= compactRevision;
    requireInvariant(
      !isErrorUnjustified,
      "Fresh Reads",
      () =>
        `${this.#clientName} read at revision ${requestedRevision} and got "${reply.message}"; revisions ` +
        `${compactRevision} to ${minRevision} were readable`,
    );
    return this.#traceError("range", reply);
  }

  /** Runs and checks a read-only transaction, which normally does not pass through the log. */
  async readOnlyTxn(transaction: Transaction): Promise<EtcdError | null> {
    const minRevision = this.#context.maxSeenRevision;
    // A stuck member passes it to the leader like a write, so it may occupy a session slot.
    this.#frontEnd.beginWrite();
    const reply = await this.#call.unary("Txn", toTxnRequest(transaction));
    if (reply instanceof EtcdError) return this.#traceError("ranges", reply);
    this.#checkBranch(transaction, this.#checkHeader("ranges", reply.header, minRevision), reply);
    return null;
  }

  /**
   * Checks that responses arrive in request order, and that each reported renewal was committed
   * after its request was sent.
   */
  async keepAlive(ids: readonly LeaseId[]): Promise<null> {
    const { ledger, testbed } = this.#context;
    const renewalsBefore = new Map(ledger.renewalCounts);
    for (const [at, { id, ttl }] of (await this.#call.keepAlive(ids)).entries()) {
      const isRenewed = id !== null && ledger.renewalCounts.get(id) !== renewalsBefore.get(id);
      requireInvariant(
        id === ids[at] && (ttl === 0 || isRenewed),
        "Leases Last",
        () =>
          `${this.#clientName} renewed lease ${ids[at] ?? ""}, and got ${ttl} s for ${id ?? ""}`,
      );
      if (ttl > 0) testbed.coverage.add("etcdLeasesRenewed");
    }
    return null;
  }

  async timeToLive(id: LeaseId): Promise<EtcdError | null> {
    const minRevision = this.#context.maxSeenRevision;
    const reply = await this.#call.unary("LeaseTimeToLive", { id, keys: true });
    if (reply instanceof EtcdError) return this.#traceError("timeToLive", reply);
    this.#checkHeader("timeToLive", reply.header, minRevision);
    return null;
  }

  async #send(change: EtcdChange): Promise<Reply | EtcdError> {
    const call = this.#call;
    switch (change.kind) {
      case "txn":
        return await this.#transact(change.transaction);
      case "compact":
        return toReply(await call.unary("Compact", { revision: change.revision }), () => null);
      case "leaseGrant": {
        const request = { id: change.leaseId, ttl: change.ttlMs / 1000 };
        return toReply(await call.unary("LeaseGrant", request), () => null);
      }
      case "leaseRevoke":
        return toReply(await call.unary("LeaseRevoke", { id: change.leaseId }), () => null);
    }
  }

  /** A transaction that is just one put or delete is sent as a Put or DeleteRange call. */
  async #transact(transaction: Transaction): Promise<Reply | EtcdError> {
    const { compare, success, failure } = transaction;
    const step = compare.length + failure.length === 0 && success.length === 1 ? success[0] : null;
    const asTxnAnswer = (response: Partial<etcd.ResponseOp>): object => ({
      succeeded: true,
      responses: [toModelOperationResult(response)],
    });
    if (step?.kind === "put") {
      return toReply(await this.#call.unary("Put", step), (responsePut) =>
        asTxnAnswer({ responsePut }),
      );
    }
    if (step?.kind === "deleteRange") {
      const response = await this.#call.unary("DeleteRange", step);
      return toReply(response, (responseDeleteRange) => asTxnAnswer({ responseDeleteRange }));
    }
    return toReply(await this.#call.unary("Txn", toTxnRequest(transaction)), toModelTxnResult);
  }

  #checkBranch(transaction: Transaction, revision: number, reply: etcd.TxnResponse | null): void {
    const succeeded = this.#context.ledger.store.model.comparesHold(transaction, revision);
    const steps = succeeded ? transaction.success : transaction.failure;
    requireInvariant(
      reply?.succeeded === succeeded && reply.responses.length === steps.length,
      "Fresh Reads",
      () => `${this.#clientName}'s transaction took the wrong branch at revision ${revision}`,
    );
    for (const [at, step] of steps.entries()) {
      const { responseRange = null, responseTxn = null } = reply.responses[at] ?? {};
      const range = responseRange ?? { kvs: [], count: -1, more: false };
      if (step.kind === "range") this.#checkRange(step, revision, range);
      else if (step.kind === "txn") this.#checkBranch(step, revision, responseTxn);
    }
  }

  #checkRange(
    selection: RangeSelection,
    revision: number,
    { kvs, count, more }: Omit<etcd.RangeResponse, "header">,
  ): void {
    const { ledger, testbed } = this.#context;
    const readRevision = selection.revision === 0 ? revision : selection.revision;
    ledger.store.checkRangeReply(this.#clientName, selection, readRevision, { kvs, count, more });
    testbed.coverage.add("etcdReads");
  }

  #checkHeader(
    operationName: string,
    header: etcd.ResponseHeader | null,
    minRevision: number,
  ): number {
    const revision = header?.revision ?? 0;
    this.#context.testbed.trace.record(operationName, this.#clientName, revision);
    checkRevision(this.#context, this.#clientName, revision, minRevision);
    return revision;
  }

  #traceError(operationName: string, error: EtcdError): EtcdError {
    this.#context.testbed.trace.record(operationName, this.#clientName, error.message);
    return error;
  }
}

/**
 * Checks and records the revision of a reply. `minRevision` is the newest revision that had been
 * seen when the request was sent.
 */
export function checkRevision(
  context: EtcdContext,
  clientName: string,
  revision: number,
  minRevision: number,
): void {
  const committedRevision = context.ledger.store.model.revision;
  requireInvariant(
    minRevision <= revision && revision <= committedRevision,
    "Fresh Reads",
    () =>
      `${clientName} read at revision ${revision}, not between ${minRevision} and ${committedRevision}`,
  );
  context.maxSeenRevision = Math.max(context.maxSeenRevision, revision);
}

function toReply<Response extends Pick<Reply, "header">>(
  response: Response | EtcdError,
  toAnswer: (response: Response) => object | null,
): Reply | EtcdError {
  if (response instanceof EtcdError) return response;
  return { header: response.header, resultForModel: toAnswer(response) };
}
