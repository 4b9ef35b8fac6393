import type {
  KeyRange,
  KeyRecord,
  RangeRequest,
  RangeSelection,
  Transaction,
  TxnRequest,
} from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { endOf, isOneKey } from "../../../../kv/mvcc/key-range.ts";
import type { Backend } from "../../backend.ts";
import { RefusedError } from "../../errors.ts";
import type { Call } from "../../rpc.ts";
import type { Sender } from "../../sending/sender.ts";
import { findReadRange } from "./branches.ts";
import { type Deletion, canSendInOnePiece, RangeReply, type ReplyKind } from "./range-reply.ts";
import type { ReadResponse } from "./reply-parts.ts";
import { StepQueue } from "./step-queue.ts";

/** As a range end, an empty array selects only the start key. */
const SINGLE_KEY_RANGE_END = new Uint8Array(0);

/** The default range options, which select every record of the range in key order. */
export const WHOLE_RANGE: Omit<RangeSelection, keyof KeyRange> = {
  revision: 0,
  limit: 0,
  sortOrder: "none",
  sortTarget: "key",
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

export interface RangeResult {
  /** The store's revision when the read began. */
  readonly revision: number;
  readonly kvs: readonly KeyRecord[];
}

export interface ReadContext {
  readonly sender: Sender;
  readonly call: Call;
  readonly isSerializable: boolean;
}

/**
 * Serves range requests and read-only transactions. Most reads first send a read barrier: a cheap
 * request that completes once this node's state is recent enough. The records are then read from
 * the local store. The methods throw `EtcdError`.
 */
export class RangeReads {
  /** Runs the work of long reads in steps, so that they do not block the event loop. */
  readonly stepQueue: StepQueue;
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.stepQueue = new StepQueue(backend.parts.clock);
  }

  /**
   * Reads a range. A small reply is returned. A large reply is written directly to the client,
   * which completes the gRPC call.
   */
  async range(
    selection: RangeSelection,
    context: ReadContext,
  ): Promise<etcd.Init<etcd.RangeResponse>> {
    if (!isOneKey(selection)) return await this.#readAfterBarrier("range", selection, context);
    const response = await this.#tryReadSingleKey(selection, context);
    if (response !== null) return response;
    return (
      (await this.#replyFromLocalStore("range", this.#buildRequest(selection, true), context)) ?? {}
    );
  }

  /** Like {@link range}, but it sends a large reply as the messages of `RangeStream`. */
  stream(selection: RangeSelection, context: ReadContext): Promise<etcd.Init<etcd.RangeResponse>> {
    return this.#readAfterBarrier("stream", selection, context);
  }

  /**
   * Serves a transaction as a read, without a log entry, and replies like {@link range}. Its
   * compares and ranges all see the same state of the store. Returns null if the transaction must
   * go through the log after all, because it takes a branch that writes, or reads nothing.
   */
  async readOnlyTxn(
    transaction: Transaction,
    context: ReadContext,
  ): Promise<etcd.Init<etcd.TxnResponse> | null> {
    const range = findReadRange(transaction);
    if (range === null) return null;
    const request = { type: "Txn", requestId: 1, session: null, transaction } as const;
    const selection = { ...WHOLE_RANGE, key: range.key, rangeEnd: range.rangeEnd };
    await context.sender.authorize(request);
    await context.sender.send(
      toBarrierRequest(this.#buildRequest(selection, context.isSerializable)),
      context.call,
    );
    return await this.#replyFromLocalStore("txn", request, context);
  }

  /**
   * Builds the reply to a DeleteRange request that has already been applied. The deleted records
   * are read from the revision before the delete. As in {@link range}, a large reply is sent
   * directly.
   */
  async readDeletedRecords(
    { key, rangeEnd }: KeyRange,
    deletion: Deletion,
    context: ReadContext,
  ): Promise<etcd.Init<etcd.DeleteRangeResponse>> {
    const request = this.#buildRequest({ ...WHOLE_RANGE, key, rangeEnd }, context.isSerializable);
    await context.sender.send(toBarrierRequest(request), context.call);
    const readBeforeDelete = { ...request, revision: deletion.revision - 1 };
    return (await this.#replyFromLocalStore("range", readBeforeDelete, context, deletion)) ?? {};
  }

  /**
   * Reads records for the node's own use, without replying to the client. They are all returned at
   * once, so `selection` must have a small limit.
   */
  async read(selection: RangeSelection, context: ReadContext): Promise<RangeResult> {
    const { header, kvs } = await this.#readAfterBarrier("records", selection, context);
    return { revision: header?.revision ?? 0, kvs: kvs as readonly KeyRecord[] };
  }

  /**
   * Reads a single key. Returns null if the value is too large for a single reply buffer, or if the
   * memory for that buffer is unavailable. The caller then reads the key again, with a method that
   * can send the reply in chunks.
   */
  async #tryReadSingleKey(
    selection: RangeSelection,
    { sender, call, isSerializable }: ReadContext,
  ): Promise<etcd.Init<etcd.RangeResponse> | null> {
    const request = this.#buildRequest(selection, isSerializable);
    const { revision, kvs, count } = await sender.send(request, call);
    if (!canSendInOnePiece(call, kvs[0]?.value.length ?? 0)) return null;
    return { header: this.#backend.header(revision), kvs, more: false, count };
  }

  async #readAfterBarrier(
    kind: ReplyKind,
    selection: RangeSelection,
    context: ReadContext,
  ): Promise<ReadResponse> {
    const { sender, call, isSerializable } = context;
    const request = this.#buildRequest(selection, isSerializable);
    await sender.authorize(request);
    await sender.send(toBarrierRequest(request), call);
    return (await this.#replyFromLocalStore(kind, request, context)) ?? {};
  }

  /**
   * Reads from the local store and replies. The caller must first wait for a read barrier (see
   * {@link toBarrierRequest}), which ensures that this node's state is recent enough.
   */
  #replyFromLocalStore(
    kind: ReplyKind,
    request: RangeRequest | TxnRequest,
    { sender, call }: ReadContext,
    deletion?: Deletion,
  ): Promise<ReadResponse | null> {
    const backend = this.#backend;
    const { service } = backend.parts;
    const { caller } = sender.context;
    const authorize = (): void => {
      const refusal = service.access.policy.authorize(request, caller);
      if (refusal === null) return;
      const denial = service.access.deny(request.type, caller, refusal);
      throw new RefusedError(service.refuse(request.requestId, denial), caller);
    };
    const read = request.type === "Txn" ? request.transaction : request;
    const { stepQueue } = this;
    return new RangeReply({
      backend,
      steps: stepQueue,
      call,
      authorize,
      kind,
      read,
      deletion,
    }).run();
  }

  #buildRequest(selection: RangeSelection, isSerializable: boolean): RangeRequest {
    return {
      type: "Range",
      requestId: 1,
      consistency: isSerializable ? "stale" : "linearizable",
      maxStalenessMs: null,
      minRevision: this.#backend.revision,
      ...selection,
    };
  }
}

/**
 * Turns `request` into a read barrier: a cheap request that completes once this node's state is
 * recent enough for the real read. The barrier is a `countOnly` read of just the start key. It is
 * still validated like any other request.
 */
function toBarrierRequest(request: RangeRequest): RangeRequest {
  const end = endOf(request);
  const isEmpty = end !== null && Buffer.compare(request.key, end) >= 0;
  return {
    ...request,
    countOnly: true,
    rangeEnd: isEmpty ? request.rangeEnd : SINGLE_KEY_RANGE_END,
  };
}
