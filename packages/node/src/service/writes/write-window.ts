import type { ClientReply } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES } from "@quorate/wire";
import type { Clock } from "../../ports/clock.ts";
import type { WriteRequest } from "./write-requests.ts";
import { addedBytes } from "../request-traits.ts";

/** Smaller writes are not counted: a connection has too few in flight to fill a slow link for long. */
const LARGE_BYTES: number = 16 * 1024;
const WINDOW_MIN_BYTES: number = 256 * 1024;
const WINDOW_MAX_BYTES: number = 64 * 1024 * 1024;
/**
 * The window grows while large writes commit faster than this, and shrinks when they take twice as
 * long.
 */
const TARGET_MS = 500;

type Reply = (reply: ClientReply) => void;
type Propose = (request: WriteRequest, reply: Reply) => void;

interface QueuedWrite {
  readonly request: WriteRequest;
  readonly sizeBytes: number;
  readonly reply: Reply;
  readonly propose: Propose;
}

/**
 * Backpressure for large writes. Entries commit in log order, so on a slow link a keep-alive would
 * wait for every large write before it, and its lease would expire. Writes that exceed the window
 * are queued here in order instead, and keep-alives overtake them.
 */
export class WriteWindow {
  readonly #clock: Pick<Clock, "nowMs" | "soon">;
  readonly #queue: QueuedWrite[] = [];
  #inFlightBytes = 0;
  #windowBytes: number = WINDOW_MIN_BYTES;

  constructor(clock: Pick<Clock, "nowMs" | "soon">) {
    this.#clock = clock;
  }

  /** Whether `request` can skip {@link add}. */
  passes(request: WriteRequest): boolean {
    return this.#queue.length === 0 && addedBytes(request) < LARGE_BYTES;
  }

  /** Calls `propose` now or later. The front ends bound the queue: they charge a request until its reply. */
  add(request: WriteRequest, reply: Reply, propose: Propose): void {
    const sizeBytes = addedBytes(request);
    if (this.#queue.length === 0 && this.#fits(sizeBytes)) {
      this.#start({ request, sizeBytes, reply, propose });
      return;
    }
    this.#queue.push({ request: copyRequest(request), sizeBytes, reply, propose });
  }

  #fits(sizeBytes: number): boolean {
    if (sizeBytes < LARGE_BYTES || this.#inFlightBytes === 0) return true;
    return this.#inFlightBytes + sizeBytes <= this.#windowBytes;
  }

  #start({ request, sizeBytes, reply, propose }: QueuedWrite): void {
    propose(request, sizeBytes < LARGE_BYTES ? reply : this.#counted(sizeBytes, reply));
  }

  /** Separate from `#start`, so that the closure does not retain the request's frame. */
  #counted(sizeBytes: number, reply: Reply): Reply {
    const startMs = this.#clock.nowMs();
    this.#inFlightBytes += sizeBytes;
    return (outcome) => {
      this.#inFlightBytes -= sizeBytes;
      if (outcome.type !== "ErrorReply") this.#adapt(sizeBytes, this.#clock.nowMs() - startMs);
      // Deferred, because the driver may be in the middle of applying entries.
      if (this.#queue.length > 0) this.#clock.soon(() => this.#drain());
      reply(outcome);
    };
  }

  #adapt(sizeBytes: number, tookMs: number): void {
    if (tookMs > 2 * TARGET_MS) {
      this.#windowBytes = Math.max(WINDOW_MIN_BYTES, this.#windowBytes / 2);
    } else if (tookMs < TARGET_MS && this.#queue.length > 0) {
      // Grow only while writes are queued: a window that is not full does not test the link.
      this.#windowBytes = Math.min(WINDOW_MAX_BYTES, this.#windowBytes + sizeBytes);
    }
  }

  #drain(): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      if (!this.#fits(next.sizeBytes)) return;
      this.#queue.shift();
      this.#start(next);
    }
  }
}

/** For a request that waits: its keys and values are views of a read buffer, or of an arena of frames. */
export function copyRequest(request: WriteRequest): WriteRequest {
  const body = encodeFrame(request).subarray(FRAME_PREFIX_BYTES);
  const isAlone = body.buffer.byteLength === FRAME_PREFIX_BYTES + body.length;
  return decodeBody(isAlone ? body : body.slice()) as WriteRequest;
}
