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
  carry(from: SimSocket, bytes: Uint8Array | null): void;
  /** Reports that `reader` has read `count` bytes, which opens its peer's send window. */
  wasRead(reader: SimSocket, count: number): void;
  /** Reports that a sender is blocked until its peer reads. */
  backedUp(): void;
  /** `socket` was closed locally. `isAbrupt`: the peer receives a reset. */
  closed(socket: SimSocket, isAbrupt: boolean): void;
  /** The delay before the next read, and its maximum size. */
  readDelayUs(socket: SimSocket): number;
  readMaxBytes(socket: SimSocket): number;
  /** How many of `count` available bytes are delivered as one chunk. */
  chunkSizeOf(count: number): number;
  /** Calls `fn` in the socket's process. */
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
  unreadByPeer = 0;
  /** Whether this socket simulates a slow reader, which reads small chunks infrequently. */
  isSlow = false;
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
  readonly #pending = new ByteQueue();
  #needsDrain = false;
  readonly #onSent: (() => void)[] = [];
  #corks = 0;
  #hasEnded = false;
  #isEndSent = false;
  readonly #received = new ByteQueue();
  #isPaused = false;
  #isReading = false;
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
    return this.#pending.length;
  }

  setNoDelay(): void {}

  on<Name extends keyof StreamEvents>(event: Name, listener: StreamEvents[Name]): void {
    this.#listeners[event].push(listener);
    if (event === "data") {
      this.#isReading = true;
      this.#readSoon();
    }
  }

  once(event: "connect" | "close", listener: () => void): void {
    this.#listeners[event].push(listener);
  }

  write(chunk: Uint8Array, onSent?: () => void): boolean {
    if (this.#state === "closed" || this.#hasEnded || chunk.length === 0) return false;
    this.#pending.push(chunk);
    if (onSent !== undefined) this.#onSent.push(onSent);
    this.#transmit();
    this.#needsDrain ||= this.#pending.length >= HIGH_WATER_BYTES;
    return !this.#needsDrain;
  }

  cork(): void {
    this.#corks++;
  }

  uncork(): void {
    this.#corks--;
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
    if (this.#state === "closed" || this.#hasEnded) return;
    this.#hasEnded = true;
    this.#transmit();
  }

  destroy(): void {
    if (this.#state === "closed") return;
    const wasOpen = this.#state === "open";
    const isAbrupt = this.#received.length > 0;
    this.#close();
    if (wasOpen) this.#network.closed(this, isAbrupt);
    this.#network.schedule(this, 0, () => this.#emit("close"));
  }

  /** Called by the network when the peer has accepted the connection. */
  connected(): void {
    if (this.#state !== "connecting") return;
    this.#state = "open";
    this.#emit("connect");
    this.#transmit();
    this.#readSoon();
  }

  /** Called by the network for a server's socket, which starts out open. */
  accepted(): void {
    this.#state = "open";
  }

  /** Called by the network when bytes, or the end of the stream (null), have arrived. */
  arrived(bytes: Uint8Array | null): void {
    if (bytes === null) this.#isEndReceived = true;
    else this.#received.push(bytes);
    this.#readSoon();
  }

  /** Called by the network when the peer has read `count` bytes. */
  windowOpened(count: number): void {
    this.unreadByPeer -= count;
    this.#transmit();
  }

  /** Called by the network when the connection fails. Unread data is lost. */
  broken(code: string): void {
    if (this.#state === "closed") return;
    this.#close();
    this.#network.schedule(this, 0, () => {
      const error = Object.assign(new Error(`socket ${code}`), { code });
      for (const listener of this.#listeners.error) listener(error);
      this.#emit("close");
    });
  }

  /** Called by the network when the machine loses power. No event is emitted. */
  vanished(): void {
    this.#close();
  }

  #close(): void {
    this.#state = "closed";
    this.#pending.clear();
    this.#received.clear();
  }

  #transmit(): void {
    if (this.#state !== "open" || this.#corks > 0) return;
    const { windowBytes, segmentMaxBytes } = this.#network;
    while (this.#pending.length > 0) {
      const freeBytes = windowBytes - this.unreadByPeer;
      if (freeBytes <= 0) {
        this.#network.backedUp();
        return;
      }
      const bytes = this.#pending.take(Math.min(freeBytes, segmentMaxBytes));
      this.unreadByPeer += bytes.length;
      this.#network.carry(this, bytes);
    }
    for (const onSent of this.#onSent.splice(0)) this.#network.schedule(this, 0, onSent);
    if (this.#needsDrain) {
      this.#needsDrain = false;
      this.#network.schedule(this, 0, () => {
        if (this.#state === "open") this.#emit("drain");
      });
    }
    if (this.#hasEnded && !this.#isEndSent) {
      this.#isEndSent = true;
      this.#network.carry(this, null);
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
    if (this.#state !== "open" || !this.#isReading || this.#isPaused) return false;
    return this.#received.length > 0 || (this.#isEndReceived && !this.#isEndEmitted);
  }

  #read(): void {
    if (this.#received.length > 0) {
      const maxBytes = this.#network.readMaxBytes(this);
      this.#readChunks(Math.min(READ_MAX_BYTES, maxBytes, this.#received.length));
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
    for (let left = count; left > 0 && this.#canRead();) {
      const chunk = this.#received.take(this.#network.chunkSizeOf(left));
      left -= chunk.length;
      this.#network.wasRead(this, chunk.length);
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
