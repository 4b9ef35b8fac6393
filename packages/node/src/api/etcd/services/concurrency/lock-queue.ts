import type {
  Compare,
  KeyRange,
  LeaseId,
  Operation,
  PutOperation,
  RangeSelection,
  TxnReply,
} from "@quorate/wire";
import { KEY_MAX_BYTES, withLegalBounds } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { leaseNumber } from "../../../../kv/primitives/lease-id.ts";
import type { Backend } from "../../backend.ts";
import { MEMBER_STUCK_ERROR } from "../../errors.ts";
import type { Call } from "../../rpc.ts";
import { NO_DEADLINE_OR_CANCEL, type CallDeadline } from "../../sending/retry-policy.ts";
import type { Sender } from "../../sending/sender.ts";
import { type RangeReads, type RangeResult, WHOLE_RANGE } from "../kv/range-reads.ts";
import { grant } from "../lease.ts";
import { KeyChanges } from "./key-changes.ts";

/**
 * A contender is a client that wants to hold a lock or win an election. If a contender supplies no
 * lease, it is granted one with this TTL. That lease is never renewed.
 */
const DEFAULT_TTL_S = 60;
/** As a range end, an empty array selects only the start key. */
const SINGLE_KEY_RANGE_END = new Uint8Array(0);
const SLASH = 0x2f;
/**
 * Observers share a value that comes from this member's store, but each holds its own copy of one
 * that comes from the Raft leader. The memory budget does not count those copies.
 */
const COPIED_VALUE_MAX_BYTES = 8 * 1024;

/** A contender's place in the lock's queue: the key that it wrote, and that key's revisions. */
export interface Ticket {
  readonly key: Uint8Array;
  readonly lease: LeaseId;
  readonly createRevision: number;
  readonly modRevision: number;
  /** Whether the current gRPC call created the key. False if the key already existed. */
  readonly isNew: boolean;
}

/**
 * The wait queue of a lock or an election, accessed on behalf of one gRPC call. Each contender
 * writes a key `NAME/LEASE_ID`, and the oldest key holds the lock.
 */
export class LockQueue {
  readonly range: KeyRange;
  readonly #prefix: Uint8Array;
  readonly #backend: Backend;
  readonly #reads: RangeReads;
  readonly #call: Call;
  /**
   * Sends requests as the caller. The caller's identity is looked up only once, because its auth
   * token may expire while it waits for the lock.
   */
  readonly #sender: Sender;

  constructor(backend: Backend, reads: RangeReads, name: Uint8Array, call: Call) {
    this.#backend = backend;
    this.#reads = reads;
    this.#call = call;
    this.#sender = backend.senderOf(call);
    this.#prefix = Buffer.concat([name, Uint8Array.of(SLASH)]);
    const rangeEnd = Buffer.concat([name, Uint8Array.of(SLASH + 1)]);
    this.range = withLegalBounds({ key: this.#prefix, rangeEnd });
  }

  /**
   * Joins the queue and waits to reach its head. `revision` is a revision at which the ticket was
   * at the head.
   */
  async acquire(lease: LeaseId | null, value: Uint8Array): Promise<Ticket & { revision: number }> {
    const call = this.#call;
    const leaseId =
      lease ?? (await grant(this.#backend, { id: null, ttl: DEFAULT_TTL_S }, call)).leaseId;
    const ticket = await this.#join(leaseId, value);
    // On failure, do not delete a key that existed before this call: it may be a lock that the
    // client holds.
    let shouldDeleteKeyOnFailure = ticket.isNew;
    try {
      // The callback runs if an older key is ahead of ours. Our key then does not hold the lock, so
      // it is safe to delete on failure even if it existed before. But if the gRPC call has already
      // ended, a key that existed before is kept: the client may have retried the call, and the
      // retry uses the same key.
      const revision = await this.#awaitTurn(
        ticket,
        () => void (shouldDeleteKeyOnFailure ||= !call.isEnded),
      );
      if (call.isEnded) throw canceled();
      return { ...ticket, revision };
    } catch (error) {
      if (shouldDeleteKeyOnFailure) await this.#withdraw(ticket);
      throw error;
    }
  }

  /** The oldest key, if there is one. */
  readOldest(): Promise<RangeResult> {
    return this.#read({ sortOrder: "ascend", limit: 1 });
  }

  watchChanges(
    ranges: readonly KeyRange[],
    afterRevision: number,
    onlyDeletes: boolean,
  ): KeyChanges {
    const { parts } = this.#backend;
    const [sender, call] = [this.#sender, this.#call];
    return new KeyChanges({ parts, sender, call, ranges, afterRevision, onlyDeletes });
  }

  /** Runs `operation` if the key's create or mod revision, as chosen by `target`, equals `operand`. */
  runIfRevisionMatches(
    { key, target, operand }: { key: Uint8Array; target: "create" | "mod"; operand: number },
    operation: Operation,
    call: CallDeadline = this.#call,
  ): Promise<TxnReply> {
    const range = withLegalBounds({ key, rangeEnd: SINGLE_KEY_RANGE_END });
    const compare = { ...range, result: "equal", target, operand } as const;
    return this.#transact([compare], operation, call);
  }

  /**
   * Joins the queue by writing the contender's key. Unlike etcd, this method rewrites a key that
   * already exists. The key keeps its place in the queue, but gets a new modRevision.
   *
   * The reason: an earlier call with the same lease, perhaps at another node, may have failed and
   * still be trying to delete the key (`#withdraw`). That delete is conditional on the old
   * modRevision, so after the rewrite it has no effect.
   */
  async #join(lease: LeaseId, value: Uint8Array): Promise<Ticket> {
    const key = Buffer.concat([this.#prefix, Buffer.from(leaseNumber(lease).toString(16))]);
    if (key.length > KEY_MAX_BYTES) {
      const message = `quorate: the name, a slash and the lease's id make a key of ${key.length} bytes, but a key has at most ${KEY_MAX_BYTES}: shorten the name`;
      throw new EtcdError(Code.invalidArgument, message);
    }
    const put = { ...putOperation(key, value, lease), prevKv: true };
    const call = this.#call;
    const createRevisionCompare = {
      key,
      rangeEnd: SINGLE_KEY_RANGE_END,
      target: "create",
      operand: 0,
    } as const;
    // The transaction that creates the key is retried until its outcome is known, even after the
    // gRPC call ends. Otherwise we could not tell whether there is a key to delete. A retry may be
    // applied late, but it writes only if the key does not exist. So it cannot overwrite a value
    // that the client has since set with Proclaim (etcd's RPC that updates an election leader's
    // value).
    const untilOutcomeKnown: CallDeadline = {
      ...NO_DEADLINE_OR_CANCEL,
      needsOutcome: true,
      onEnd: (listener) => call.onEnd(listener),
      get isEnded() {
        return call.isEnded;
      },
    };
    while (!call.isEnded) {
      const createReply = await this.#transact(
        [{ ...createRevisionCompare, result: "equal" }],
        put,
        untilOutcomeKnown,
      );
      const { revision, answer } = createReply.answer.succeeded
        ? createReply
        : await this.#transact([{ ...createRevisionCompare, result: "greater" }], put, call);
      const [response] = answer.responses;
      // The key was deleted between the two transactions, so start again.
      if (response?.kind !== "put") continue;
      const createRevision = response.prevKv?.createRevision ?? revision;
      return { key, lease, createRevision, modRevision: revision, isNew: response.prevKv === null };
    }
    throw canceled();
  }

  /**
   * Waits until the ticket's key is the oldest. Watches only that key and the key just ahead of it,
   * so releasing the lock wakes only one waiter.
   */
  async #awaitTurn(ticket: Ticket, onWait: () => void): Promise<number> {
    const { key, createRevision } = ticket;
    for (let hasWaited = false; ; hasWaited = true) {
      const { revision, kvs } = await this.#read({
        sortOrder: "descend",
        limit: 2,
        keysOnly: true,
        maxCreateRevision: createRevision,
      });
      if (kvs[0]?.createRevision !== createRevision) throw sessionExpired();
      const predecessor = kvs.find((record) => record.createRevision < createRevision);
      if (predecessor === undefined) {
        if (hasWaited) await this.#checkLease(ticket);
        return revision;
      }
      onWait();
      this.#call.noteWaitingForLock();
      const ranges = [predecessor.key, key].map((watchedKey) => ({
        key: watchedKey,
        rangeEnd: SINGLE_KEY_RANGE_END,
      }));
      const deletes = this.watchChanges(ranges, revision, true);
      await deletes.next().finally(() => deletes.close());
    }
  }

  /**
   * Fails if the ticket's lease has expired. The key's existence does not rule that out: an expired
   * lease keeps its keys until the leader revokes it.
   */
  async #checkLease({ lease }: Ticket): Promise<void> {
    const request = { type: "LeaseTimeToLive", requestId: 1, leaseId: lease, keys: false } as const;
    const { ttlMs } = await this.#sender.send(request, this.#call);
    if (ttlMs === null || ttlMs === 0) throw sessionExpired();
  }

  /**
   * Leaves the queue by deleting the ticket's key. If that fails, the key remains until its lease
   * ends.
   */
  async #withdraw({ key, modRevision }: Ticket): Promise<void> {
    try {
      const condition = { key, target: "mod", operand: modRevision } as const;
      await this.runIfRevisionMatches(condition, deleteOperation(key), NO_DEADLINE_OR_CANCEL);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
  }

  #transact(compare: Compare[], operation: Operation, call: CallDeadline): Promise<TxnReply> {
    const transaction = { compare, success: [operation], failure: [] };
    return this.#sender.send({ type: "Txn", requestId: 1, session: null, transaction }, call);
  }

  async #read(
    selection: Pick<RangeSelection, "sortOrder" | "limit"> & Partial<RangeSelection>,
  ): Promise<RangeResult> {
    const context = { sender: this.#sender, call: this.#call, isSerializable: false };
    const range = { ...SORTED_BY_CREATE_REVISION, ...this.range, ...selection };
    try {
      return await this.#reads.read(range, context);
    } catch (error) {
      if (error !== MEMBER_STUCK_ERROR) throw error;
      // etcd's clients do not retry these calls, and a waiter that missed its turn would block the
      // whole queue. So read with a transaction, which the Raft leader serves.
      const { revision, answer } = await this.#transact(
        [],
        { kind: "range", ...range },
        this.#call,
      );
      const kvs = answer.responses.flatMap((one) => (one.kind === "range" ? one.kvs : []));
      if (kvs.some(({ value }) => value.length > COPIED_VALUE_MAX_BYTES)) throw error;
      return { revision, kvs };
    }
  }
}

const SORTED_BY_CREATE_REVISION = { ...WHOLE_RANGE, sortTarget: "create" } as const;

export function putOperation(
  key: Uint8Array,
  value: Uint8Array,
  lease: LeaseId | null,
): PutOperation {
  return { kind: "put", key, value, lease, ignoreValue: false, ignoreLease: false, prevKv: false };
}

export function deleteOperation(key: Uint8Array): Operation {
  return {
    kind: "deleteRange",
    ...withLegalBounds({ key, rangeEnd: SINGLE_KEY_RANGE_END }),
    prevKv: false,
  };
}

function canceled(): EtcdError {
  return new EtcdError(Code.canceled, "context canceled");
}

function sessionExpired(): EtcdError {
  return new EtcdError(Code.unknown, "mutex: session is expired");
}
