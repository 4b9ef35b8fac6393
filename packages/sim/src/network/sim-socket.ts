import type { ByteStream, StreamEvents } from "@quorate/wire/net";
import { ByteQueue } from "./byte-queue.ts";
import type { SimProcess } from "../machine/sim-process.ts";

/**
 * Once this many bytes are queued, `write` signals backpressure until `drain`, as Node's sockets
 * do.
 */
const HIGH_WATER_BYTES = 64 * 1024;
/** Maximum size of one read from the operating system. */
const READ_MAX_BYTES = 64 * 1024;

/** The simulated network, as seen by a socket. */
export interface SocketNetwork {
  /** Maximum number of bytes in flight or unread. */
  readonly windowBytes: number;
  readonly segmentMaxBytes: number;
  /** Carries bytes, or the end of the stream (null), to the peer. */
  transmit(from: SimSocket, bytes: Uint8Array | null): void;
  /** Reports that `reader` has read `count` bytes, which opens its peer's send window. */
  onBytesRead(reader: SimSocket, count: number): void;
  /** Reports that a sender is blocked until its peer reads. */
  onBackPressure(): void;
  /** Reports that `socket` was closed locally. If `isAbrupt` is true, the peer receives a reset. */
  onClosed(socket: SimSocket, isAbrupt: boolean): void;
  /** The delay before the socket's next read. */
  readDelayUs(socket: SimSocket): number;
  /** The maximum size of the socket's next read. */
  readMaxBytes(socket: SimSocket): number;
  /** How many of `count` available bytes are delivered as one chunk. */
  pickChunkSize(count: number): number;
  /** Calls `fn` after `delayUs` microseconds, in the simulated process that owns the socket. */
  schedule(socket: SimSocket, delayUs: number, fn: () => void): void;
}

type Listeners = { [Name in keyof StreamEvents]: StreamEvents[Name][] };

/** One end of a simulated connection. It behaves like a Node.js socket. */
export class SimSocket implements ByteStream {
  readonly name: string;
  readonly process: SimProcess;
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Bytes in flight, or not yet read by the peer. */
  bytesUnreadByPeer = 0;
  /** Whether this socket simulates a slow reader, which reads small chunks infrequently. */
  isSlowReader = false;
  encrypted = false;
  remoteCertificate: ByteStream["remoteCertificate"];
  readonly #network: SocketNetwork;
  readonly #listeners: Listeners = {
    connect: [],
    data: [],
    drain: [],
    end: [],
    error: [],
    close: [],
  };
  #state: "connecting" | "open" | "closed" = "connecting";
  readonly #sendQueue = new ByteQueue();
  #needsDrain = false;
  readonly #onSentCallbacks: (() => void)[] = [];
  #corkDepth = 0;
  #isEndRequested = false;
  #isEndSent = false;
  readonly #receiveQueue = new ByteQueue();
  #isPaused = false;
  #hasDataListener = false;
  #isReadScheduled = false;
  #isEndReceived = false;
  #isEndEmitted = false;

  constructor(
    network: SocketNetwork,
    local: { readonly name: string; readonly process: SimProcess },
    remote: { readonly host: string; readonly port: number },
  ) {
    this.#network = network;
    this.name = local.name;
    this.process = local.process;
    this.remoteAddress = remote.host;
    this.remotePort = remote.port;
  }

  get connecting(): boolean {
    return this.#state === "connecting";
  }

  get destroyed(): boolean {
    return this.#state === "closed";
  }

  get writableLength(): number {
    return this.#sendQueue.length;
  }

  setNoDelay(): void {}

  on<Name extends keyof StreamEvents>(event: Name, listener: StreamEvents[Name]): void {
    this.#listeners[event].push(listener);
    if (event === "data") {
      this.#hasDataListener = true;
      this.#readSoon();
    }
  }

  once(event: "connect" | "close", listener: () => void): void {
    this.#listeners[event].push(listener);
  }

  write(chunk: Uint8Array, onSent?: () => void): boolean {
    if (this.#state === "closed" || this.#isEndRequested || chunk.length === 0) return false;
    this.#sendQueue.push(chunk);
    if (onSent !== undefined) this.#onSentCallbacks.push(onSent);
    this.#transmit();
    this.#needsDrain ||= this.#sendQueue.length >= HIGH_WATER_BYTES;
    return !this.#needsDrain;
  }

  cork(): void {
    this.#corkDepth++;
  }

  uncork(): void {
    this.#corkDepth--;
    this.#transmit();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#readSoon();
  }

  end(): void {
    if (this.#state === "closed" || this.#isEndRequested) return;
    this.#isEndRequested = true;
    this.#transmit();
  }

  destroy(): void {
    if (this.#state === "closed") return;
    const wasOpen = this.#state === "open";
    const isAbrupt = this.#receiveQueue.length > 0;
    this.#close();
    if (wasOpen) this.#network.onClosed(this, isAbrupt);
    this.#network.schedule(this, 0, () => this.#emit("close"));
  }

  /** Called by the network when the peer has accepted the connection. */
  onConnected(): void {
    if (this.#state !== "connecting") return;
    this.#state = "open";
    this.#emit("connect");
    this.#transmit();
    this.#readSoon();
  }

  /** Called by the network for a server's socket, which starts out open. */
  onAccepted(): void {
    this.#state = "open";
  }

  /** Called by the network when bytes, or the end of the stream (null), have arrived. */
  onSegment(bytes: Uint8Array | null): void {
    if (bytes === null) this.#isEndReceived = true;
    else this.#receiveQueue.push(bytes);
    this.#readSoon();
  }

  /** Called by the network when the peer has read `count` bytes. */
  onWindowOpened(count: number): void {
    this.bytesUnreadByPeer -= count;
    this.#transmit();
  }

  /** Called by the network when the connection fails. Unread data is lost. */
  fail(code: string): void {
    if (this.#state === "closed") return;
    this.#close();
    this.#network.schedule(this, 0, () => {
      const error = Object.assign(new Error(`socket ${code}`), { code });
      for (const listener of this.#listeners.error) listener(error);
      this.#emit("close");
    });
  }

  /** Called by the network when the machine loses power. No event is emitted. */
  closeSilently(): void {
    this.#close();
  }

  #close(): void {
    this.#state = "closed";
    this.#sendQueue.clear();
    this.#receiveQueue.clear();
  }

  #transmit(): void {
    if (this.#state !== "open" || this.#corkDepth > 0) return;
    const { windowBytes, segmentMaxBytes } = this.#network;
    while (this.#sendQueue.length > 0) {
      const freeBytes = windowBytes - this.bytesUnreadByPeer;
      if (freeBytes <= 0) {
        this.#network.onBackPressure();
        return;
      }
      const bytes = this.#sendQueue.take(Math.min(freeBytes, segmentMaxBytes));
      this.bytesUnreadByPeer += bytes.length;
      this.#network.transmit(this, bytes);
    }
    for (const onSent of this.#onSentCallbacks.splice(0)) this.#network.schedule(this, 0, onSent);
    if (this.#needsDrain) {
      this.#needsDrain = false;
      this.#network.schedule(this, 0, () => {
        if (this.#state === "open") this.#emit("drain");
      });
    }
    if (this.#isEndRequested && !this.#isEndSent) {
      this.#isEndSent = true;
      this.#network.transmit(this, null);
      this.#closeWhenBothEnded();
    }
  }

  #readSoon(): void {
    if (this.#isReadScheduled || !this.#canRead()) return;
    this.#isReadScheduled = true;
    this.#network.schedule(this, this.#network.readDelayUs(this), () => {
      this.#isReadScheduled = false;
      if (this.#canRead()) this.#read();
    });
  }

  #canRead(): boolean {
    if (this.#state !== "open" || !this.#hasDataListener || this.#isPaused) return false;
    return this.#receiveQueue.length > 0 || (this.#isEndReceived && !this.#isEndEmitted);
  }

  #read(): void {
    if (this.#receiveQueue.length > 0) {
      const maxBytes = this.#network.readMaxBytes(this);
      this.#readChunks(Math.min(READ_MAX_BYTES, maxBytes, this.#receiveQueue.length));
    } else {
      this.#isEndEmitted = true;
      this.#emit("end");
      this.end();
      this.#closeWhenBothEnded();
    }
    this.#readSoon();
  }

  /** Emits `count` bytes within one event loop turn, as Node.js does while more data is available. */
  #readChunks(count: number): void {
    for (let remainingBytes = count; remainingBytes > 0 && this.#canRead();) {
      const chunk = this.#receiveQueue.take(this.#network.pickChunkSize(remainingBytes));
      remainingBytes -= chunk.length;
      this.#network.onBytesRead(this, chunk.length);
      for (const listener of this.#listeners.data) listener(chunk);
    }
  }

  #closeWhenBothEnded(): void {
    if (this.#isEndSent && this.#isEndEmitted) this.destroy();
  }

  #emit(event: "connect" | "drain" | "end" | "close"): void {
    for (const listener of this.#listeners[event]) listener();
  }
}
