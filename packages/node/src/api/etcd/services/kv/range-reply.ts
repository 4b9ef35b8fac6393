import type { KeyRecord, RangeSelection, Transaction } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Steps } from "../../../../ports/work.ts";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";
import { RefusedError, timedOutError } from "../../errors.ts";
import { UNRESERVED_MAX_BYTES, ReplyMemory } from "../../reply-memory.ts";
import type { Call } from "../../rpc.ts";
import { chooseBranch } from "./branches.ts";
import { openView, viewLostError } from "./held-view.ts";
import { DELETE_REPLY_FORMATS, RANGE_REPLY_FORMATS, type ReplyFormat } from "./reply-formats.ts";
import { messageParts, type ReadResponse, buildResponse, streamParts } from "./reply-parts.ts";
import { fillSlices, type ReplyPart, SLICE_MAX_BYTES, SLICE_MIN_BYTES } from "./reply-slices.ts";
import type { StepQueue } from "./step-queue.ts";

/** A reply up to this size is built as objects, and encoded by the transport. */
const SMALL_REPLY_MAX_BYTES = 64 * 1024;
/** The memory that a record takes as an object, besides its key and value. */
const RECORD_OVERHEAD_BYTES = 256;
/**
 * The node limits how many bytes are read from the store in one event loop iteration. Each scanned
 * key counts as this many bytes toward that limit, because scanning a key takes about as long as
 * sending this many bytes.
 */
const BYTES_PER_SCANNED_KEY = 64;
/**
 * How many times a read may restart because a compaction removed versions that its scan still
 * needed. After a restart, the store keeps compacted versions for longer, so that the scan can
 * finish.
 */
const RESTARTS_MAX = 3;

const STATE_REPLACED_ERROR = new EtcdError(
  Code.unavailable,
  "quorate: the node fell behind, and replaced its state during the reply: retry",
);

/**
 * The form of the reply:
 * - `range`: one message with the records of a range.
 * - `stream`: the records of a range, in a stream of messages.
 * - `txn`: one message with the results of a transaction.
 * - `records`: objects for the node's own use, which are never sent to a client.
 */
export type ReplyKind = "range" | "stream" | "txn" | "records";

/**
 * A delete that has been applied at `revision`. To list the deleted records in the reply, the node
 * reads the deleted key range as of the previous revision.
 */
export interface Deletion {
  readonly revision: number;
  /**
   * A consistent view of the store, opened before the delete. It keeps the deleted records readable
   * for the reply. Until the view is closed, those records count against the store's quota. They do
   * not count against the memory limit for replies, which they could far exceed.
   */
  readonly viewBeforeDelete: RangeView;
}

export interface ReplyOptions {
  readonly backend: Backend;
  /**
   * Long reads run in small steps. This queue limits how many steps run in each event loop
   * iteration.
   */
  readonly steps: StepQueue;
  readonly call: Call;
  readonly kind: ReplyKind;
  readonly read: RangeSelection | Transaction;
  /** Set if this is the reply to a `DeleteRange`. */
  readonly deletion?: Deletion | undefined;
  /** @throws EtcdError if the caller does not currently have permission to read the ranges. */
  readonly authorize: () => void;
}

/**
 * The next action: return the reply in one piece (`whole`), send it one buffer at a time
 * (`slices`), fail (`refused`), or wait for memory and start again (`wait`).
 */
type Plan =
  | { readonly kind: "whole"; readonly response: ReadResponse | null }
  | { readonly kind: "slices"; readonly parts: Iterable<ReplyPart>; readonly sliceBytes: number }
  | { readonly kind: "refused"; readonly error: EtcdError }
  | { readonly kind: "wait"; readonly bytes: number };

/** Whether a reply of `bytes` can be sent in one piece now. */
export function canSendInOnePiece(call: Call, bytes: number): boolean {
  return (
    bytes <= UNRESERVED_MAX_BYTES ||
    (bytes <= SMALL_REPLY_MAX_BYTES && call.account.hasRoom("replies", 2 * bytes))
  );
}

/**
 * Builds and sends the reply to one or more range reads, without holding a large reply in memory
 * all at once.
 *
 * It opens a read view, which is a consistent view of the store. It lists the matching record
 * versions, and pins them so that compaction cannot free them. It then encodes and sends the reply
 * one buffer (one slice) at a time, as fast as the client reads. So it needs memory for only one
 * slice, plus four bytes per record for the list. If that memory is unavailable, it closes the
 * view, waits, and starts again.
 */
export class RangeReply {
  readonly #options: ReplyOptions;
  readonly #memory: ReplyMemory;
  readonly #format: ReplyFormat;
  #restarts = 0;
  /** The size of the compacted versions that the store still keeps for this reply. */
  #retainedBytes = 0;
  /** The size of the buffer that the transport has yet to send, or 0. */
  #unsentBytes = 0;
  #isFinished = false;
  #endWaitForSend: () => void = () => undefined;

  constructor(options: ReplyOptions) {
    this.#options = options;
    this.#memory = new ReplyMemory(options.call);
    const formats = options.deletion === undefined ? RANGE_REPLY_FORMATS : DELETE_REPLY_FORMATS;
    this.#format = formats[options.call.encoding];
  }

  /**
   * Runs the read. If the reply is small, it is returned. If it is large, it is sent directly to
   * the client, which ends the call. Returns null if a transaction takes a branch that writes.
   * @throws EtcdError
   */
  async run(): Promise<ReadResponse | null> {
    const { steps } = this.#options;
    try {
      while (this.#restarts <= RESTARTS_MAX) {
        const plan = await this.#attempt();
        if (plan === null) this.#restarts += 1;
        else if (plan.kind === "wait") {
          await this.#memory.awaitReservation(plan.bytes, () => steps.stepsTaken);
        } else return plan.kind === "whole" ? plan.response : {};
      }
      throw viewLostError();
    } finally {
      this.#isFinished = true;
      if (this.#unsentBytes === 0) this.#memory.release();
      else this.#memory.resize(this.#unsentBytes);
    }
  }

  /** Returns null if the store invalidated the read view before anything was sent. */
  async #attempt(): Promise<Plan | null> {
    const { call, steps } = this.#options;
    const { view, planning, firstStep } = await this.#openViewAndStartPlan();
    try {
      let step = firstStep;
      while (step.done !== true) {
        await steps.awaitTurn(call.connection);
        if (call.isEnded) throw timedOutError();
        if (view.loss !== null) return null;
        // A client that holds reply memory without making progress counts as stalled. Here the
        // delay comes from the node's own scan, so report progress on the client's behalf.
        call.account.noteProgress();
        step = planning.next();
      }
      if (step.value.kind === "refused") throw step.value.error;
      if (step.value.kind === "slices") await this.#sendSlices(view, step.value);
      return step.value;
    } finally {
      for (const closing = view.close(); closing.next().done !== true;) {
        await steps.awaitTurn(call.connection);
      }
    }
  }

  /**
   * Opens a read view and runs the `#plan` generator up to its first yield. For a small range, that
   * already completes the plan.
   */
  #openViewAndStartPlan(): Promise<{
    view: RangeView;
    planning: Steps<Plan>;
    firstStep: IteratorResult<void, Plan>;
  }> {
    const { connection } = this.#options.call;
    return new Promise((resolve, reject) => {
      connection.whenWritable(() => {
        try {
          const view = this.#authorizeAndOpenView();
          const planning = this.#plan(view);
          resolve({ view, planning, firstStep: planning.next() });
          connection.noteStoreBytesRead(BYTES_PER_SCANNED_KEY * view.effort.total);
        } catch (error) {
          reject(error as Error);
        }
      });
    });
  }

  #authorizeAndOpenView(): RangeView {
    const { backend, call, authorize, deletion } = this.#options;
    if (call.isEnded) throw timedOutError();
    authorize();
    const view = openView(backend, {
      onRetained: (bytes) => {
        call.account.charge("replies", bytes - this.#retainedBytes);
        this.#retainedBytes = bytes;
      },
      onLost: () => this.#endWaitForSend(),
    });
    if (this.#restarts > 0 || deletion !== undefined) {
      view.holdWithin(backend.parts.payloadMaxBytes());
    }
    return view;
  }

  /**
   * Selects the records and decides how to reply. Must not throw: its first step runs outside the
   * `try` whose `finally` closes the view.
   */
  *#plan(view: RangeView): Steps<Plan> {
    const { backend, call, kind, read, deletion } = this.#options;
    const selections = "compare" in read ? [] : [read];
    const branch = "compare" in read ? yield* chooseBranch(view, read, selections) : null;
    if (kind === "txn" && branch === null) return { kind: "whole", response: null };
    const refusal = view.add(selections, deletion?.viewBeforeDelete);
    if (refusal !== null) {
      return { kind: "refused", error: new RefusedError(backend.parts.service.refuse(1, refusal)) };
    }
    const { ranges, records } = view;
    const versionListBytes = yield* view.count();
    const maxBytes = versionListBytes + (kind === "records" ? 0 : SLICE_MAX_BYTES);
    if (versionListBytes > UNRESERVED_MAX_BYTES && !this.#memory.tryReserve(maxBytes)) {
      return { kind: "wait", bytes: maxBytes };
    }
    yield* view.select();
    const header = backend.header((deletion ?? view).revision);
    const outline = { header, branch, ranges, isDelete: deletion !== undefined };
    const estimatedBytes = estimateReplyBytes(view);
    if (kind === "records" || canSendInOnePiece(call, estimatedBytes)) {
      call.connection.noteStoreBytesRead(Math.min(estimatedBytes, SMALL_REPLY_MAX_BYTES));
      return {
        kind: "whole",
        response: buildResponse(outline, (rangeIndex) => readRecords(view, rangeIndex)),
      };
    }
    const sizes = yield* view.pin(this.#format.sizeOf(records));
    const totalBytes = sizes.reduce(
      (sum, bytes) => sum + bytes + RECORD_OVERHEAD_BYTES,
      SLICE_MIN_BYTES,
    );
    const sliceBytes = Math.min(totalBytes, SLICE_MAX_BYTES);
    if (!this.#memory.tryReserve(versionListBytes + sliceBytes)) {
      return { kind: "wait", bytes: versionListBytes + sliceBytes };
    }
    this.#memory.resize(
      ranges.reduce((sum, range) => sum + range.versions.buffer.byteLength, sliceBytes),
    );
    const parts =
      kind === "stream"
        ? streamParts(view, outline)
        : messageParts(view, outline, sizes, call.encoding);
    return { kind: "slices", parts, sliceBytes };
  }

  async #sendSlices(
    view: RangeView,
    { parts, sliceBytes }: Plan & { kind: "slices" },
  ): Promise<void> {
    const { call, steps, authorize } = this.#options;
    const slice = Buffer.allocUnsafeSlow(sliceBytes);
    const slices = fillSlices(view, this.#format, parts, slice);
    const stopListening = call.onEnd(() => this.#endWaitForSend());
    try {
      for (let isLast = false; !isLast; view.noteProgress()) {
        await steps.awaitTurn(call.connection);
        if (call.isEnded) throw timedOutError();
        if (view.loss !== null) throw STATE_REPLACED_ERROR;
        authorize();
        const { value: length, done } = slices.next();
        isLast = done === true;
        const sent = this.#writeSlice(slice, length, isLast);
        if (!isLast) await sent;
      }
    } finally {
      stopListening();
    }
  }

  /** Resolves once the slice is sent, the call has ended, or the view is invalidated. */
  #writeSlice(slice: Buffer, length: number, isLast: boolean): Promise<void> {
    const { call } = this.#options;
    this.#unsentBytes = slice.length;
    return new Promise((resolve) => {
      this.#endWaitForSend = resolve;
      call.sendReplyPart(slice.subarray(0, length), isLast, () => {
        this.#unsentBytes = 0;
        call.account.noteProgress();
        if (this.#isFinished) this.#memory.release();
        resolve();
      });
    });
  }
}

/**
 * Estimates the memory that the reply would take as objects. Returns early once the estimate
 * exceeds {@link SMALL_REPLY_MAX_BYTES}.
 */
function estimateReplyBytes({ ranges, records }: RangeView): number {
  let bytes = 0;
  for (const { versions, selection } of ranges) {
    for (const version of versions) {
      bytes += RECORD_OVERHEAD_BYTES;
      bytes += selection.keysOnly ? records.keyBytesOf(version) : records.bytesOf(version);
      if (bytes > SMALL_REPLY_MAX_BYTES) return bytes;
    }
  }
  return bytes;
}

function readRecords({ ranges, records }: RangeView, rangeIndex: number): KeyRecord[] {
  const isValueWanted = ranges[rangeIndex]?.selection.keysOnly === false;
  return Array.from(ranges[rangeIndex]?.versions ?? [], (version) =>
    records.recordOf(version, isValueWanted),
  );
}
