import type { NodeId, RaftMessage } from "@quorate/wire";

/**
 * Notifications from a transport to its node. They are asynchronous, never called from within
 * `send`.
 */
export interface TransportHandlers {
  /**
   * `from` was established by the connection's handshake. `message` is only known to be
   * well-formed.
   */
  onMessage(from: NodeId, message: RaftMessage): void;
  /** All messages that arrived in this event loop iteration have been delivered. */
  onBatchEnd(): void;
  onPeerConnected(peer: NodeId): void;
  /**
   * The connection to `peer` was lost. If `refused`, reconnecting was refused immediately, so the
   * peer's process has exited. Otherwise its state is unknown.
   */
  onPeerDown(peer: NodeId, refused: boolean): void;
}

/**
 * Carries messages between servers. It may lose, duplicate, delay and reorder them (Raft §2); a
 * reconnect can do all four. It never blocks, and its memory is bounded: a message that does not
 * fit in a peer's queue is dropped.
 */
export interface Transport {
  start(handlers: TransportHandlers): void;
  /** Fire and forget. */
  send(to: NodeId, message: RaftMessage): void;
  /**
   * Fire and forget, on a separate channel: however large it is, it never delays other messages.
   */
  sendBulk(to: NodeId, message: RaftMessage): void;
  /** Whether bulk data is known to be in flight to `to`, so that no reply can be expected yet. */
  isDelivering?(to: NodeId): boolean;
  /**
   * Whether bulk data saturates a slow link used by messages to or from `peer`. If so, a silent
   * peer may well be alive: routers drop packets, and TCP needs several round trips to retransmit
   * them.
   */
  isCongested?(peer: NodeId): boolean;
  /**
   * Writes the buffered messages to the network now, so that they leave before a disk write starts.
   */
  flush(): void;
  close(): Promise<void>;
}
