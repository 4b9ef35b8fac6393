import type { Acknowledged, NodeId, RaftMessage, Standing } from "@quorate/wire";
import type { LiveView } from "../raft/index.ts";

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

const NOTHING: Acknowledged = { term: 0, votedFor: null, lastIndex: 0, commitIndex: 0 };

/** The term, vote and log position that each peer has acknowledged as durable. */
export class Acknowledgements {
  readonly #nodeId: NodeId;
  readonly #stored: (id: NodeId) => Acknowledged | null;
  readonly #byPeer = new Map<NodeId, Writable<Acknowledged>>();

  /** `stored` returns what an earlier process of this node has recorded. */
  constructor(nodeId: NodeId, stored: (id: NodeId) => Acknowledged | null) {
    this.#nodeId = nodeId;
    this.#stored = stored;
  }

  get(id: NodeId): Acknowledged {
    return { ...this.#getOrCreate(id) };
  }

  /**
   * Records what a message acknowledges. Only messages that are sent after the sender's state is
   * durable count, so an ordinary crash never looks like data loss.
   */
  note(from: NodeId, message: RaftMessage, own: LiveView): void {
    const { term } = message;
    if (message.type === "AppendEntriesReply") {
      // In another term, this node's commit index may refer to other entries.
      const commitIndex = own.currentTerm === term ? own.commitIndex : 0;
      this.#advance(from, term, message.matchIndex, commitIndex);
    } else if (message.type === "AppendEntries") {
      const record = this.#advance(from, term, message.durableIndex ?? 0, message.leaderCommit);
      if (record !== null) record.votedFor = from;
    } else if (message.type === "InstallSnapshotReply" && message.installed) {
      this.#advance(from, term, message.lastIncludedIndex, message.lastIncludedIndex);
    } else if (message.type === "RequestVote") {
      const record = this.#advance(from, term, 0, 0);
      if (record !== null) record.votedFor = from;
    } else if (message.type === "RequestVoteReply") {
      const record = this.#advance(from, term, 0, 0);
      if (record !== null && message.voteGranted) record.votedFor = this.#nodeId;
    }
  }

  /** Returns null for a message of an earlier term. */
  #advance(id: NodeId, term: number, index: number, commit: number): Writable<Acknowledged> | null {
    const record = this.#getOrCreate(id);
    if (term < record.term) return null;
    if (term > record.term) Object.assign(record, { term, votedFor: null, lastIndex: 0 });
    record.lastIndex = Math.max(record.lastIndex, index);
    record.commitIndex = Math.max(record.commitIndex, Math.min(index, commit));
    return record;
  }

  #getOrCreate(id: NodeId): Writable<Acknowledged> {
    let record = this.#byPeer.get(id);
    if (record === undefined) {
      record = { ...(this.#stored(id) ?? NOTHING) };
      this.#byPeer.set(id, record);
    }
    return record;
  }
}

/**
 * Describes the durable state that a member has lost, or returns null. Compares its current term,
 * vote and log position (`now`) with what it acknowledged earlier (`before`). The leader of a later
 * term may have removed entries, unless they were committed (Raft §5.3).
 */
export function describeLoss(before: Acknowledged, now: Standing): string | null {
  if (now.term < before.term) return `it had reached term ${before.term}, and is in ${now.term}`;
  const isSameTerm = now.term === before.term;
  if (isSameTerm && before.votedFor !== null && now.votedFor !== before.votedFor) {
    return `it no longer has its vote for ${before.votedFor} in term ${before.term}`;
  }
  const requiredIndex = Math.max(before.commitIndex, isSameTerm ? before.lastIndex : 0);
  if (now.lastIndex >= requiredIndex) return null;
  return `it had acknowledged entry ${requiredIndex}, and its log ends at ${now.lastIndex}`;
}
