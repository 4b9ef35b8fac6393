import type { ConnectionOptions, TlsOptions } from "node:tls";
import type { Address } from "./address.ts";
import type { ConnectionError } from "./connection-error.ts";
import type { HostResolver } from "./host-resolver.ts";
import type { StackTimer } from "./stack-timer.ts";
import type { RemoteCertificate, TlsMaterial, TlsSetup } from "./tls/tls-setup.ts";

export type { StackTimer };

/** A stream's events. Calling a method of the stream never emits an event synchronously. */
export interface StreamEvents {
  /** An outgoing stream has connected. */
  connect: () => void;
  data: (chunk: Uint8Array) => void;
  /** The data that `write` had to buffer has been passed to the operating system. */
  drain: () => void;
  /** The other side has half-closed; this side then closes automatically. */
  end: () => void;
  /** The stream failed; `close` follows. */
  error: (error: Error) => void;
  /** Emitted once, last. */
  close: () => void;
}

/**
 * An ordered, bidirectional byte stream: the subset of a Node.js socket that connections need. It
 * starts reading once it has a `data` listener.
 */
export interface ByteStream {
  /** Writes are buffered while this is true. */
  readonly connecting: boolean;
  readonly destroyed: boolean;
  /** Bytes written but not yet accepted by the operating system. */
  readonly writableLength: number;
  /** Bytes that were received and buffered while the stream was paused. */
  readonly readableLength?: number | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** Whether the stream uses TLS. */
  readonly encrypted?: boolean | undefined;
  /** Set before the stream's first data, if the other side has presented a certificate. */
  readonly remoteCertificate?: RemoteCertificate | undefined;
  setNoDelay(noDelay: boolean): unknown;
  /**
   * The stream takes ownership of `chunk`. `onSent` is called once the operating system has
   * accepted the chunk.
   */
  write(chunk: Uint8Array, onSent?: () => void): unknown;
  /** Buffers writes until `uncork`, to send them together. */
  cork(): void;
  uncork(): void;
  pause(): unknown;
  resume(): unknown;
  /** Half-closes after the buffered data is sent. */
  end(): unknown;
  /** Closes immediately and discards buffered data. */
  destroy(): unknown;
  on<Name extends keyof StreamEvents>(event: Name, listener: StreamEvents[Name]): unknown;
  once(event: "connect" | "close", listener: () => void): unknown;
}

export interface ServerOptions {
  /** Maximum number of open sockets. Further ones are closed silently. */
  readonly socketsMax: number;
  /** Enables TLS. */
  readonly tls: TlsOptions | undefined;
  /**
   * An alternative to `tls` that serves TLS and plaintext on the same port. The first byte that a
   * socket receives shows which of the two the client uses.
   */
  readonly security?: TlsSetup | undefined;
}

/** The TLS settings of an outgoing stream. */
export interface SecureDial {
  readonly material: TlsMaterial;
  /** `host:port` as dialed, for errors. */
  readonly address: string;
  /** The TLS server name (SNI), for proxies that route by name. It is not verified. */
  readonly hostName: string;
  /** Checks the server's certificate. If it returns an error, nothing is sent to the server. */
  verify(certificate: RemoteCertificate | undefined): ConnectionError | null;
  /** Receives a detailed TLS error, before other listeners get the stream's `error` event. */
  onFailed(error: ConnectionError): void;
}

/** Callbacks of a {@link StreamServer}. */
export interface ServerEvents {
  /** A socket was accepted. Called first, before any TLS handshake. */
  onSocket(socket: ByteStream): void;
  /**
   * With `ServerOptions.security`, called when a client begins a TLS handshake. The server does not
   * proceed with the handshake until `start` is called.
   */
  onTlsOffered?(socket: ByteStream, start: () => void): void;
  /**
   * The stream is ready, and the callee owns it. With TLS it is a different object from `socket`.
   */
  onStream(stream: ByteStream, socket?: ByteStream): void;
  /** The TLS handshake failed. */
  onHandshakeFailed(error: Error, socket: ByteStream): void;
  /** Accepting a socket failed; the port stays open. */
  onAcceptFailed(error: Error): void;
}

/** A listening port. */
export interface StreamServer {
  /** Binds the address and returns the port. Rejects with the operating system's error. */
  listen(address: Address): Promise<number>;
  /** Releases the port. Fulfilled once all of its sockets have closed. */
  close(): Promise<void>;
}

/**
 * What connections run on: sockets, a monotonic clock and an event loop. The default is
 * {@link systemStack}; the simulator provides its own.
 */
export interface NetworkStack {
  connect(address: Address, tls: ConnectionOptions | undefined, secure?: SecureDial): ByteStream;
  createServer(options: ServerOptions, events: ServerEvents): StreamServer;
  /** Monotonic time in fractional milliseconds, from an arbitrary origin. */
  nowMs(): number;
  /**
   * Total time that the event loop has been busy (not waiting for I/O), in ms. If absent, the busy
   * time is taken to be 0.
   */
  busyMs?(): number;
  /** Calls `fn` once, no sooner than `delayMs` from now. */
  after(delayMs: number, fn: () => void): StackTimer;
  /** Calls `fn` once, after the data that is ready on the sockets has been read. */
  soon(fn: () => void): StackTimer;
  /** If absent, `connect` and `listen` receive host names unresolved. */
  readonly resolver?: HostResolver;
  /**
   * True if an idle event loop takes noticeable time to wake up when data arrives. A connection
   * that expects a quick reply may then busy-poll to avoid that delay.
   */
  readonly wakesSlowly?: boolean;
  /**
   * Called when a connection is closed for a protocol violation. That never happens between correct
   * programs.
   */
  onViolation?(error: Error): void;
}
