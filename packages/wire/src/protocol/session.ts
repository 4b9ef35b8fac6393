/* The session id and sequence number that deduplicate a write (Diss. §6.3). */
import { asUncheckedArray } from "./codec/checks.ts";
import * as t from "./codec/schema.ts";

/** Identifies a write within its session, so that it takes effect once however often it is sent. */
export interface SessionOperation extends t.Of<typeof SESSION_OPERATION> {}
export const SESSION_OPERATION = t.tuple("session", {
  sessionId: t.integer,
  /** The write's sequence number in the session: 1, 2, 3, … A retry keeps its number. */
  serial: t.integer,
  /**
   * The client has received the reply to every write whose `serial` is below this number, so the
   * cluster can discard those stored replies.
   */
  ackedBelow: t.integer,
});

/** Without a session, a request that is sent twice takes effect twice. */
export const SESSION: t.Field<SessionOperation | null> = {
  ...t.nullable(SESSION_OPERATION),
  // Hand-written for speed, because every write has this field.
  encode: (session) =>
    session === null ? null : [session.sessionId, session.serial, session.ackedBelow],
  decode: (value, name) => {
    if (value === null) return null;
    const [sessionId, serial, ackedBelow] = asUncheckedArray(value, name);
    const isValid =
      isPositiveInteger(sessionId) && isPositiveInteger(serial) && isPositiveInteger(ackedBelow);
    return isValid ? { sessionId, serial, ackedBelow } : SESSION_OPERATION.decode(value, name);
  },
};

function isPositiveInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) > 0;
}
