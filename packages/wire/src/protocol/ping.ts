/** Keeps a connection alive and shows when the other side is gone; answered by a Pong at once. */
export interface Ping {
  readonly type: "Ping";
  readonly nonce: number;
}

export interface Pong {
  readonly type: "Pong";
  readonly nonce: number;
  /** How long the sender was busy since the previous Ping, in ms: a delay that is not the network's. Absent: 0. */
  readonly busyMs?: number;
}
