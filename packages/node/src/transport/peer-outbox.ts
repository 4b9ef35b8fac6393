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

  /**
   * Whether `message` makes the queued entries obsolete. It does if it has a later term, or if the
   * leader has gone back to an earlier index to send those entries again.
   */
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
 * Adjusts a heartbeat that will be sent ahead of the queued message `next`. The heartbeat's
 * `prevLogIndex` refers to a queued entry, which the follower has not received yet. The follower
 * would reject the heartbeat, and the leader would send the entries again (Raft §5.3). So the
 * returned heartbeat uses the `prevLogIndex` and `prevLogTerm` of `next`.
 */
function heartbeatBefore(next: QueuedAppend, heartbeat: AppendEntries): AppendEntries {
  return { ...heartbeat, prevLogIndex: next.prevLogIndex, prevLogTerm: next.prevLogTerm };
}
