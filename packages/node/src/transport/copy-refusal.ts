import type { HelloRefused, NodeId } from "@quorate/wire";

/** `evidence` completes the sentence. */
export function describeCopy(id: NodeId, evidence: string): string {
  return `${id} has lost its data, was restored from an older copy, or is a copy: ${evidence}`;
}

/** The refusal of a data directory that is, or once was, the member's own. */
export function copyRefusal(id: NodeId, message: string): HelloRefused {
  const remedy =
    `stop it; if the original ${id} is gone, run quorate member replace ${id} NEW-ID HOST:PORT, ` +
    "or with auto-join start it on an empty data directory";
  return { type: "HelloRefused", code: "wrongIncarnation", message, remedy, isCopy: true };
}

/** Whether the refused node is a copy, and must exclude itself. */
export function excludesDialer({ code, isCopy }: HelloRefused): boolean {
  return isCopy === true && code === "wrongIncarnation";
}

/** Whether the refusing node is itself excluded, which says nothing about the refused one. */
export function isFromCopy({ code, isCopy }: HelloRefused): boolean {
  return isCopy === true && code === "wrongNode";
}

/** The reason and the repair in one line. */
export function describeRefusal({ message, remedy }: HelloRefused): string {
  return `${message}; ${remedy}`;
}
