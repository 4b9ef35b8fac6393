/** Capability of a node or client that reassembles {@link Fragment}s. */
export const FRAGMENTS_CAPABILITY = "fragments";

/**
 * A chunk of a large frame, including its length prefix. Other frames may be sent between
 * fragments, so a heartbeat or a Ping never waits behind a whole large message.
 */
export interface Fragment {
  readonly type: "Fragment";
  /** Starts a new frame. If an earlier frame is still incomplete, the sender has abandoned it. */
  readonly isFirst: boolean;
  /**
   * The sender's latest round-trip time in whole ms, which shows how slow the link is under this
   * load.
   */
  readonly roundTripMs: number;
  readonly data: Uint8Array;
}
