import * as t from "./codec/schema.ts";

/** Capability of a node or client that reassembles {@link Fragment}s. */
export const FRAGMENTS_CAPABILITY = "fragments";

/**
 * One chunk of a large frame. Other frames may be sent between fragments, so a heartbeat or a Ping
 * never waits behind a whole large message.
 */
export type Fragment = t.Of<typeof FRAGMENT>;
export const FRAGMENT = t.message("Fragment", 0x05, {
  /** Starts a new frame. If an earlier frame is still incomplete, the sender has abandoned it. */
  isFirst: t.boolean,
  /**
   * The sender's latest round-trip time in whole ms, which shows how slow the link is under this
   * load.
   */
  roundTripMs: t.integer,
  /** The next bytes of the frame. The first fragment begins with the frame's length prefix. */
  data: t.bytes,
});
