import type { AppendEntries, LogIndex, RaftMessage, Term } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";

/** An AppendEntries in the connection's backlog, which is its queue of unsent bulk data. */
interface QueuedAppend {
  readonly term: Term;
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly lastIndex: LogIndex;
  readonly frameBytes: number;
}

/**
 * Decides the order in which messages are sent to one peer. Log entries and snapshot chunks wait in
 * a queue, and are sent in order. Heartbeats, votes and replies skip that queue, so that bulk data
 * on a slow link cannot trigger an election.
 */
export class PeerOutbox {
  #queuedAppends: QueuedAppend[] = [];
  #queuedBytes = 0;

  send(connection: Connection, message: RaftMessage): void {
    this.#forgetSentAppends(connection.backlogBytes);
    if (this.#isQueueSupersededBy(message)) {
      connection.discardBacklog();
      this.#forgetSentAppends(0);
    }
    if (message.type === "AppendEntries") this.#sendAppend(connection, message);
    // Use `connection.send`, which copies the chunk, because the snapshot's buffer is reused.
    else if (message.type === "InstallSnapshot") connection.send(message);
    else connection.sendUrgent(message);
  }

  #sendAppend(connection: Connection, message: AppendEntries): void {
    const { term, prevLogIndex, prevLogTerm, entries } = message;
    if (entries.length === 0) {
      const next = this.#queuedAppends[0];
      connection.sendUrgent(next === undefined ? message : heartbeatBefore(next, message));
      // A heartbeat from `heartbeatBefore` lets the follower commit only up to `next.prevLogIndex`.
      // If the leader has committed further, also queue the original heartbeat behind the entries.
      if (next === undefined || message.leaderCommit <= next.prevLogIndex) return;
    }
    // `sendShared` does not copy the entries' bytes, so all followers share them. That is safe,
    // because entries never change.
    const frameBytes = connection.sendShared(message);
    if (connection.backlogBytes === 0) return;
    const lastIndex = prevLogIndex + entries.length;
    this.#queuedAppends.push({ term, prevLogIndex, prevLogTerm, lastIndex, frameBytes });
    this.#queuedBytes += frameBytes;
  }

  /** Queued entries are superseded in a later term, or once the leader rewinds to retransmit them. */
  #isQueueSupersededBy(message: RaftMessage): boolean {
    const last = this.#queuedAppends.at(-1);
    if (last === undefined) return false;
    if (message.term > last.term) return true;
    return message.type === "AppendEntries" && message.prevLogIndex < last.lastIndex;
  }

  #forgetSentAppends(backlogBytes: number): void {
    for (let first = this.#queuedAppends[0]; first !== undefined; first = this.#queuedAppends[0]) {
      if (this.#queuedBytes - first.frameBytes < backlogBytes) return;
      this.#queuedBytes -= first.frameBytes;
      this.#queuedAppends.shift();
    }
  }
}

/**
 * Rewrites a heartbeat that overtakes the queued message `next`. The new heartbeat refers to the
 * entry just before the entries of `next`. The original refers to entries that the follower has not
 * received yet. The follower would reject that heartbeat, and the leader would send the entries
 * again (Raft §5.3).
 */
function heartbeatBefore(next: QueuedAppend, heartbeat: AppendEntries): AppendEntries {
  return { ...heartbeat, prevLogIndex: next.prevLogIndex, prevLogTerm: next.prevLogTerm };
}
