import { encodeTypedReply, readCallName } from "@quorate/wire";
import type { CallKind } from "./handler-runner.ts";
import { RECORD_HEADER_BYTES, splitRecords, writeRecord } from "./records.ts";

/** An outcome is what a command did: a record with its reply, and then its effects. */
export function encodeOutcome(reply: Uint8Array, effects: Uint8Array): Uint8Array {
  const outcome = Buffer.allocUnsafe(RECORD_HEADER_BYTES + reply.length + effects.length);
  outcome.set(effects, writeRecord(outcome, 0, reply));
  return outcome;
}

export function decodeOutcome(outcome: Uint8Array): { reply: Uint8Array; effects: Uint8Array } {
  const [reply = outcome] = splitRecords(outcome);
  return { reply, effects: outcome.subarray(RECORD_HEADER_BYTES + reply.length) };
}

/** The reply to a call that ended its thread. */
export function interruptedReply(kind: CallKind, call: Uint8Array, reason: string): Uint8Array {
  const message = `the ${kind} ${readCallName(call)} failed, and changed nothing: ${reason}`;
  return encodeTypedReply("failed", message);
}
