import { createServer, type Server, type Socket } from "node:net";

import type { Address } from "./address.ts";
import type { ServerEvents, ServerOptions, StreamServer } from "./network-stack.ts";
import { TlsAcceptor, tlsModule } from "./tls/system-tls.ts";

const BACKLOG = 511;

/** The first byte of a TLS handshake. A plaintext connection's first byte is 0. */
const TLS_HANDSHAKE_FIRST_BYTE = 0x16;

/**
 * The size of one TLS record. `onTlsOffered` may postpone a client's TLS handshake. In the
 * meantime, the client's bytes are buffered, and reading pauses once the buffer exceeds this size.
 */
const PRE_HANDSHAKE_BUFFER_MAX_BYTES: number = 16 * 1024;

/** A listening TCP port on the operating system's network stack. */
export class SystemServer implements StreamServer {
  readonly #server: Server;
  readonly #events: ServerEvents;

  constructor({ socketsMax, tls, security }: ServerOptions, events: ServerEvents) {
    this.#events = events;
    const onStream = (stream: Socket): void => events.onStream(stream, underlyingSocket(stream));
    const onFailed = (error: Error, stream: Socket): void =>
      events.onHandshakeFailed(error, underlyingSocket(stream));
    if (security !== undefined) {
      const acceptor = new TlsAcceptor(security, onStream, onFailed);
      this.#server = createServer((socket) => this.#routeByFirstByte(socket, acceptor));
    } else if (tls === undefined) {
      this.#server = createServer(onStream);
    } else {
      this.#server = tlsModule().createServer(tls, onStream).on("tlsClientError", onFailed);
    }
    this.#server.maxConnections = socketsMax;
    // Prepended, so that the new socket is counted before the server's other `connection` listener
    // checks the number of sockets.
    this.#server.prependListener("connection", (socket) => events.onSocket(socket));
  }

  async listen({ host, port }: Address): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#server.once("error", reject);
    this.#server.listen({ host, port, backlog: BACKLOG }, resolve);
    await promise;
    this.#server.off("error", reject);
    // A failed accept (too many open files) affects only one socket: the port stays open.
    this.#server.on("error", (error) => this.#events.onAcceptFailed(error));
    const bound = this.#server.address();
    return bound !== null && typeof bound !== "string" ? bound.port : port;
  }

  close(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#server.close(() => resolve());
    return promise;
  }

  /**
   * Detects TLS or plaintext from the first byte. While a socket waits for its TLS handshake to
   * start, reading continues, so that a close is noticed.
   */
  #routeByFirstByte(socket: Socket, acceptor: TlsAcceptor): void {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    const pauseAndUnshiftChunks = (): void => {
      socket.off("data", onData).pause();
      socket.unshift(Buffer.concat(chunks.splice(0)));
    };
    const startTls = (): void => {
      pauseAndUnshiftChunks();
      acceptor.accept(socket);
    };
    const onData = (chunk: Buffer): void => {
      sizeBytes += chunk.length;
      if (sizeBytes > PRE_HANDSHAKE_BUFFER_MAX_BYTES) socket.pause();
      if (chunks.push(chunk) > 1) return;
      if (chunk[0] === TLS_HANDSHAKE_FIRST_BYTE) {
        if (this.#events.onTlsOffered === undefined) startTls();
        else this.#events.onTlsOffered(socket, startTls);
        return;
      }
      pauseAndUnshiftChunks();
      this.#events.onStream(socket, socket);
      socket.resume();
    };
    socket.setNoDelay(true);
    // Errors at this stage need no handling: the socket just closes.
    socket.on("error", () => undefined).on("data", onData);
  }
}

/**
 * The accepted TCP socket under a stream. For a TLS socket, Node.js exposes it only in the private
 * field `_parent`.
 */
function underlyingSocket(stream: Socket): Socket {
  return (stream as { _parent?: Socket | null })._parent ?? stream;
}
