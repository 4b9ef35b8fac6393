import type { ConnectionError, NetworkStack } from "@quorate/wire/net";
import type { ClientRequest, RequestId } from "@quorate/wire";

/**
 * The upper limit of the connect timeout. Waiting longer would be useless, because a node closes
 * any connection whose handshake takes longer than this.
 */
const CONNECT_MAX_MS = 5000;

/** Adapts a client's timeouts for one node to the measured round trip time. */
export class LinkTiming {
  /** The timeout of the next dial, including the TLS and protocol handshakes. */
  connectTimeoutMs: number;
  /**
   * The shortest round trip on the current connection. The minimum is used because stalls only ever
   * lengthen a sample.
   */
  roundTripMs = 0;
  readonly #stack: NetworkStack;
  readonly #minConnectTimeoutMs: number;
  #dialedAtMs = 0;
  #timedRequest: { readonly requestId: RequestId; readonly sentAtMs: number } | null = null;

  constructor(stack: NetworkStack, connectTimeoutMs: number) {
    this.#stack = stack;
    this.#minConnectTimeoutMs = connectTimeoutMs;
    this.connectTimeoutMs = connectTimeoutMs;
  }

  onDialStarted(): void {
    this.#dialedAtMs = this.#stack.nowMs();
    this.roundTripMs = 0;
  }

  onConnected(): void {
    this.roundTripMs = this.#stack.nowMs() - this.#dialedAtMs;
    this.connectTimeoutMs = Math.min(
      Math.max(this.#minConnectTimeoutMs, 2 * this.roundTripMs),
      CONNECT_MAX_MS,
    );
  }

  /**
   * Doubles the connect timeout after a handshake has timed out. It stays unchanged if the host
   * never accepted the connection, because a longer timeout would delay noticing that the host is
   * back.
   */
  onDialFailed({ kind, accepted }: ConnectionError): void {
    if (kind !== "timeout" || !accepted) return;
    this.connectTimeoutMs = Math.min(2 * this.connectTimeoutMs, CONNECT_MAX_MS);
  }

  onRequestSent({ type, requestId }: ClientRequest): void {
    if (type === "Status") this.#timedRequest = { requestId, sentAtMs: this.#stack.nowMs() };
  }

  onReply(requestId: RequestId): void {
    if (this.#timedRequest?.requestId !== requestId) return;
    this.roundTripMs = Math.min(
      this.roundTripMs,
      this.#stack.nowMs() - this.#timedRequest.sentAtMs,
    );
  }
}
