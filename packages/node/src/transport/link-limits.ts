/** Timeouts and limits of a link to a peer. Durations are in milliseconds, sizes in bytes. */
export interface PeerLinkLimits {
  readonly connectTimeoutMs: number;
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /** Pings measure the round-trip time. Silence for `silenceMs` closes the connection. */
  readonly pingIntervalMs: number;
  readonly silenceMs: number;
  /**
   * Retry delay after a rejection that only an operator can resolve.
   * It has a second use. While a peer is connected at an address other than its configured one, the
   * configured address is probed at this interval.
   */
  readonly refusedPauseMs: number;
  /** How long a removed member stays connected, so that it can learn of its removal. */
  readonly farewellMs: number;
  /** Maximum bytes queued for the peer. Further messages are dropped. */
  readonly queueMaxBytes: number;
  /** In slow mode (`--slow`): how long each incoming Raft message is delayed. */
  readonly messageDelayMs?: number;
}
