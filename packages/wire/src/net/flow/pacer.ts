import type { PartSink } from "../../protocol/codec/body-writer.ts";
import { encodeFrameParts } from "../../protocol/codec/index.ts";
import { FRAME_PREFIX_BYTES } from "../../protocol/limits.ts";
import type { Pong } from "../../protocol/ping.ts";
import { LoopStalls } from "./loop-stalls.ts";
import type { NetworkStack } from "../network-stack.ts";
import { OutgoingFrames } from "./outgoing-frames.ts";
import { SendWindow } from "./send-window.ts";

const FRAGMENT_MAX_BYTES: number = 1024 * 1024;

/** The connection to which a {@link Pacer} writes. */
export interface PacedConnection {
  readonly write: PartSink;
  /** Sends a Ping, and reports it by calling {@link Pacer.onPingSent}. */
  ping(): void;
}

/**
 * Limits a connection's bytes in flight, so that bulk data does not delay heartbeats. The pacer
 * sends Pings between the data, and each Pong acknowledges the bytes before its Ping. Frames that
 * do not fit into the {@link SendWindow} wait in a FIFO backlog, and large frames are sent in
 * fragments. The backlog is kept here and not in the socket, so urgent frames can overtake it.
 */
export class Pacer {
  readonly #connection: PacedConnection;
  readonly #window: SendWindow;
  /** Measures how long our event loop was blocked between incoming Pings. */
  readonly #stallsBetweenPings: LoopStalls;
  /** Measures how long our event loop was blocked between incoming Pongs. */
  readonly #stallsBetweenPongs: LoopStalls;
  readonly #backlog = new OutgoingFrames();
  /** Size of each frame in the backlog. */
  #frameSizes: number[] = [];
  /** Bytes of the first frame that were already sent as fragments. */
  #firstFrameSentBytes = 0;
  /**
   * How many more bytes of the current frame `write` expects. A frame may be written in several
   * parts.
   */
  #remainingFrameBytes = 0;
  /** Whether the frame that is being written goes straight to the connection. */
  #bypassesBacklog = false;
  #isPacingSuspended = false;

  constructor(stack: NetworkStack, connection: PacedConnection) {
    this.#connection = connection;
    this.#window = new SendWindow(stack);
    this.#stallsBetweenPings = new LoopStalls(stack);
    this.#stallsBetweenPongs = new LoopStalls(stack);
  }

  get backlogBytes(): number {
    return this.#backlog.sizeBytes;
  }

  /** Bytes in the backlog, excluding the frame that is being sent. */
  get bytesBehindCurrentFrame(): number {
    return this.backlogBytes - ((this.#frameSizes[0] ?? 0) - this.#firstFrameSentBytes);
  }

  /** The latest round-trip time, including queueing delay. */
  get roundTripMs(): number {
    return this.#window.roundTripMs;
  }

  /** Whether a significant amount of data is queued or in flight. */
  get hasPendingBulkData(): boolean {
    return this.backlogBytes > 0 || this.#window.inFlightBytes >= this.#window.bytesPerPing;
  }

  /** Accepts a frame, or its parts in order. The first part must hold the whole length prefix. */
  write(bytes: Uint8Array, start: number, end: number): void {
    if (this.#remainingFrameBytes === 0) this.#beginFrame(frameBytesAt(bytes, start));
    this.#remainingFrameBytes -= end - start;
    if (this.#bypassesBacklog) this.#transmit(bytes, start, end);
    else this.#backlog.addLongLived(bytes, start, end);
    if (this.#remainingFrameBytes === 0) this.#sendBacklogAndPings();
  }

  /** Sends a small frame at once, ahead of the backlog. */
  writeUrgent(frame: Uint8Array): void {
    this.#transmit(frame, 0, frame.length);
    this.#pingIfDue();
  }

  /** Call when a Ping is sent. Its Pong will acknowledge all bytes sent before it. */
  onPingSent(nonce: number): void {
    this.#window.onPingSent(nonce);
  }

  /**
   * Builds the reply to a Ping. It reports our event loop stalls, so that the other side's pacer
   * does not mistake them for network delay.
   */
  pongFor(nonce: number): Pong {
    return { type: "Pong", nonce, busyMs: this.#stallsBetweenPings.takeStallMs() };
  }

  /** A Pong arrived. Returns whether it acknowledges anything new. */
  onPong({ nonce, busyMs = 0 }: Pong): boolean {
    this.#window.recordStall(busyMs + this.#stallsBetweenPongs.takeStallMs());
    const ackedBytes = this.#window.onPong(nonce);
    this.#sendBacklogAndPings();
    return ackedBytes > 0;
  }

  /** While suspended, everything is written at once and only the socket applies backpressure. */
  setPacingSuspended(isSuspended: boolean): void {
    this.#isPacingSuspended = isSuspended;
    this.#sendBacklogAndPings();
  }

  /** Drops the backlog, including the rest of a partly sent frame. */
  discardBacklog(): void {
    this.#backlog.clear();
    this.#frameSizes = [];
    this.#firstFrameSentBytes = 0;
  }

  #beginFrame(frameBytes: number): void {
    this.#remainingFrameBytes = frameBytes;
    this.#bypassesBacklog = this.#frameSizes.length === 0 && this.#canSendWhole(frameBytes);
    if (!this.#bypassesBacklog) this.#frameSizes.push(frameBytes);
  }

  #canSendWhole(frameBytes: number): boolean {
    return this.#isPacingSuspended || this.#window.canSendWhole(frameBytes);
  }

  #sendBacklogAndPings(): void {
    do this.#pingIfDue();
    while (this.#sendNext());
  }

  #sendNext(): boolean {
    const frameBytes = this.#frameSizes[0];
    if (frameBytes === undefined) return false;
    if (this.#firstFrameSentBytes === 0 && this.#canSendWhole(frameBytes)) {
      for (const part of this.#backlog.take(frameBytes)) this.#transmit(part, 0, part.length);
    } else if (this.#window.isFull && !this.#isPacingSuspended) {
      return false;
    } else {
      this.#sendFragments(frameBytes - this.#firstFrameSentBytes);
      if (this.#firstFrameSentBytes < frameBytes) return true;
    }
    this.#frameSizes.shift();
    this.#firstFrameSentBytes = 0;
    return true;
  }

  #sendFragments(leftBytes: number): void {
    const bytesPerPing = this.#isPacingSuspended ? Infinity : this.#window.bytesPerPing;
    const roundTripMs = Math.round(this.roundTripMs);
    for (const data of this.#backlog.take(Math.min(leftBytes, bytesPerPing, FRAGMENT_MAX_BYTES))) {
      const isFirst = this.#firstFrameSentBytes === 0;
      encodeFrameParts({ type: "Fragment", isFirst, roundTripMs, data }, this.#transmit);
      this.#firstFrameSentBytes += data.length;
    }
  }

  readonly #transmit: PartSink = (bytes, start, end) => {
    this.#window.recordSent(end - start);
    this.#connection.write(bytes, start, end);
  };

  #pingIfDue(): void {
    if (this.#window.isPingDue) this.#connection.ping();
  }
}

function frameBytesAt(bytes: Uint8Array, start: number): number {
  let bodyBytes = 0;
  for (let at = start; at < start + FRAME_PREFIX_BYTES; at += 1) {
    bodyBytes = bodyBytes * 256 + (bytes[at] ?? 0);
  }
  return FRAME_PREFIX_BYTES + bodyBytes;
}
