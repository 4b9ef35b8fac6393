import type { HelloRefused } from "../protocol/hello.ts";
import { QuorateError } from "../protocol/errors.ts";
import type { TlsFailure } from "./tls/tls-setup.ts";

export const CONNECTION_ERROR_KINDS = [
  "refused",
  "timeout",
  "unresolved",
  "reset",
  "silent",
  "protocol",
  "helloRefused",
  "closed",
  "overflow",
] as const;

/**
 * Why a connection failed or ended. A hello is the handshake message that each side sends first.
 * - `refused`: no process listens at the address.
 * - `timeout`: connecting or the handshake took too long; the host is unreachable, or the process
 * hangs.
 * - `unresolved`: the address is malformed, or its host name does not resolve.
 * - `reset`: the other side or the network broke the connection.
 * - `silent`: connected, but nothing was received within the keep-alive timeout.
 * - `protocol`: the other side violated the protocol.
 * - `helloRefused`: the hello was refused, or TLS could not be established; the error's `refusal`
 * field has the reason and a suggested fix.
 * - `closed`: the other side closed the connection gracefully.
 * - `overflow`: the other side reads too slowly, or not at all.
 */
export type ConnectionErrorKind = (typeof CONNECTION_ERROR_KINDS)[number];

/** A connection failed or broke. Requests that were sent on it may or may not have taken effect. */
export class ConnectionError extends QuorateError {
  override readonly name = "ConnectionError";
  override readonly code: ConnectionErrorKind;
  /** `host:port` of the other side. */
  readonly address: string;
  /** The other side's reply if the kind is `helloRefused`; otherwise null. */
  readonly refusal: HelloRefused | null;
  /** For kind `timeout`: whether the TCP connection was accepted, which suggests a hung process. */
  readonly accepted: boolean;
  /**
   * For kind `helloRefused`: why TLS could not be established. Null for any other failure. Retrying
   * does not fix a TLS failure.
   */
  readonly tlsFailure?: TlsFailure | null;

  constructor(
    kind: ConnectionErrorKind,
    address: string,
    details: {
      message: string;
      cause?: unknown;
      refusal?: HelloRefused;
      accepted?: boolean;
      tlsFailure?: TlsFailure | null;
    },
  ) {
    super(
      `${address}: ${details.message}`,
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.code = kind;
    this.address = address;
    this.refusal = details.refusal ?? null;
    this.accepted = details.accepted ?? false;
    this.tlsFailure = details.tlsFailure ?? null;
  }

  /** The same as `code`. */
  get kind(): ConnectionErrorKind {
    return this.code;
  }
}

const KIND_BY_SYSTEM_CODE: Readonly<Record<string, ConnectionErrorKind>> = {
  ECONNREFUSED: "refused",
  ENOENT: "refused",
  ETIMEDOUT: "timeout",
  EHOSTUNREACH: "timeout",
  EHOSTDOWN: "timeout",
  ENETUNREACH: "timeout",
  ENETDOWN: "timeout",
  ENOTFOUND: "unresolved",
  EAI_AGAIN: "unresolved",
  EAI_FAIL: "unresolved",
  EADDRNOTAVAIL: "unresolved",
  ERR_SOCKET_BAD_PORT: "unresolved",
};

const MESSAGE_BY_KIND: Partial<Record<ConnectionErrorKind, string>> = {
  refused: "connection refused",
  timeout: "no connection in time",
  unresolved: "the address does not resolve",
  reset: "the connection broke",
};

/** Converts a socket error of the operating system. */
export function connectionErrorFrom(error: Error, address: string): ConnectionError {
  if (error instanceof ConnectionError) return error;
  const systemCode = "code" in error && typeof error.code === "string" ? error.code : "";
  const kind = isTlsError(systemCode) ? "protocol" : (KIND_BY_SYSTEM_CODE[systemCode] ?? "reset");
  // Prefer `reason`, because OpenSSL's full message is cluttered with addresses and source file
  // names.
  const reason = "reason" in error && typeof error.reason === "string" ? error.reason : null;
  const text = MESSAGE_BY_KIND[kind] ?? (reason === null ? error.message : `TLS failed: ${reason}`);
  const detail = systemCode === "" ? error.message : systemCode;
  return new ConnectionError(kind, address, { message: `${text} (${detail})`, cause: error });
}

function isTlsError(systemCode: string): boolean {
  return /^(?:ERR_SSL|ERR_TLS|EPROTO$|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO)/u.test(systemCode);
}
