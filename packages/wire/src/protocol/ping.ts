/**
 * Keeps a connection alive and detects a dead peer. The receiver replies with a Pong immediately.
 */
export interface Ping {
  readonly type: "Ping";
  readonly nonce: number;
}

export interface Pong {
  readonly type: "Pong";
  readonly nonce: number;
  /**
   * How long the sender was busy since the previous Ping, in ms. This delay is not due to the
   * network. Absent means 0.
   */
  readonly busyMs?: number;
}
