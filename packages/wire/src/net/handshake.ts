import { decodeBody, encodeFrame } from "../protocol/codec/index.ts";
import {
  type Hello,
  type HelloRefused,
  PROTOCOL_VERSION,
  TLS_CAPABILITY,
} from "../protocol/hello.ts";
import { formatAddress } from "./address.ts";
import { ConnectionError } from "./connection-error.ts";
import { FramedSocket } from "./framed-socket.ts";
import type { ByteStream, NetworkStack, StackTimer } from "./network-stack.ts";

export interface HandshakeOptions {
  readonly helloTimeoutMs: number;
  /** How much of `helloTimeoutMs` has already passed. */
  readonly elapsedMs: number;
  readonly queueMaxBytes: number;
  readonly stack: NetworkStack;
  /** Whether the port accepts TLS. If so, the hello reply lists the TLS capability. */
  readonly hasTls: boolean;
  accept(hello: Hello, remoteAddress: string): Hello | HelloRefused | Promise<Hello | HelloRefused>;
  /**
   * Called once the reply to the hello has been queued. This callback takes ownership of the
   * socket.
   */
  onAccepted(socket: FramedSocket, remoteHello: Hello): void;
  onRejected(error: ConnectionError): void;
}

/**
 * The server's side of the handshake. The client opens with a `Hello` message, and the server
 * replies with its own `Hello` or a refusal. This class owns the accepted socket until that reply
 * is queued.
 */
export class Handshake {
  readonly #options: HandshakeOptions;
  readonly #socket: FramedSocket;
  readonly #timer: StackTimer;
  #state: "waiting" | "validating" | "over" = "waiting";

  constructor(socket: ByteStream, options: HandshakeOptions) {
    this.#options = options;
    this.#timer = options.stack.after(options.helloTimeoutMs - options.elapsedMs, () =>
      this.#onTimeout(),
    );
    this.#socket = new FramedSocket(socket, {
      address: remoteAddressOf(socket),
      queueMaxBytes: options.queueMaxBytes,
      stack: options.stack,
      handlers: {
        onBody: (body) => this.#receive(body),
        onProtocolViolation: (error) => this.#sendRefusalAndClose(HELLO_EXPECTED, error),
        onBatchEnd: () => undefined,
        onDrain: () => undefined,
        onClose: (error) => this.#onClosed(error),
      },
    });
  }

  /** Replies with `refusal`, then closes. */
  refuseHello(refusal: HelloRefused): void {
    const message = `${refusal.message} (${refusal.code})`;
    const error = new ConnectionError("helloRefused", this.#socket.address, { message, refusal });
    this.#sendRefusalAndClose(refusal, error);
  }

  /** Closes immediately. */
  abort(): void {
    this.#socket.destroy(null);
  }

  #receive(body: Uint8Array): void {
    const message = decodeBody(body);
    if (message.type !== "Hello" || this.#state !== "waiting") {
      const text = `its first message was ${message.type}, not a hello`;
      const error = new ConnectionError("protocol", this.#socket.address, { message: text });
      this.#sendRefusalAndClose(HELLO_EXPECTED, error);
      return;
    }
    const reply =
      message.protocolVersion === PROTOCOL_VERSION
        ? this.#options.accept(message, this.#socket.address)
        : VERSION_MISMATCH;
    if (reply instanceof Promise) {
      this.#state = "validating";
      reply.then(
        (resolved) => this.#reply(message, resolved),
        (error: unknown) => this.#onValidationError(error),
      );
    } else {
      this.#reply(message, reply);
    }
  }

  #reply(hello: Hello, reply: Hello | HelloRefused): void {
    if (this.#state === "over") return;
    if (reply.type === "HelloRefused") {
      this.refuseHello(reply);
      return;
    }
    this.#state = "over";
    this.#timer.cancel();
    const capabilities = [...reply.capabilities, ...(this.#options.hasTls ? [TLS_CAPABILITY] : [])];
    this.#socket.write(encodeFrame({ ...reply, capabilities }));
    this.#options.onAccepted(this.#socket, hello);
  }

  #onValidationError(cause: unknown): void {
    const message = "its hello could not be validated";
    this.#socket.destroy(new ConnectionError("closed", this.#socket.address, { message, cause }));
  }

  #sendRefusalAndClose(refusal: HelloRefused, error: ConnectionError): void {
    this.#state = "over";
    this.#socket.write(encodeFrame(refusal));
    this.#socket.end(error);
  }

  #onTimeout(): void {
    const message = `connected, but no handshake within ${Math.round(this.#options.helloTimeoutMs)} ms`;
    this.#socket.destroy(new ConnectionError("timeout", this.#socket.address, { message }));
  }

  #onClosed(error: ConnectionError | null): void {
    this.#timer.cancel();
    this.#state = "over";
    if (error !== null) this.#options.onRejected(error);
  }
}

/** `host:port` of the other side, or `?` if the socket is already closed. */
export function remoteAddressOf(socket: ByteStream): string {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined || remotePort === undefined) return "?";
  return formatAddress({ host: remoteAddress, port: remotePort });
}

const HELLO_EXPECTED: HelloRefused = {
  type: "HelloRefused",
  code: "helloExpected",
  message: "the first frame must be a hello",
  remedy: "connect with a Quorate client: this port speaks no other protocol",
};

const VERSION_MISMATCH: HelloRefused = {
  type: "HelloRefused",
  code: "protocolVersion",
  message: `this node speaks protocol version ${PROTOCOL_VERSION}`,
  remedy: "use a client and nodes of the same major version",
};

/** The reply to a connection beyond the listener's limit. */
export const TOO_MANY_CONNECTIONS: HelloRefused = {
  type: "HelloRefused",
  code: "tooManyConnections",
  message: "this node has reached its connection limit",
  remedy: "close idle clients, connect to another node, or raise the node's limit",
};
