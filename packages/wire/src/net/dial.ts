import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";

import { decodeBody, encodeFrame } from "../protocol/codec/index.ts";
import { type Hello, PROTOCOL_VERSION } from "../protocol/hello.ts";
import { refuseOldRelease } from "../protocol/software-version.ts";
import { type Address, parseAddress } from "./address.ts";
import { afterTurns } from "./after-turns.ts";
import { ConnectionError } from "./connection-error.ts";
import { Connection, type ConnectionHandlers } from "./connection.ts";
import { FramedSocket, QUEUE_MAX_BYTES } from "./framed-socket.ts";
import type { KeepAliveOptions } from "./flow/keep-alive.ts";
import { HostNameDial } from "./host-name-dial.ts";
import type { ByteStream, NetworkStack, SecureDial } from "./network-stack.ts";
import { dialWithFallback, checkPlaintextFallback } from "./tls/plaintext-fallback.ts";
import { systemStack } from "./system-stack.ts";
import {
  checkNodeCertificate,
  refusedHelloError,
  serverCertificateError,
} from "./tls/tls-refusals.ts";
import type { RemoteCertificate, TlsSetup } from "./tls/tls-setup.ts";

export interface DialOptions {
  /** `host:port`. */
  readonly address: string;
  /**
   * The handshake message to send. It identifies the caller, and the node that the caller expects
   * to reach.
   */
  readonly hello: Hello;
  /**
   * The time limit for the TCP connection, the TLS handshake and the server's hello together. It
   * applies separately to each IP address that is tried, and excludes name resolution.
   */
  readonly connectTimeoutMs: number;
  /** The handlers are called only after the {@link Dialing.connected} promise is fulfilled. */
  readonly handlers: ConnectionHandlers;
  /** If absent, no Pings are sent, and an unresponsive server is not detected. */
  readonly keepAlive?: KeepAliveOptions;
  /** Limit of the send queue; beyond it the connection fails with `overflow`. Default: 16 MiB. */
  readonly queueMaxBytes?: number;
  /**
   * Enables TLS with Node.js's standard options. Unlike `security`, this option neither verifies
   * nor reports the node identity in the server's certificate.
   */
  readonly tls?: ConnectionOptions;
  /**
   * Alternative to `tls`: enables TLS 1.3, and verifies the server's node identity against its
   * certificate.
   */
  readonly security?: TlsSetup | undefined;
  /** Called with the connection before `connected` is fulfilled. */
  readonly onConnected?: ((connection: Connection) => void) | undefined;
  /** The sockets and timers to use. Default: the operating system's. */
  readonly stack?: NetworkStack;
}

/** A connection attempt in progress. */
export interface Dialing {
  /**
   * Fulfilled after the handshake.
   *
   * @throws ConnectionError if the attempt fails; the socket is closed.
   */
  readonly connected: Promise<Connection>;
  /**
   * Whether the TCP connection was accepted. This happens even if the remote process is paused or
   * stuck.
   */
  isAccepted(): boolean;
  /** Whether the host name is still being resolved. */
  isResolving?(): boolean;
  /**
   * Aborts the attempt, and rejects `connected` with a `closed` error. Has no effect once
   * `connected` has settled.
   */
  cancel(): void;
}

/** Connects to a node and exchanges hellos with it. */
export function dial(options: DialOptions): Dialing {
  const address = parseAddress(options.address);
  if (address === null) {
    const message = "not an address of the form host:port";
    const connected = Promise.reject(
      new ConnectionError("unresolved", options.address, { message }),
    );
    connected.catch(() => undefined);
    return { connected, isAccepted: () => false, cancel: () => undefined };
  }
  const { host, port } = address;
  const stack = options.stack ?? systemStack;
  const { resolver } = stack;
  if (resolver === undefined || isIP(host) !== 0) return dialAt(address, options);
  const tls = options.tls === undefined ? {} : { tls: { servername: host, ...options.tls } };
  return new HostNameDial({
    address: options.address,
    host,
    stack,
    resolver,
    dialAt: (ip, onAccepted) => dialAt({ host: ip, port }, { ...options, ...tls }, onAccepted),
  });
}

/**
 * Dials a single address. If the server does not speak TLS and `security` allows plaintext, dials
 * again without TLS.
 */
function dialAt(address: Address, options: DialOptions, onAccepted?: () => void): Dialing {
  const { security } = options;
  if (security === undefined) return dialOnce(address, options, null, onAccepted);
  return dialWithFallback(options.address, security, (isSecure) =>
    dialOnce(address, options, isSecure ? security : null, onAccepted),
  );
}

function dialOnce(
  address: Address,
  options: DialOptions,
  tls: TlsSetup | null,
  onAccepted?: () => void,
): Dialing {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  // A caller that cancels need not handle the rejection.
  promise.catch(() => undefined);
  let settled = false;
  let accepted = false;
  const stack = options.stack ?? systemStack;
  const secure: SecureDial | undefined =
    tls === null
      ? undefined
      : {
          material: tls.material(),
          address: options.address,
          hostName: parseAddress(options.address)?.host ?? address.host,
          verify: (certificate) => checkServerCertificate(certificate, options, null),
          onFailed: (error) => reject(error),
        };
  const socket = stack.connect(address, options.tls, secure);
  // Recorded here, because a closing socket no longer shows whether it had connected.
  socket.once("connect", () => {
    accepted = true;
    onAccepted?.();
  });
  const framed = handshake(
    socket,
    { ...options, stack, isSecure: tls !== null },
    {
      resolve: (connection) => {
        settled = true;
        options.onConnected?.(connection);
        resolve(connection);
      },
      reject,
    },
  );
  return {
    connected: promise,
    isAccepted: () => accepted,
    cancel: () => {
      const message = "the connection attempt was canceled";
      if (!settled) framed.destroy(new ConnectionError("closed", options.address, { message }));
    },
  };
}

type HandshakeOptions = DialOptions & { readonly stack: NetworkStack; readonly isSecure: boolean };

interface HandshakeCallbacks {
  resolve(connection: Connection): void;
  reject(error: ConnectionError): void;
}

function handshake(
  socket: ByteStream,
  options: HandshakeOptions,
  callbacks: HandshakeCallbacks,
): FramedSocket {
  const { address, connectTimeoutMs, stack } = options;
  const timer = afterTurns(stack, connectTimeoutMs, () => {
    const accepted = !socket.connecting;
    const problem = accepted ? "connected, but no handshake" : "no connection";
    const message = `${problem} within ${Math.round(connectTimeoutMs)} ms`;
    framed.destroy(new ConnectionError("timeout", address, { message, accepted }));
  });
  const framed = new FramedSocket(socket, {
    address,
    queueMaxBytes: options.queueMaxBytes ?? QUEUE_MAX_BYTES,
    stack,
    handlers: {
      onBody: (body) => {
        const remoteHello = readHello(body, socket, options);
        if (remoteHello instanceof ConnectionError) {
          framed.destroy(remoteHello);
          return;
        }
        timer.cancel();
        callbacks.resolve(createConnectionWithDeferredStart(framed, remoteHello, options));
      },
      onProtocolViolation: (error) => framed.destroy(error),
      onBatchEnd: () => undefined,
      onDrain: () => undefined,
      onClose: (error) => {
        timer.cancel();
        const message = "the connection closed before the hello";
        callbacks.reject(error ?? new ConnectionError("closed", address, { message }));
      },
    },
  });
  framed.write(encodeFrame(options.hello));
  framed.flush();
  return framed;
}

/**
 * Creates the connection, but starts it asynchronously, so that no handler runs before the caller
 * has received the connection.
 */
function createConnectionWithDeferredStart(
  framed: FramedSocket,
  remoteHello: Hello,
  options: HandshakeOptions,
): Connection {
  const connection = new Connection(framed, remoteHello, {
    stack: options.stack,
    keepAlive: options.keepAlive ?? null,
    readPauseBytes: Infinity,
  });
  framed.pause();
  options.stack.soon(() => connection.start(options.handlers));
  return connection;
}

function readHello(
  body: Uint8Array,
  socket: ByteStream,
  options: HandshakeOptions,
): Hello | ConnectionError {
  const { address, hello, security } = options;
  const reply = decodeBody(body);
  if (reply.type === "HelloRefused") return refusedHelloError(address, reply);
  if (reply.type !== "Hello") {
    const message = `its first message was ${reply.type}, not a hello`;
    return new ConnectionError("protocol", address, { message });
  }
  const message = checkHelloReply(reply, hello);
  if (message !== null) return new ConnectionError("protocol", address, { message });
  if (options.isSecure) {
    const error = checkServerCertificate(socket.remoteCertificate, options, reply);
    if (error !== null) return error;
  } else if (security !== undefined) {
    const reason = checkPlaintextFallback(security, reply.capabilities);
    if (reason !== null) return new ConnectionError("closed", address, { message: reason });
  }
  // A node checks its peers' releases when it admits them, and reports that as its own refusal.
  const refusal = hello.role === "client" ? refuseOldRelease(reply) : null;
  return refusal === null ? reply : refusedHelloError(address, refusal);
}

/**
 * Checks the server's certificate. Called twice: during the TLS handshake, with a null `reply`, and
 * again when the server's hello arrives. The first check accepts any node of the cluster. So if the
 * address belongs to the wrong node, that node still gets to reply, and the error can name it.
 */
function checkServerCertificate(
  certificate: RemoteCertificate | undefined,
  { address, hello, security }: DialOptions,
  reply: Hello | null,
): ConnectionError | null {
  const rejection =
    checkNodeCertificate(certificate, security?.clusterId ?? hello.clusterId, null) ??
    (reply === null ? null : checkNodeCertificate(certificate, reply.clusterId ?? "", reply.from));
  return rejection === null ? null : serverCertificateError(address, rejection);
}

/**
 * Verifies the server's protocol version, cluster and node id. The dialing side repeats the
 * server's own checks, because counting a vote from the wrong node would be unsafe.
 */
function checkHelloReply(reply: Hello, sent: Hello): string | null {
  if (reply.protocolVersion !== PROTOCOL_VERSION) {
    return `it speaks protocol version ${reply.protocolVersion}, not ${PROTOCOL_VERSION}`;
  }
  if (sent.clusterId !== null && reply.clusterId !== sent.clusterId) {
    return `it belongs to cluster ${reply.clusterId ?? "?"}, not ${sent.clusterId}`;
  }
  if (sent.to !== null && reply.from !== sent.to) {
    return `node ${reply.from} listens at this address, not ${sent.to}`;
  }
  return null;
}
