/** Among the capabilities of a node or client that reassembles {@link Fragment}s. */
export const FRAGMENTS_CAPABILITY = "fragments";

/**
 * The next bytes of a large frame, length prefix included. Other frames may come between two
 * fragments, so a heartbeat or a Ping never waits for the whole of a large message.
 */
export interface Fragment {
  readonly type: "Fragment";
  /** It begins a frame. An earlier frame that is still incomplete was abandoned by its sender. */
  readonly isFirst: boolean;
  /** The newest round trip that the sender measured, in whole ms: it shows how slow the link is under this load. */
  readonly roundTripMs: number;
  readonly data: Uint8Array;
}
