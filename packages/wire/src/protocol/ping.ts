import * as t from "./codec/schema.ts";

/** Keeps a connection alive and detects a dead peer. The receiver replies with a Pong immediately. */
export type Ping = t.Of<typeof PING>;
export const PING = t.message("Ping", 0x03, { nonce: t.integer });

/** An integer field that decode errors report as `name`, without the message type as a prefix. */
const namedInteger = (name: string) =>
  t.decodedBy(t.integer, (value) => t.integer.decode(value, name));

export type Pong = t.Of<typeof PONG>;
export const PONG = t.message("Pong", 0x04, {
  nonce: namedInteger("nonce"),
  /**
   * How long the process that sends this Pong has been busy since the previous Ping, in ms. It lets
   * the other side tell a busy process from a slow network. Absent means 0.
   */
  busyMs: t.optional(namedInteger("busyMs"), 0),
  /** The sender's wall clock, in ms since 1970. Only a member's Pong to another member has it. */
  wallMs: t.optional(namedInteger("wallMs"), 0),
});
