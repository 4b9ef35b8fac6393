import type { ErrorReason, NodeId, Outcome, RequestErrorCode } from "@quorate/wire";
import { KEY_MAX_BYTES, REQUEST_ERRORS } from "@quorate/wire";

/** The reason why a request failed. */
export interface Refusal {
  readonly code: RequestErrorCode;
  readonly reason?: ErrorReason;
  /** The user who lacks a permission. */
  readonly user?: string | null;
  /** Default: `notApplied`. */
  readonly outcome?: Outcome;
  readonly leaderId?: NodeId | null;
  /** Default: the standard message for `code`. */
  readonly message?: string;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
}

/** Refuses a key that is empty or too long. */
export function keySizeRefusal(key: Uint8Array): Refusal {
  return key.length === 0
    ? { code: "invalid", message: "a key must not be empty" }
    : {
        code: "tooLarge",
        message: `a key has at most ${KEY_MAX_BYTES} bytes, not ${key.length}`,
      };
}

/** Refuses a read or watch at a revision that has been compacted. */
export function compactedRefusal(revision: number, compactRevision: number): Refusal {
  const message = `revision ${revision} is compacted: the oldest that can be read is ${compactRevision}`;
  return { code: "compacted", message, compactRevision };
}

/** The human-readable message for `code`. */
export function describeRefusal(code: RequestErrorCode, leaderId: NodeId | null): string {
  const { text } = REQUEST_ERRORS[code];
  return code === "notLeader" ? `${text}; ${leaderId ?? "another node"} is` : text;
}
