/* Fields that all writes to the store share. */
import { asInteger, asIntegerOrNull } from "../../codec/checks.ts";
import type { Fields } from "../../codec/codec.ts";
import { fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asFields } from "../../codec/records.ts";
import type { LogIndex, Term } from "../../ids.ts";

/** Identifies a write within its session, so that it takes effect once however often it is sent. */
export interface SessionOperation {
  readonly sessionId: number;
  /** The write's sequence number in the session: 1, 2, 3, … A retry keeps its number. */
  readonly serial: number;
  /** The client has received the replies to all lower serials, so the cluster can discard them. */
  readonly ackedBelow: number;
}

/**
 * The position of a committed write in the log and in the store. A retry within a session gets the
 * position of the attempt that took effect.
 */
export interface WritePosition {
  readonly index: LogIndex;
  readonly term: Term;
  /** The store's revision after the change. */
  readonly revision: number;
}

/** The conditions under which a write takes effect. */
interface WriteCondition {
  /**
   * Write only if the key has this modRevision, or with 0 only if it does not exist. Null:
   * unconditionally.
   */
  readonly ifRevision: number | null;
  /** Without a session, a request that is sent twice takes effect twice. */
  readonly session: SessionOperation | null;
}

/** Appends ifRevision|nil and session|nil to `fields`. Trailing nils are omitted. */
export function withCondition(fields: unknown[], write: WriteCondition): unknown[] {
  fields.push(write.ifRevision, sessionFields(write.session));
  return withoutDefaults(fields, [null, null]);
}

/** Decodes the condition whose fields start at index `at`. */
export function conditionAt(fields: Fields, at: number, type: string): WriteCondition {
  return {
    ifRevision: asIntegerOrNull(fieldOr(fields, at, null), `${type}.ifRevision`),
    session: asSessionOperation(fieldOr(fields, at + 1, null), `${type}.session`),
  };
}

/** An array of sessionId, serial and ackedBelow, or nil. */
export function sessionFields(session: SessionOperation | null): readonly number[] | null {
  return session === null ? null : [session.sessionId, session.serial, session.ackedBelow];
}

export function asSessionOperation(value: unknown, field: string): SessionOperation | null {
  if (value === null) return null;
  const parts = asFields(value, field);
  const [sessionId, serial, ackedBelow] = parts;
  // Fast path for every write: field names are built only if a field may be invalid.
  if (isCount(sessionId) && isCount(serial) && isCount(ackedBelow)) {
    return { sessionId, serial, ackedBelow };
  }
  return {
    sessionId: asInteger(parts[0], `${field}.sessionId`),
    serial: asInteger(parts[1], `${field}.serial`),
    ackedBelow: asInteger(parts[2], `${field}.ackedBelow`),
  };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) > 0;
}
