import type { KeyRecord, RangeSelection } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Steps } from "../../../../ports/work.ts";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";
import { etcdError, RefusedError, timedOut } from "../../errors.ts";
import { FREE_BYTES, ReplyMemory } from "../../reply-memory.ts";
import type { Call } from "../../rpc.ts";
import { type Outline, REPLY_FORMATS, responseOf } from "./reply-formats.ts";
import { fillSlices, SLICE_MAX_BYTES, SLICE_MIN_BYTES } from "./reply-slices.ts";
import type { StepQueue } from "./step-queue.ts";

/** A reply up to this size is built as objects, and encoded by the transport. */
const WHOLE_MAX_BYTES = 64 * 1024;
/** What a record takes as an object, besides its key and value. */
const RECORD_BYTES = 256;
/** Scanning a key takes as long as sending this many bytes. */
const WORK_BYTES = 64;
/** How often a read starts over, because a compaction overtook its scan. */
const RESTARTS_MAX = 3;

const REPLACED = new EtcdError(
  Code.unavailable,
  "quorate: the node fell behind, and replaced its state during the reply: retry",
);

/** `records` are returned to the node itself, and never sent. */
export type ReplyKind = "range" | "txn" | "records";

export interface ReplyOptions {
  readonly backend: Backend;
  readonly steps: StepQueue;
  readonly call: Call;
  readonly kind: ReplyKind;
  readonly selections: readonly RangeSelection[];
  /** @throws EtcdError if the caller may not read the ranges, or no longer. */
  readonly authorize: () => void;
}

type Response = ReturnType<typeof responseOf>;

type Plan =
  | { readonly kind: "whole"; readonly response: Response }
  | { readonly kind: "slices"; readonly outline: Outline; readonly sliceBytes: number }
  | { readonly kind: "wait"; readonly bytes: number };

/** Whether a reply of `bytes` can be sent in one piece now. */
export function fitsWhole(call: Call, bytes: number): boolean {
  return (
    bytes <= FREE_BYTES || (bytes <= WHOLE_MAX_BYTES && call.account.hasRoom("replies", 2 * bytes))
  );
}

/**
 * One reply to ranges. It selects their versions, pins them, and encodes them slice by slice as the
 * client reads. So it holds one slice, and four bytes for each record. It waits for that memory
 * before it holds anything, and never in the middle.
 */
export class RangeReply {
  readonly #options: ReplyOptions;
  readonly #memory: ReplyMemory;
  #retainedBytes = 0;
  /** The size of the buffer that the transport has yet to send, or 0. */
  #unsentBytes = 0;
  #isFinished = false;
  #wake: () => void = () => undefined;

  constructor(options: ReplyOptions) {
    this.#options = options;
    this.#memory = new ReplyMemory(options.call);
  }

  /** Returns a small reply. It sends a large one, and ends the call. @throws EtcdError */
  async run(): Promise<Response> {
    const { steps } = this.#options;
    try {
      for (let restarts = 0; restarts <= RESTARTS_MAX;) {
        const plan = await this.#attempt();
        if (plan === null) restarts += 1;
        else if (plan.kind === "wait") await this.#memory.wait(plan.bytes, () => steps.count);
        else return plan.kind === "whole" ? plan.response : {};
      }
      throw etcdError(Code.outOfRange, "mvcc: required revision has been compacted");
    } finally {
      this.#isFinished = true;
      if (this.#unsentBytes === 0) this.#memory.release();
      else this.#memory.resize(this.#unsentBytes);
    }
  }

  /** Null if the view was lost before anything was sent. */
  async #attempt(): Promise<Plan | null> {
    const { call, steps } = this.#options;
    const { view, planning, first } = await this.#begin();
    try {
      let step = first;
      while (step.done !== true) {
        await steps.turn(call.connection);
        if (call.isEnded) throw timedOut();
        if (view.loss !== null) return null;
        // Its memory waits for the scan, and not for the client.
        call.account.noteProgress();
        step = planning.next();
      }
      if (step.value.kind === "slices") await this.#send(view, step.value);
      return step.value;
    } finally {
      for (const closing = view.close(); closing.next().done !== true;) {
        await steps.turn(call.connection);
      }
    }
  }

  /** Opens a view and takes the first step, which is all that a small range needs. */
  #begin(): Promise<{ view: RangeView; planning: Steps<Plan>; first: IteratorResult<void, Plan> }> {
    const { connection } = this.#options.call;
    return new Promise((resolve, reject) => {
      connection.whenWritable(() => {
        try {
          const view = this.#open();
          const planning = this.#plan(view);
          resolve({ view, planning, first: planning.next() });
          connection.noteRead(WORK_BYTES * view.effort.total);
        } catch (error) {
          reject(error as Error);
        }
      });
    });
  }

  #open(): RangeView {
    const { backend, call, selections, authorize } = this.#options;
    const { store, service } = backend.parts;
    if (call.isEnded) throw timedOut();
    authorize();
    const view = store.openView(selections, {
      onRetained: (bytes) => {
        call.account.charge("replies", bytes - this.#retainedBytes);
        this.#retainedBytes = bytes;
      },
      onLost: () => this.#wake(),
    });
    if ("code" in view) throw new RefusedError(service.refuse(1, view));
    return view;
  }

  *#plan(view: RangeView): Steps<Plan> {
    const { backend, call, kind } = this.#options;
    const { ranges, records } = view;
    const listBytes = yield* view.count();
    const mostBytes = listBytes + (kind === "records" ? 0 : SLICE_MAX_BYTES);
    if (listBytes > FREE_BYTES && !this.#memory.tryHold(mostBytes)) {
      return { kind: "wait", bytes: mostBytes };
    }
    yield* view.select();
    const outline = { header: backend.header(view.revision), isTxn: kind === "txn", ranges };
    const wholeBytes = wholeBytesOf(view);
    if (kind === "records" || fitsWhole(call, wholeBytes)) {
      call.connection.noteRead(Math.min(wholeBytes, WHOLE_MAX_BYTES));
      return { kind: "whole", response: responseOf(outline, (at) => recordsOf(view, at)) };
    }
    const format = REPLY_FORMATS[call.encoding];
    const sizes = yield* view.pin(format.sizeOf(records));
    const totalBytes = sizes.reduce((sum, bytes) => sum + bytes + RECORD_BYTES, SLICE_MIN_BYTES);
    const sliceBytes = Math.min(totalBytes, SLICE_MAX_BYTES);
    if (!this.#memory.tryHold(listBytes + sliceBytes)) {
      return { kind: "wait", bytes: listBytes + sliceBytes };
    }
    this.#memory.resize(
      ranges.reduce((sum, one) => sum + one.versions.buffer.byteLength, sliceBytes),
    );
    const sized = ranges.map(({ more, count }, at) => ({
      more,
      count,
      recordsBytes: sizes[at] ?? 0,
    }));
    return { kind: "slices", outline: { ...outline, ranges: sized }, sliceBytes };
  }

  async #send(view: RangeView, { outline, sliceBytes }: Plan & { kind: "slices" }): Promise<void> {
    const { call, steps, authorize } = this.#options;
    const format = REPLY_FORMATS[call.encoding];
    const slice = Buffer.allocUnsafeSlow(sliceBytes);
    const slices = fillSlices(view, format, format.jointsOf(outline), slice);
    const stopListening = call.onEnd(() => this.#wake());
    try {
      for (let isLast = false; !isLast; view.noteProgress()) {
        await steps.turn(call.connection);
        if (call.isEnded) throw timedOut();
        if (view.loss !== null) throw REPLACED;
        authorize();
        const { value: length, done } = slices.next();
        isLast = done === true;
        const sent = this.#write(slice, length, isLast);
        if (!isLast) await sent;
      }
    } finally {
      stopListening();
    }
  }

  /** Resolves once the slice is sent, the call has ended, or the view is lost. */
  #write(slice: Buffer, length: number, isLast: boolean): Promise<void> {
    const { call } = this.#options;
    this.#unsentBytes = slice.length;
    return new Promise((resolve) => {
      this.#wake = resolve;
      call.sendSlice(slice.subarray(0, length), isLast, () => {
        this.#unsentBytes = 0;
        call.account.noteProgress();
        if (this.#isFinished) this.#memory.release();
        resolve();
      });
    });
  }
}

/** Stops counting above {@link WHOLE_MAX_BYTES}. */
function wholeBytesOf({ ranges, records }: RangeView): number {
  let bytes = 0;
  for (const { versions, selection } of ranges) {
    for (const version of versions) {
      bytes += RECORD_BYTES;
      bytes += selection.keysOnly ? records.keyBytesOf(version) : records.bytesOf(version);
      if (bytes > WHOLE_MAX_BYTES) return bytes;
    }
  }
  return bytes;
}

function recordsOf({ ranges, records }: RangeView, at: number): KeyRecord[] {
  const isValueWanted = ranges[at]?.selection.keysOnly === false;
  return Array.from(ranges[at]?.versions ?? [], (one) => records.recordOf(one, isValueWanted));
}
