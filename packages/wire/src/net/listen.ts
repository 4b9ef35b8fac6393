import type { TlsOptions } from "node:tls";

import type { Hello, HelloRefused } from "../protocol/hello.ts";
import { type ConnectionError, connectionErrorFrom } from "./connection-error.ts";
import { Connection, type ConnectionHandlers, type ConnectionSettings } from "./connection.ts";
import { type FramedSocket, QUEUE_MAX_BYTES } from "./framed-socket.ts";
import { Handshake, remoteAddressOf, TOO_MANY_CONNECTIONS } from "./handshake.ts";
import type { KeepAliveOptions } from "./keep-alive.ts";
import { ListenError } from "./listen-error.ts";
import type { ByteStream, NetworkStack, StreamServer } from "./network-stack.ts";
import { systemStack } from "./system-stack.ts";

/**
 * Sockets beyond the limit that may be open at once to receive a refusal. Further ones are closed
 * silently.
 */
const REFUSED_MAX = 32;

/** Default for `ListenOptions.keepAlive`. Detects clients that vanish without closing. */
const KEEP_ALIVE: KeepAliveOptions = { intervalMs: 5000, silenceMs: 20_000 };

/** Backpressure: while more than this is queued for a client, its requests are not read. */
const READ_PAUSE_BYTES: number = 1024 * 1024;

export interface ListenOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /**
   * Maximum number of open sockets, including those still in the handshake. Further ones are
   * refused.
   */
  readonly connectionsMax: number;
  /** A socket is closed if its handshake takes longer. */
  readonly helloTimeoutMs: number;
  /** Validates a well-formed hello of this protocol version, and returns the reply. */
  accept(hello: Hello, remoteAddress: string): HelloAnswer | Promise<HelloAnswer>;
  /** Called after the reply is queued. Messages may follow in the same turn. */
  onConnection(connection: Connection): ConnectionHandlers;
  /** Reports a socket that failed its handshake, for logging. */
  onRejected?(error: ConnectionError): void;
  /** Default: a Ping every 5 s, and a timeout after 20 s of silence. */
  readonly keepAlive?: KeepAliveOptions;
  /** Limit of a send queue; beyond it the connection fails with `overflow`. Default: 16 MiB. */
  readonly queueMaxBytes?: number;
  /** Enables TLS. */
  readonly tls?: TlsOptions;
  /** Default: the operating system's. */
  readonly stack?: NetworkStack;
}

/** The reply to a hello. */
export type HelloAnswer = Hello | HelloRefused;

/** A port that accepts connections. */
export interface Listener {
  readonly host: string;
  /** The bound port, also if 0 was requested. */
  readonly port: number;
  /** Connections that have completed the handshake. */
  readonly connections: ReadonlySet<Connection>;
  /**
   * Also listens on the same port of another local address.
   *
   * @throws ListenError if that address cannot be bound.
   */
  addHost(host: string): Promise<void>;
  /** Releases the port and closes every connection, gracefully if the other side cooperates. */
  close(): Promise<void>;
}

/**
 * Accepts connections on an address.
 *
 * @throws ListenError if the address cannot be bound.
 */
export async function listen(options: ListenOptions): Promise<Listener> {
  const port = new ListeningPort(options);
  await port.open();
  return port;
}

class ListeningPort implements Listener {
  readonly connections: Set<Connection> = new Set();
  readonly #options: ListenOptions;
  readonly #stack: NetworkStack;
  readonly #servers: StreamServer[] = [];
  readonly #settings: ConnectionSettings;
  /** Every accepted socket, including those still in a handshake. */
  readonly #sockets: Set<ByteStream> = new Set();
  readonly #handshakes: Set<Handshake> = new Set();
  #refusedCount = 0;
  #closing: Promise<void> | null = null;
  #address: { host: string; port: number };

  constructor(options: ListenOptions) {
    this.#options = options;
    this.#address = { host: options.host, port: options.port };
    this.#stack = options.stack ?? systemStack;
    this.#settings = {
      stack: this.#stack,
      keepAlive: options.keepAlive ?? KEEP_ALIVE,
      readPauseBytes: READ_PAUSE_BYTES,
    };
  }

  get host(): string {
    return this.#address.host;
  }

  get port(): number {
    return this.#address.port;
  }

  async open(): Promise<void> {
    const { host, port } = this.#options;
    this.#address = { host, port: await this.#bind(host, port) };
  }

  async addHost(host: string): Promise<void> {
    await this.#bind(host, this.port);
  }

  async #bind(host: string, port: number): Promise<number> {
    const server = this.#createServer();
    try {
      const taken = await server.listen({ host, port });
      if (this.#closing === null) this.#servers.push(server);
      else await server.close();
      return taken;
    } catch (cause) {
      if (!(cause instanceof Error)) throw cause;
      throw new ListenError(cause, { host, port });
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const closed = Promise.all(this.#servers.map((server) => server.close()));
    for (const connection of this.connections) connection.close();
    for (const handshake of this.#handshakes) handshake.abort();
    this.#destroyRest();
    await closed;
  }

  /** Destroys the sockets that no Connection owns: refused ones and unfinished TLS handshakes. */
  #destroyRest(): void {
    if (this.connections.size > 0) return;
    for (const socket of this.#sockets) socket.destroy();
  }

  #createServer(): StreamServer {
    const { tls, helloTimeoutMs, connectionsMax } = this.#options;
    return this.#stack.createServer(
      {
        socketsMax: connectionsMax + REFUSED_MAX,
        tls: tls === undefined ? undefined : { handshakeTimeout: helloTimeoutMs, ...tls },
      },
      {
        onSocket: (socket) => this.#track(socket),
        onStream: (stream) => this.#admit(stream),
        onHandshakeFailed: (error, socket) =>
          this.#reject(connectionErrorFrom(error, remoteAddressOf(socket))),
        onAcceptFailed: (error) => this.#reject(connectionErrorFrom(error, "accept")),
      },
    );
  }

  #track(socket: ByteStream): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
  }

  #reject(error: ConnectionError): void {
    this.#options.onRejected?.(error);
  }

  #admit(socket: ByteStream): void {
    const handshake = new Handshake(socket, {
      helloTimeoutMs: this.#options.helloTimeoutMs,
      queueMaxBytes: this.#options.queueMaxBytes ?? QUEUE_MAX_BYTES,
      stack: this.#stack,
      accept: (hello, remoteAddress) => this.#options.accept(hello, remoteAddress),
      onRejected: (error) => this.#reject(error),
      onAccepted: (framed, hello) => {
        this.#handshakes.delete(handshake);
        this.#connect(socket, framed, hello);
      },
    });
    this.#handshakes.add(handshake);
    socket.once("close", () => this.#handshakes.delete(handshake));
    if (this.#sockets.size - this.#refusedCount > this.#options.connectionsMax) {
      this.#refusedCount += 1;
      socket.once("close", () => (this.#refusedCount -= 1));
      handshake.refuse(TOO_MANY_CONNECTIONS);
    }
  }

  #connect(socket: ByteStream, framed: FramedSocket, hello: Hello): void {
    const connection = new Connection(framed, hello, this.#settings);
    this.connections.add(connection);
    socket.once("close", () => {
      this.connections.delete(connection);
      if (this.#closing !== null) this.#destroyRest();
    });
    connection.start(this.#options.onConnection(connection));
  }
}
