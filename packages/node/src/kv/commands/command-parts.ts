import type { SessionOperation } from "@quorate/wire";
import { readUint64, setSafeInteger } from "../encoding/integers.ts";
import type { DecodedCommand } from "./kv-command.ts";
import { isValidSessionOperation } from "./kv-command.ts";

/* Parts shared by the layouts in command-codec.ts. */

/** Version, kind, flags, and cluster time. */
export const HEADER_BYTES = 11;
export const SESSION_BYTES = 24;
export const FLAG_CONDITION = 1;
export const FLAG_SESSION = 2;
/**
 * Set if the body of a txn is a guarded write: the compact encoding of a compare-and-swap on one
 * key.
 */
export const FLAG_GUARDED = 4;

/** Allocates the buffer for an encoded command. The buffer need not be zero-filled. */
export type Allocate = (sizeBytes: number) => Uint8Array;

/** The fields at the start of a command. */
export interface Header {
  readonly version: number;
  readonly kind: number;
  readonly flags: number;
  readonly clusterTimeMs: number;
}

export function writeHeader(view: DataView, at: number, header: Header): void {
  view.setUint8(at, header.version);
  view.setUint8(at + 1, header.kind);
  view.setUint8(at + 2, header.flags);
  setSafeInteger(view, at + 3, header.clusterTimeMs);
}

export function writeSession(view: DataView, at: number, session: SessionOperation): void {
  setSafeInteger(view, at, session.sessionId);
  setSafeInteger(view, at + 8, session.serial);
  setSafeInteger(view, at + 16, session.ackedBelow);
}

export function readSession(data: Uint8Array, at: number): SessionOperation | "bad" {
  const sessionId = readUint64(data, at);
  const serial = readUint64(data, at + 8);
  const ackedBelow = readUint64(data, at + 16);
  const operation = { sessionId, serial, ackedBelow };
  const isSafe = Number.isSafeInteger(sessionId) && Number.isSafeInteger(serial);
  return isSafe && isValidSessionOperation(operation) ? operation : "bad";
}

export function invalid(reason: string): Extract<DecodedCommand, { readonly kind: "invalid" }> {
  return { kind: "invalid", reason };
}
