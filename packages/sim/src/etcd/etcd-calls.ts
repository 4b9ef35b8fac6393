import type { LeaseId, RangeSelection, Transaction } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { EtcdError } from "@quorate/wire/etcd";
import type { StoreChange } from "@quorate/node/internal/kv/commands/kv-command";
import type { Stage } from "../machine/stage.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { answerOf, rangeRequestOf, stepAnswerOf, txnRequestOf } from "./etcd-messages.ts";
import type { FrontEnd } from "./front-end.ts";
import type { SimCall } from "./sim-call.ts";
import type { WriteLedger } from "./write-ledger.ts";

/** The only error after which etcd's clients assume that a write may have taken effect. */
const TIMED_OUT = "etcdserver: request timed out";

/** What the clients of both APIs share. */
export interface EtcdWorld {
  readonly stage: Stage;
  readonly ledger: WriteLedger;
  /** The newest revision that any client has seen. A linearizable read must not precede it. */
  seenRevision: number;
  /** The first node has executed a write of `frontEnd` that has no deadline, and has not replied yet. */
  onExecuted: (frontEnd: FrontEnd) => void;
}

interface Reply {
  readonly header: etcd.ResponseHeader | null;
  readonly answer: object | null;
}

/** One call to a front end, whose result is checked against the log. Each method returns its error, if any. */
export class CheckedCall {
  readonly #client: string;
  readonly #world: EtcdWorld;
  readonly #frontEnd: FrontEnd;
  readonly #call: SimCall;

  constructor(client: string, world: EtcdWorld, frontEnd: FrontEnd, call: SimCall) {
    this.#client = client;
    this.#world = world;
    this.#frontEnd = frontEnd;
    this.#call = call;
  }

  async write(change: StoreChange): Promise<EtcdError | null> {
    const { ledger, stage } = this.#world;
    const checkSlots = this.#frontEnd.expectWrite();
    const write = ledger.begin(this.#client, change, (session) => {
      checkSlots(session);
      if (this.#call.deadlineMs === null) this.#world.onExecuted(this.#frontEnd);
    });
    if (write === null) return null;
    const { requestedCompaction, compactRevision } = this.#frontEnd.node.assembly.store;
    const reply = await this.#send(change);
    if (reply instanceof EtcdError) {
      const isInDoubt = reply.message === TIMED_OUT;
      if (!isInDoubt) stage.coverage.add("etcdWritesRefused");
      ledger.failed(write, isInDoubt ? "inDoubt" : "refused");
      return this.#failed(change.kind, reply);
    }
    const revision = this.#saw(change.kind, reply.header, 0);
    // A compaction that an automatic one has overtaken succeeds, although the store refuses it.
    const wanted = change.kind === "compact" ? change.revision : -1;
    if (wanted > requestedCompaction && wanted <= compactRevision) ledger.failed(write, "refused");
    else ledger.acknowledged(write, revision, reply.answer);
    this.#frontEnd.writtenRevision = Math.max(this.#frontEnd.writtenRevision, revision);
    stage.coverage.add("etcdWritesAcknowledged");
    const isLeader = this.#frontEnd.node.assembly.driver.live.role === "leader";
    if (!isLeader) stage.coverage.add("etcdWritesForwarded");
    return null;
  }

  async read(selection: RangeSelection, serializable: boolean): Promise<EtcdError | null> {
    const floor = serializable ? this.#frontEnd.writtenRevision : this.#world.seenRevision;
    const reply = await this.#call.unary("Range", { ...rangeRequestOf(selection), serializable });
    if (!(reply instanceof EtcdError)) {
      this.#checkRange(selection, this.#saw("range", reply.header, floor), reply);
      return null;
    }
    const { compactRevision } = this.#world.ledger.store.model;
    const wanted = selection.revision === 0 ? floor : selection.revision;
    const isWrong = reply.message.endsWith("future revision")
      ? wanted <= floor
      : reply.message.endsWith("compacted") && wanted >= compactRevision;
    requireInvariant(
      !isWrong,
      "Fresh Reads",
      () =>
        `${this.#client} read at revision ${wanted} and got "${reply.message}"; revisions ` +
        `${compactRevision} to ${floor} were readable`,
    );
    return this.#failed("range", reply);
  }

  /** A transaction that cannot write does not pass through the log. */
  async readAll(transaction: Transaction): Promise<EtcdError | null> {
    const floor = this.#world.seenRevision;
    const reply = await this.#call.unary("Txn", txnRequestOf(transaction));
    if (reply instanceof EtcdError) return this.#failed("ranges", reply);
    this.#checkBranch(transaction, this.#saw("ranges", reply.header, floor), reply);
    return null;
  }

  /** Responses come in order, and each renewal has passed through the log since it was sent. */
  async keepAlive(ids: readonly LeaseId[]): Promise<null> {
    const { ledger, stage } = this.#world;
    const before = new Map(ledger.renewals);
    for (const [at, { id, ttl }] of (await this.#call.keepAlive(ids)).entries()) {
      const isRenewed = id !== null && ledger.renewals.get(id) !== before.get(id);
      requireInvariant(
        id === ids[at] && (ttl === 0 || isRenewed),
        "Leases Last",
        () => `${this.#client} renewed lease ${ids[at] ?? ""}, and got ${ttl} s for ${id ?? ""}`,
      );
      if (ttl > 0) stage.coverage.add("etcdLeasesRenewed");
    }
    return null;
  }

  async timeToLive(id: LeaseId): Promise<EtcdError | null> {
    const floor = this.#world.seenRevision;
    const reply = await this.#call.unary("LeaseTimeToLive", { id, keys: true });
    if (reply instanceof EtcdError) return this.#failed("timeToLive", reply);
    this.#saw("timeToLive", reply.header, floor);
    return null;
  }

  async #send(change: StoreChange): Promise<Reply | EtcdError> {
    const call = this.#call;
    switch (change.kind) {
      case "txn":
        return await this.#transact(change.transaction);
      case "compact":
        return replyOf(await call.unary("Compact", { revision: change.revision }), () => null);
      case "leaseGrant": {
        const request = { id: change.leaseId, ttl: change.ttlMs / 1000 };
        return replyOf(await call.unary("LeaseGrant", request), () => null);
      }
      case "leaseRevoke":
        return replyOf(await call.unary("LeaseRevoke", { id: change.leaseId }), () => null);
    }
  }

  /** A lone put or delete is sent with its own method. */
  async #transact(transaction: Transaction): Promise<Reply | EtcdError> {
    const { compare, success, failure } = transaction;
    const step = compare.length + failure.length === 0 && success.length === 1 ? success[0] : null;
    const alone = (response: Partial<etcd.ResponseOp>): object => ({
      succeeded: true,
      responses: [stepAnswerOf(response)],
    });
    if (step?.kind === "put") {
      return replyOf(await this.#call.unary("Put", step), (responsePut) => alone({ responsePut }));
    }
    if (step?.kind === "deleteRange") {
      const response = await this.#call.unary("DeleteRange", step);
      return replyOf(response, (responseDeleteRange) => alone({ responseDeleteRange }));
    }
    return replyOf(await this.#call.unary("Txn", txnRequestOf(transaction)), answerOf);
  }

  #checkBranch(transaction: Transaction, revision: number, reply: etcd.TxnResponse | null): void {
    const succeeded = this.#world.ledger.store.model.succeeds(transaction, revision);
    const steps = succeeded ? transaction.success : transaction.failure;
    requireInvariant(
      reply?.succeeded === succeeded && reply.responses.length === steps.length,
      "Fresh Reads",
      () => `${this.#client}'s transaction took the wrong branch at revision ${revision}`,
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
    const { ledger, stage } = this.#world;
    const at = selection.revision === 0 ? revision : selection.revision;
    ledger.store.rangeAnswered(this.#client, selection, at, { kvs, count, more });
    stage.coverage.add("etcdReads");
  }

  #saw(what: string, header: etcd.ResponseHeader | null, floor: number): number {
    const revision = header?.revision ?? 0;
    this.#world.stage.trace.record(what, this.#client, revision);
    sawRevision(this.#world, this.#client, revision, floor);
    return revision;
  }

  #failed(what: string, error: EtcdError): EtcdError {
    this.#world.stage.trace.record(what, this.#client, error.message);
    return error;
  }
}

/** A reply has `revision`, and its request was sent after `floor` had been seen. */
export function sawRevision(
  world: EtcdWorld,
  client: string,
  revision: number,
  floor: number,
): void {
  const committed = world.ledger.store.model.revision;
  requireInvariant(
    floor <= revision && revision <= committed,
    "Fresh Reads",
    () => `${client} read at revision ${revision}, not between ${floor} and ${committed}`,
  );
  world.seenRevision = Math.max(world.seenRevision, revision);
}

function replyOf<Response extends Pick<Reply, "header">>(
  response: Response | EtcdError,
  answerIn: (response: Response) => object | null,
): Reply | EtcdError {
  if (response instanceof EtcdError) return response;
  return { header: response.header, answer: answerIn(response) };
}
