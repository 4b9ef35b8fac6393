/**
 * Name of a server: 1 to 64 characters of `A-Z a-z 0-9 . _ -`, starting with a letter or digit. It
 * is never reused in a cluster. A replacement gets a new name, because a fresh server under an old
 * identity could vote twice in a term (Raft §5.2, Diss. §3.8).
 */
export type NodeId = string;

/** Name of a cluster, set when it is bootstrapped. Same alphabet as {@link NodeId}. */
export type ClusterId = string;

/**
 * A random id generated for each data directory, so that a wiped or copied directory can be
 * detected.
 */
export type Incarnation = string;

/**
 * Identifies one bootstrap of a cluster, and so the log and all data that derive from it.
 * Separately bootstrapped servers have different origin ids, even under the same {@link ClusterId}.
 * Same alphabet as {@link NodeId}.
 */
export type OriginId = string;

/** Number of an election period (Raft §5.1): 0 before the first election, at most 2^53 - 1. */
export type Term = number;

/** Position in the replicated log: 1-based, 0 before the first entry, at most 2^53 - 1. */
export type LogIndex = number;

/** Identifies a request or stream on a connection. Chosen by the sender, at most 2^53 - 1. */
export type RequestId = number;

const IDENTIFIER = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/u;

/** Whether `text` can be a {@link NodeId}, {@link ClusterId} or {@link Incarnation}. */
export function isIdentifier(text: string): boolean {
  return IDENTIFIER.test(text);
}
