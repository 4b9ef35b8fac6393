import type { NodeId, RaftMessage } from "@quorate/wire";

/** {@link Transport.sendBulk} may drop a message if more than this is queued for the peer. */
export const BULK_QUEUE_MAX_BYTES: number = 4 * 1024 * 1024;

/**
 * Notifications from a transport to its node. They are asynchronous, never called from within
 * `send`.
 */
export interface TransportHandlers {
  /**
   * Delivers a message. `from` is the peer that identified itself in the connection's handshake.
   * The transport has checked only that `message` is well-formed, not that its contents are valid.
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
   * Like `send`, but on a separate channel, so that even a very large message never delays ordinary
   * ones.
   */
  sendBulk(to: NodeId, message: RaftMessage): void;
  /** Whether bulk data is known to be in flight to `to`, so that no reply can be expected yet. */
  isDelivering?(to: NodeId): boolean;
  /**
   * Whether the link to or from `peer` is slow and saturated with bulk data. If so, a silent peer
   * may well be alive: routers drop packets, and TCP needs several round trips to retransmit them.
   */
  isCongested?(peer: NodeId): boolean;
  /**
   * Writes the buffered messages to the network now, so that they leave before a disk write starts.
   */
  flush(): void;
  close(): Promise<void>;
}
