import type { HelloRefused, NodeId } from "@quorate/wire";

/** `evidence` completes the sentence. */
export function describeCopy(id: NodeId, evidence: string): string {
  return `${id} has lost its data, was restored from an older copy, or is a copy: ${evidence}`;
}

/** The refusal of a data directory that is, or once was, the member's own. */
export function copyRefusal(id: NodeId, message: string): HelloRefused {
  const remedy =
    `stop it; if the original ${id} is gone, run quorate member replace ${id}, ` +
    "or with auto-join start it on an empty data directory";
  return { type: "HelloRefused", code: "wrongIncarnation", message, remedy, isCopy: true };
}
