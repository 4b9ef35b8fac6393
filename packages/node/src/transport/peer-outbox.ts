import type { AppendEntries, LogIndex, RaftMessage, Term } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";

/** An AppendEntries in the connection's backlog. */
interface QueuedAppend {
  readonly term: Term;
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly lastIndex: LogIndex;
  readonly frameBytes: number;
}

/**
 * Decides the order in which messages leave for one peer. Entries and snapshot chunks queue, in order.
 * Heartbeats, votes and replies overtake them, so bulk data on a slow link causes no election.
 */
export class PeerOutbox {
  #queued: QueuedAppend[] = [];
  #queuedBytes = 0;

  send(connection: Connection, message: RaftMessage): void {
    this.#dropSent(connection.backlogBytes);
    if (this.#isSupersededBy(message)) {
      connection.discardBacklog();
      this.#dropSent(0);
    }
    if (message.type === "AppendEntries") this.#sendAppend(connection, message);
    // `send` copies the chunk, because the snapshot's buffer is reused.
    else if (message.type === "InstallSnapshot") connection.send(message);
    else connection.sendUrgent(message);
  }

  #sendAppend(connection: Connection, message: AppendEntries): void {
    const { term, prevLogIndex, prevLogTerm, entries } = message;
    if (entries.length === 0) {
      const next = this.#queued[0];
      connection.sendUrgent(next === undefined ? message : heartbeatBefore(next, message));
      // A follower commits no further than a message's last index, so it may also need the original
      // heartbeat, queued behind the entries.
      if (next === undefined || message.leaderCommit <= next.prevLogIndex) return;
    }
    // Entries never change: all followers are sent the same bytes.
    const frameBytes = connection.sendShared(message);
    if (connection.backlogBytes === 0) return;
    const lastIndex = prevLogIndex + entries.length;
    this.#queued.push({ term, prevLogIndex, prevLogTerm, lastIndex, frameBytes });
    this.#queuedBytes += frameBytes;
  }

  /** Queued entries are obsolete in a later term, or once the leader rewinds to retransmit them. */
  #isSupersededBy(message: RaftMessage): boolean {
    const last = this.#queued.at(-1);
    if (last === undefined) return false;
    if (message.term > last.term) return true;
    return message.type === "AppendEntries" && message.prevLogIndex < last.lastIndex;
  }

  #dropSent(backlogBytes: number): void {
    for (let first = this.#queued[0]; first !== undefined; first = this.#queued[0]) {
      if (this.#queuedBytes - first.frameBytes < backlogBytes) return;
      this.#queuedBytes -= first.frameBytes;
      this.#queued.shift();
    }
  }
}

/**
 * Rewrites a heartbeat that overtakes the queued message `next`, so that it refers to the entry
 * before `next`. Otherwise it would refer to entries that the follower has not received yet: the
 * follower would reject it, and the leader would send them again (Raft §5.3).
 */
function heartbeatBefore(next: QueuedAppend, heartbeat: AppendEntries): AppendEntries {
  return { ...heartbeat, prevLogIndex: next.prevLogIndex, prevLogTerm: next.prevLogTerm };
}
