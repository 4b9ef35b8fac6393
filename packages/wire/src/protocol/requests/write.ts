/* What the writes to the store have in common. */
import { asInteger, asIntegerOrNull } from "../codec/checks.ts";
import type { Fields } from "../codec/codec.ts";
import { fieldOr, withoutDefaults } from "../codec/codec.ts";
import { asFields } from "../codec/records.ts";
import type { LogIndex, Term } from "../ids.ts";

/** Names a write within its session, so that it takes effect once however often it is sent. */
export interface SessionOperation {
  readonly sessionId: number;
  /** Counts the writes of the session: 1, 2, 3, … A repeated write keeps its number. */
  readonly serial: number;
  /** The client has the answers to every serial below this: they need not be kept. */
  readonly ackedBelow: number;
}

/**
 * Where a committed change stands: in the log, and in the store. A write that its session repeated
 * is told where the copy stands that took effect.
 */
export interface WritePosition {
  readonly index: LogIndex;
  readonly term: Term;
  /** The store's revision after the change. */
  readonly revision: number;
}

/** When a write takes effect. */
interface WriteCondition {
  /** Only where the key's modRevision is this; 0: only where there is no such key. Null: always. */
  readonly ifRevision: number | null;
  /** Null: sent twice it takes effect twice. */
  readonly session: SessionOperation | null;
}

/**
 * `fields` with those of the condition behind them: ifRevision|nil and session|nil. They may be
 * absent: nil.
 */
export function withCondition(fields: unknown[], write: WriteCondition): unknown[] {
  fields.push(write.ifRevision, sessionFields(write.session));
  return withoutDefaults(fields, [null, null]);
}

/** The condition whose fields begin at `at`. */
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
  // Each write has one: the names of its parts are put together only where one may be wrong.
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
