/*
 * A small gRPC client for etcd's API. It is used by `quorate import`, by the tests, and by the
 * verification script `npm run prove`.
 */
import type { ClientHttp2Session } from "node:http2";
import { connect } from "node:http2";

import { ClientCall, type CallOptions } from "./client-call.ts";
import type { Init } from "./message.ts";
import type { Method, MethodKind, MethodName, RequestOf, ResponseOf } from "./methods.ts";
import { METHODS } from "./methods.ts";
import { Code, EtcdError } from "./status.ts";

export interface EtcdClientOptions {
  /**
   * PEM-encoded certificates and key. Without `ca`, an `https://` endpoint is verified against the
   * system's CAs.
   */
  readonly tls?: {
    readonly ca?: string;
    readonly cert?: string | undefined;
    readonly key?: string | undefined;
  };
  /** An auth token, as returned by etcd's `Authenticate` call. */
  readonly token?: string;
  /** A larger response fails with `resourceExhausted` before it is buffered. Default: 256 MiB. */
  readonly responseMaxBytes?: number;
}

const RESPONSE_MAX_BYTES = 256 * 1024 * 1024;
const CALL_TIMEOUT_MS = 30_000;
/**
 * The HTTP/2 flow-control window. With the default of 64 KiB, a large response would need a round
 * trip per 64 KiB.
 */
const WINDOW_BYTES = 1024 * 1024;

/**
 * Talks to one endpoint, and never retries. It connects at the first call, and again at the first
 * call after a connection was lost. Every failure is an {@link EtcdError}.
 */
export class EtcdClient {
  /** `http://host:port` or `https://host:port`. */
  readonly url: string;
  /** The auth token that is sent with each call, or null for none. */
  token: string | null;
  readonly #options: EtcdClientOptions;
  /**
   * The open HTTP/2 sessions. There can be more than one: while a server shuts down gracefully, its
   * old session stays open until the calls on that session finish.
   */
  readonly #sessions = new Set<ClientHttp2Session>();
  #currentSession: ClientHttp2Session | null = null;

  /** `endpoint` is a URL, or `host:port`, which uses TLS if `options.tls` is given. */
  constructor(endpoint: string, options: EtcdClientOptions = {}) {
    const scheme = options.tls === undefined ? "http" : "https";
    this.url = endpoint.includes("://") ? endpoint : `${scheme}://${endpoint}`;
    this.token = options.token ?? null;
    this.#options = options;
  }

  /** Calls a unary method. The default timeout is 30 s. */
  async call<Name extends MethodName>(
    name: Name,
    request: Init<RequestOf<Name>>,
    options: CallOptions = {},
  ): Promise<ResponseOf<Name>> {
    const call = this.stream(name, { timeoutMs: CALL_TIMEOUT_MS, ...options });
    call.end(request);
    const response = await call.next();
    // Read once more, because the gRPC status arrives after the response and may be an error.
    if (response !== null && (await call.next()) === null) return response;
    call.cancel();
    throw new EtcdError(Code.internal, `${name} did not return exactly one response`);
  }

  /**
   * Opens a call, without a timeout by default. For the server-streaming `Observe` and `Snapshot`,
   * send the request with `end(request)`.
   */
  stream<Name extends MethodName>(
    name: Name,
    options: CallOptions = {},
  ): ClientCall<RequestOf<Name>, ResponseOf<Name>> {
    const method = METHODS[name] as Method<RequestOf<Name>, ResponseOf<Name>, MethodKind>;
    const metadata = { ...(this.token === null ? {} : { token: this.token }), ...options.metadata };
    const { responseMaxBytes = RESPONSE_MAX_BYTES } = this.#options;
    return new ClientCall(
      this.#getOrOpenSession(),
      method,
      { ...options, metadata },
      responseMaxBytes,
    );
  }

  /** Logs in, and keeps the token for later calls. */
  async authenticate(name: string, password: string, options: CallOptions = {}): Promise<void> {
    this.token = null;
    this.token = (await this.call("Authenticate", { name, password }, options)).token;
  }

  /** Drops the connection. Open calls fail with `unavailable`. */
  close(): void {
    for (const session of this.#sessions) session.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #getOrOpenSession(): ClientHttp2Session {
    const current = this.#currentSession;
    if (current !== null && !current.closed && !current.destroyed) return current;
    const settings = { initialWindowSize: WINDOW_BYTES };
    const session = connect(this.url, { ...this.#options.tls, settings, maxSessionMemory: 1024 });
    // Ignored here, because each open call also receives the error and reports it.
    session.on("error", () => undefined);
    session.once("connect", () => {
      if (!session.destroyed) session.setLocalWindowSize(4 * WINDOW_BYTES);
    });
    session.once("close", () => this.#sessions.delete(session));
    this.#sessions.add(session);
    this.#currentSession = session;
    return session;
  }
}
