import { encodeTypedReply, readCallName } from "@quorate/wire";
import { NO_EFFECTS, type CallKind } from "./encoded-state.ts";
import { shiftExpiryTimes } from "./key-writes.ts";
import { endOfRecord, RECORD_HEADER_BYTES, writeRecord } from "../encoding/records.ts";

/** No record begins with this byte, because none is that long. */
const HAS_WRITES = 0xff;

export interface Outcome {
  readonly reply: Uint8Array;
  readonly effects: Uint8Array;
  /** Encoded by `KeyWrites`. */
  readonly writes: Uint8Array | null;
}

/**
 * An outcome is what a command did: a record with its reply, and then its effects. If it wrote keys,
 * `HAS_WRITES` and a record with those writes come first.
 */
export function encodeOutcome(
  reply: Uint8Array,
  effects: Uint8Array,
  writes: Uint8Array | null = null,
): Uint8Array {
  const replyAt = writes === null ? 0 : 1 + RECORD_HEADER_BYTES + writes.length;
  const outcome = Buffer.allocUnsafe(replyAt + RECORD_HEADER_BYTES + reply.length + effects.length);
  if (writes !== null) {
    outcome[0] = HAS_WRITES;
    writeRecord(outcome, 1, writes);
  }
  const effectsAt = writeRecord(outcome, replyAt, reply);
  outcome.set(effects, effectsAt);
  return outcome;
}

export function writesKeys(outcome: Uint8Array): boolean {
  return outcome[0] === HAS_WRITES;
}

export function countKeyWrites(outcome: Uint8Array): number {
  if (!writesKeys(outcome)) return 0;
  const end = endOfRecord(outcome, 1);
  let at = 1 + RECORD_HEADER_BYTES;
  let count = 0;
  while (at < end) {
    // Each write has two records.
    at = endOfRecord(outcome, endOfRecord(outcome, at));
    count += 1;
  }
  return count;
}

/** Changes the outcome in place, so that each TTL which its command has given ends this much later. */
export function postponeExpiries(outcome: Uint8Array, delayMs: number): void {
  if (delayMs === 0 || !writesKeys(outcome)) return;
  shiftExpiryTimes(outcome.subarray(1 + RECORD_HEADER_BYTES, endOfRecord(outcome, 1)), delayMs);
}

export function decodeOutcome(outcome: Uint8Array): Outcome {
  const replyAt = writesKeys(outcome) ? endOfRecord(outcome, 1) : 0;
  const effectsAt = endOfRecord(outcome, replyAt);
  return {
    reply: outcome.subarray(replyAt + RECORD_HEADER_BYTES, effectsAt),
    effects: effectsAt < outcome.length ? outcome.subarray(effectsAt) : NO_EFFECTS,
    writes: replyAt === 0 ? null : outcome.subarray(1 + RECORD_HEADER_BYTES, replyAt),
  };
}

/** The reply to a call that ended its process. */
export function interruptedReply(kind: CallKind, call: Uint8Array, reason: string): Uint8Array {
  const message = `the ${kind} ${readCallName(call)} failed, and changed nothing: ${reason}`;
  return encodeTypedReply("failed", message);
}
