import type { HelloRefused, NodeId } from "@quorate/wire";

/**
 * The message for a member that runs on a wiped, outdated or copied data directory. `evidence` says
 * how that was detected.
 */
export function describeLostOrCopiedData(id: NodeId, evidence: string): string {
  return `${id} has lost its data, was restored from an older copy, or is a copy: ${evidence}`;
}

/**
 * The handshake refusal for a node that runs on a copy, or an older state, of the member's data
 * directory.
 */
export function staleDataRefusal(id: NodeId, message: string): HelloRefused {
  const remedy =
    `stop it; if the original ${id} is gone, run quorate member replace ${id} NEW-ID HOST:PORT, ` +
    "or with auto-join start it on an empty data directory";
  return { type: "HelloRefused", code: "wrongIncarnation", message, remedy, isCopy: true };
}

/**
 * Whether the refusal says that the dialing node runs on a copied data directory, and must stop
 * taking part in Raft.
 */
export function isRefusedAsCopy({ code, isCopy }: HelloRefused): boolean {
  return isCopy === true && code === "wrongIncarnation";
}

/**
 * Whether the refusing node has withdrawn from Raft because it runs on a copied data directory
 * itself. Such a refusal says nothing about the dialing node.
 */
export function isFromCopy({ code, isCopy }: HelloRefused): boolean {
  return isCopy === true && code === "wrongNode";
}

/** The refusal's message and remedy in one line. */
export function describeRefusal({ message, remedy }: HelloRefused): string {
  return `${message}; ${remedy}`;
}
