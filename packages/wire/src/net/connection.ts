import { decodeBody, encodeFrame, encodeFrameParts } from "../protocol/codec/index.ts";
import { type Fragment, FRAGMENTS_CAPABILITY } from "../protocol/fragment.ts";
import { FrameDecoder } from "../protocol/frame.ts";
import type { Hello } from "../protocol/hello.ts";
import { FRAME_BODY_MAX_BYTES } from "../protocol/limits.ts";
import type { Ping, Pong } from "../protocol/ping.ts";
import type { WireMessage } from "../protocol/wire-message.ts";
import { ConnectionError } from "./connection-error.ts";
import type { FramedSocket } from "./framed-socket.ts";
import { KeepAlive, type KeepAliveOptions } from "./keep-alive.ts";
import type { NetworkStack, StackTimer } from "./network-stack.ts";
import { Pacer } from "./pacer.ts";

/**
 * What a connection tells its owner; never from within a call of one of its methods but `reject`. An exception
 * thrown by one of them is a bug and reaches the process, except a DecodeError, which closes the
 * connection as a fault of the other side.
 */
export interface ConnectionHandlers {
  /**
   * A message that passed the decoder's checks of its form. Never a hello, Ping, Pong or Fragment. Its
   * binary fields may share memory with everything that was read with it: copy what is kept.
   */
  onMessage(message: WireMessage): void;
  /** The messages of one read of the socket have been handed over. */
  onBatchEnd(): void;
  /**
   * The queue has drained: it follows whenever a `flush` left more than 64 KiB in `queuedBytes`.
   */
  onDrain?(): void;
  /** The other side broke the protocol. The returned message tells it why, before the connection closes. */
  onViolation?(error: ConnectionError): WireMessage;
  /** Once, and nothing comes after it. Null: this side called `close`. */
  onClose(error: ConnectionError | null): void;
}

/**
 * A side that is not read gets no answer to its Pings, and is shown this often that somebody is there:
 * clients give a node up after 2 s of silence.
 */
const SIGN_OF_LIFE_MS = 500;

/** Pings are numbered from 1: this Pong answers none, and says that its side reads nothing for now. */
const SIGN_OF_LIFE = { type: "Pong", nonce: 0 } as const;

/** Once this many times `readPauseBytes` wait behind one frame, the backlog goes to the socket, whose limits bound it. */
const BACKLOG_MAX_FACTOR = 4;

/**
 * The last progress of bulk data, in either direction. While there is progress, a reply is late because
 * the link is slow, and not because the other side is stuck.
 */
export interface BulkProgress {
  /** By the stack's clock. */
  readonly atMs: number;
  /** Under that load; 0: not known. */
  readonly roundTripMs: number;
}

/** How a connection behaves once the hellos are exchanged. */
export interface ConnectionSettings {
  readonly stack: NetworkStack;
  readonly keepAlive: KeepAliveOptions | null;
  /** Reading stops while more than this waits to be written, so that a side that does not read
   *  its answers stops being asked for more. Infinity: never. */
  readonly readPauseBytes: number;
}

/**
 * A live connection after both hellos: messages each way, pacing, keep-alive and round-trip time.
 * Made by `dial` and `listen`.
 */
export class Connection {
  /** What the other side said about itself. */
  readonly remoteHello: Hello;
  readonly #socket: FramedSocket;
  readonly #keepAlive: KeepAlive | null;
  readonly #settings: ConnectionSettings;
  /** Null: the other side does not reassemble fragments. */
  readonly #pacer: Pacer | null;
  #fragments = new FrameDecoder(FRAME_BODY_MAX_BYTES);
  #lastNonce = 0;
  #bulkProgress: BulkProgress = { atMs: -Infinity, roundTripMs: 0 };
  #handlers: ConnectionHandlers | null = null;
  #toleratedSilenceMs = 0;
  #pausedByOwner = false;
  #isPausedByQueue = false;
  /** While the owner does not read. */
  #signTimer: StackTimer | null = null;
  #lost = { sending: false, receiving: false };
  /** Of the newest Ping that was lost, or whose Pong was. */
  #owedPong: number | null = null;
  /** What came before `start`. */
  #held: Uint8Array[] = [];
  #closedBeforeStart: { readonly error: ConnectionError | null } | null = null;

  constructor(socket: FramedSocket, remoteHello: Hello, settings: ConnectionSettings) {
    this.remoteHello = remoteHello;
    this.#socket = socket;
    this.#settings = settings;
    socket.bodyMaxBytes = FRAME_BODY_MAX_BYTES;
    socket.handlers = {
      onBody: (body) => this.#receive(body),
      onViolation: (error) => this.reject(error),
      onBatchEnd: () => this.#readBatch(),
      onDrain: () => this.#drained(),
      onClose: (error) => this.#closed(error),
    };
    this.#pacer = remoteHello.capabilities.includes(FRAGMENTS_CAPABILITY)
      ? new Pacer(settings.stack, {
          write: (bytes, start, end) => socket.write(bytes, start, end),
          ping: () => this.#ping(),
        })
      : null;
    this.#keepAlive =
      settings.keepAlive === null
        ? null
        : new KeepAlive(settings.keepAlive, settings.stack, {
            ping: () => this.#ping(),
            isBlocked: () => socket.isFull || this.backlogBytes > 0,
            onOverdue: () => this.#overdue(settings.keepAlive?.silenceMs ?? 0),
          });
  }

  /** `host:port` of the other side: as dialed, or as accepted. */
  get remoteAddress(): string {
    return this.#socket.address;
  }

  /** The newest round trip measured by the keep-alive; null before the first or without one. */
  get roundTripMs(): number | null {
    return this.#keepAlive?.roundTripMs ?? null;
  }

  /** Bytes that wait, here or in the socket, for the other side to read. */
  get queuedBytes(): number {
    return this.#socket.queuedBytes + this.backlogBytes;
  }

  /** The part of {@link queuedBytes} that pacing holds back: {@link sendUrgent} overtakes it. */
  get backlogBytes(): number {
    return this.isOpen ? (this.#pacer?.backlogBytes ?? 0) : 0;
  }

  /** Whether bulk data is known to be on its way to the other side. */
  get isDelivering(): boolean {
    return this.isOpen && this.#pacer?.isDelivering === true;
  }

  get bulkProgress(): BulkProgress {
    return this.#bulkProgress;
  }

  /** Whether messages can still be sent; once false, for ever. */
  get isOpen(): boolean {
    return this.#socket.isOpen;
  }

  /**
   * Queues `message`: it is written with all others of this turn of the loop when the turn ends,
   * when they are many, or at {@link flush}. Dropped without a word once the connection is not open: `onClose` tells.
   *
   * @throws EncodeError when it is larger than a frame can be; nothing is queued then.
   */
  send(message: WireMessage): void {
    if (this.isOpen) this.sendFrame(encodeFrame(message));
  }

  /** As {@link send}, for a small message that may arrive before those that were sent earlier. */
  sendUrgent(message: WireMessage): void {
    if (this.#pacer === null) this.send(message);
    else if (this.isOpen && !this.#lost.sending) this.#pacer.writeUrgent(encodeFrame(message));
  }

  /** The messages that are still in the backlog, wholly or in part, will never arrive. */
  discardBacklog(): void {
    this.#pacer?.discard();
  }

  /**
   * As {@link send}, but large bytes of the message are not copied: nobody may change them any more,
   * not even after they were sent.
   *
   * @returns the bytes of its frame.
   */
  sendShared(message: WireMessage): number {
    if (!this.isOpen) return 0;
    this.#boundBacklog();
    const frameBytes = encodeFrameParts(message, this.#sendPart);
    this.#pauseIfOverLimit();
    return frameBytes;
  }

  /** As {@link send}, of a frame made by `encodeFrame`. Nobody may change it afterwards. */
  sendFrame(frame: Uint8Array): void {
    this.#boundBacklog();
    this.#sendPart(frame, 0, frame.length);
    this.#pauseIfOverLimit();
  }

  readonly #sendPart = (bytes: Uint8Array, start: number, end: number): void => {
    if (this.#lost.sending) return;
    (this.#pacer ?? this.#socket).write(bytes, start, end);
  };

  #boundBacklog(): void {
    if ((this.#pacer?.waitingBytes ?? 0) <= BACKLOG_MAX_FACTOR * this.#settings.readPauseBytes) {
      return;
    }
    this.#pacer?.suspend(true);
    this.#applyPause();
    this.#settings.stack.soon(() => this.#notifyIfDrained());
  }

  #pauseIfOverLimit(): void {
    if (this.#isPausedByQueue || !this.#isOverLimit()) return;
    // Only what the system refuses waits for the other side, and only then it tells of a drain.
    this.#socket.flush();
    if (!this.#isOverLimit()) return;
    this.#isPausedByQueue = true;
    this.#applyPause();
  }

  /** A side that does not read sees no Pongs, so it cannot pace: it would wait for ever. */
  #applyPause(): void {
    const isPaused = this.#pausedByOwner || this.#isPausedByQueue;
    const hadBacklog = this.backlogBytes > 0;
    if (isPaused) this.#socket.pause();
    else if (this.#handlers !== null) this.#socket.resume();
    this.#pacer?.suspend(isPaused);
    if (hadBacklog && isPaused) this.#settings.stack.soon(() => this.#notifyIfDrained());
  }

  /** From now on the other side may be silent for this long, if that is longer than the keep-alive allows. */
  tolerateSilence(durationMs: number): void {
    this.#toleratedSilenceMs = Math.max(this.#toleratedSilenceMs, durationMs);
  }

  /** Hands what is queued to the operating system now. */
  flush(): void {
    this.#socket.flush();
  }

  /**
   * Stops reading after the messages of the read under way; they are still handed over. The other
   * side then cannot send more than the sockets' buffers hold.
   */
  pauseReading(): void {
    this.#pausedByOwner = true;
    this.#applyPause();
    if (this.#settings.keepAlive !== null) this.#showLife();
  }

  resumeReading(): void {
    this.#pausedByOwner = false;
    this.#signTimer?.cancel();
    this.#signTimer = null;
    this.#keepAlive?.heard();
    this.#applyPause();
  }

  /**
   * For trials of failures: what is sent, or comes in, is lost as on a cut line, Pings and Pongs
   * with it, until this is said again. Its end is still told. Once nothing is lost any more, both
   * sides hear of each other at once.
   */
  lose(lost: { readonly sending: boolean; readonly receiving: boolean }): void {
    const wasCut = this.#isCut();
    this.#lost = { ...lost };
    if (lost.sending) this.discardBacklog();
    if (!wasCut || this.#isCut()) return;
    // A real line would carry it now. The other side sends no further Ping before its answer.
    if (this.#owedPong !== null) this.#sendControl({ type: "Pong", nonce: this.#owedPong });
    this.#owedPong = null;
    this.#keepAlive?.renew();
  }

  /** Writes what is queued, then ends the connection. `onClose(null)` follows within a second. */
  close(): void {
    this.#pacer?.suspend(true);
    this.#socket.end(null);
  }

  /** Closes at once, and what is queued is lost. `onClose(error)` follows. */
  destroy(error: ConnectionError): void {
    this.#socket.destroy(error);
  }

  /** Closes because the other side broke the protocol; see {@link ConnectionHandlers.onViolation}. */
  reject(error: ConnectionError): void {
    const reason = this.#handlers?.onViolation?.(error);
    if (reason === undefined) {
      this.#socket.destroy(error);
      return;
    }
    this.#pacer?.suspend(true);
    this.send(reason);
    this.#socket.end(error);
  }

  /** Begins to hand over what comes in; until then it is held. Called by `dial` and `listen`. */
  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    const held = this.#held;
    this.#held = [];
    if (held.length > 0) this.#socket.redeliver(held);
    if (this.#closedBeforeStart !== null) handlers.onClose(this.#closedBeforeStart.error);
    this.#applyPause();
  }

  #receive(body: Uint8Array): void {
    const handlers = this.#handlers;
    if (handlers === null) {
      this.#held.push(body);
      return;
    }
    const message = decodeBody(body);
    if (message.type === "Fragment") this.#reassemble(message, handlers);
    else this.#dispatch(message, handlers);
  }

  #reassemble({ isFirst, roundTripMs, data }: Fragment, handlers: ConnectionHandlers): void {
    if (isFirst) this.#fragments = new FrameDecoder(FRAME_BODY_MAX_BYTES);
    this.#progressed(roundTripMs);
    this.#fragments.push(data, (body) => {
      if (this.isOpen) this.#dispatch(decodeBody(body), handlers);
    });
  }

  #dispatch(message: WireMessage, handlers: ConnectionHandlers): void {
    if (message.type === "Ping" && this.#isCut()) this.#owedPong = message.nonce;
    if (this.#lost.receiving) return;
    switch (message.type) {
      case "Ping":
        this.#sendControl(
          this.#pacer?.pongFor(message.nonce) ?? { type: "Pong", nonce: message.nonce },
        );
        this.#pauseIfOverLimit();
        break;
      case "Pong":
        // What waits for it meanwhile does not count against it.
        if (message.nonce === SIGN_OF_LIFE.nonce) this.#keepAlive?.taken();
        else if (message.nonce <= this.#lastNonce) this.#pongReceived(message);
        break;
      case "Fragment":
        this.#violated("a Fragment came within a Fragment");
        break;
      case "Hello":
      case "HelloRefused":
        this.#violated(`a second ${message.type} came`);
        break;
      default:
        handlers.onMessage(message);
    }
  }

  #ping(): number {
    this.#lastNonce += 1;
    this.#pacer?.pinged(this.#lastNonce);
    this.#sendControl({ type: "Ping", nonce: this.#lastNonce });
    return this.#lastNonce;
  }

  #pongReceived(pong: Pong): void {
    this.#keepAlive?.pongReceived(pong.nonce);
    const hadBacklog = this.backlogBytes > 0;
    if (this.#pacer?.acknowledged(pong) !== true || !hadBacklog) return;
    this.#progressed(this.#pacer.roundTripMs);
    this.#keepAlive?.taken();
    this.#notifyIfDrained();
  }

  #progressed(roundTripMs: number): void {
    if (this.#lost.receiving) return;
    this.#bulkProgress = { atMs: this.#settings.stack.nowMs(), roundTripMs };
  }

  #sendControl(message: Ping | Pong): void {
    if (!this.#lost.sending) this.#socket.writeControl(encodeFrame(message));
  }

  #isCut(): boolean {
    return this.#lost.sending || this.#lost.receiving;
  }

  #violated(message: string): void {
    this.reject(new ConnectionError("protocol", this.remoteAddress, { message }));
  }

  #showLife(): void {
    this.#signTimer ??= this.#settings.stack.after(SIGN_OF_LIFE_MS, () => {
      this.#signTimer = null;
      if (!this.#socket.isFull) this.#sendControl(SIGN_OF_LIFE);
      this.#showLife();
    });
  }

  #isOverLimit(): boolean {
    return this.#socket.queuedBytes > this.#settings.readPauseBytes;
  }

  /** Any bytes are a sign of life: a large frame takes its time on a slow line. */
  #readBatch(): void {
    if (!this.#lost.receiving) this.#keepAlive?.heard();
    // A side that sends no fragments shows its progress only by the bytes of a frame.
    if (this.#pacer === null && this.#socket.isWithinFrame) this.#progressed(0);
    this.#handlers?.onBatchEnd();
  }

  #drained(): void {
    this.#keepAlive?.taken();
    if (this.#isPausedByQueue && !this.#isOverLimit()) {
      this.#isPausedByQueue = false;
      this.#applyPause();
    }
    this.#notifyIfDrained();
  }

  #notifyIfDrained(): void {
    if (this.isOpen && !this.#socket.isFull && this.backlogBytes === 0) this.#handlers?.onDrain?.();
  }

  #overdue(silenceMs: number): void {
    const { silentMs, unreadMs } = this.#keepAlive ?? { silentMs: 0, unreadMs: 0 };
    // Whom this side does not read it cannot hear.
    const isRead = !this.#pausedByOwner && !this.#isPausedByQueue;
    if (isRead && silentMs >= Math.max(silenceMs, this.#toleratedSilenceMs)) {
      const message = `connected, but nothing came for ${silenceMs} ms`;
      this.destroy(new ConnectionError("silent", this.remoteAddress, { message }));
    } else if (unreadMs >= silenceMs) {
      const message = `the other side has not read what it was sent for ${Math.round(unreadMs)} ms`;
      this.destroy(new ConnectionError("overflow", this.remoteAddress, { message }));
    }
  }

  #closed(error: ConnectionError | null): void {
    this.discardBacklog();
    this.#keepAlive?.stop();
    this.#signTimer?.cancel();
    if (this.#handlers === null) this.#closedBeforeStart = { error };
    else this.#handlers.onClose(error);
  }
}
