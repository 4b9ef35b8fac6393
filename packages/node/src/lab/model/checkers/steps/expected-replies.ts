import type {
  AppendEntriesReply,
  InstallSnapshotReply,
  LogIndex,
  NodeId,
  RaftMessage,
  Term,
} from "@quorate/wire";
import type { Envelope, Output } from "../../../../raft/index.ts";
import { requireRule } from "./step.ts";

/** The reply that Figures 2 and 13 of the Raft paper prescribe. */
export type ExpectedReply = {
  readonly to: NodeId;
  readonly term: Term;
  /**
   * Whether the node must send this reply. If false, the node may omit the reply, or send a later
   * reply instead.
   */
  readonly isRequired: boolean;
} & (
  | { readonly type: "RequestVoteReply"; readonly voteGranted: boolean }
  | {
      readonly type: "PreVoteReply";
      readonly preVoteTerm: Term;
      readonly voteGranted: boolean;
    }
  | {
      readonly type: "AppendEntriesReply";
      readonly success: boolean;
      readonly prevLogIndex: LogIndex;
      /** The number of the leader's heartbeat round, copied from the request. */
      readonly round: number;
      readonly matchIndex: LogIndex;
      /**
       * A lower `matchIndex` that a follower may report instead, as backpressure, if it is far
       * behind in applying entries.
       */
      readonly throttledMatchIndex?: LogIndex;
      readonly conflictTerm: Term | null;
      /**
       * The highest `conflictIndex` that the reply may have. In a rejection, that index tells the
       * leader where to retry.
       */
      readonly conflictIndexMax: LogIndex;
    }
  | {
      readonly type: "InstallSnapshotReply";
      readonly lastIncludedIndex: LogIndex;
      readonly snapshotId: string;
      readonly nextOffset: number;
      readonly installed: boolean;
    }
);

const REPLY_TYPES: ReadonlySet<RaftMessage["type"]> = new Set<ExpectedReply["type"]>([
  "RequestVoteReply",
  "PreVoteReply",
  "AppendEntriesReply",
  "InstallSnapshotReply",
]);

/**
 * Checks the Raft replies of one node's process. Every reply sent must be expected, and no required
 * reply may be omitted.
 *
 * The Raft core outputs its disk writes in batches. Some replies must wait for a disk write, and
 * the core outputs those replies together with the batch. So the check for missing replies runs
 * whenever the core outputs a batch.
 */
export class ExpectedReplies {
  readonly #node: NodeId;
  #expected: ExpectedReply[] = [];
  /**
   * Expected replies for entries that are not in any write batch yet, and that another leader may
   * still overwrite.
   */
  readonly #repliesAwaitingBatch = new Set<ExpectedReply>();
  /** Expected replies that a later message supersedes. */
  readonly #superseded = new Set<ExpectedReply>();
  /** The log up to this index is durable, or is being written. */
  #lastBatchedIndex: LogIndex;

  constructor(node: NodeId, lastLogIndex: LogIndex) {
    this.#node = node;
    this.#lastBatchedIndex = lastLogIndex;
  }

  expect(reply: ExpectedReply): void {
    this.#expected.push(reply);
    const isBatched =
      reply.type !== "AppendEntriesReply" || reply.matchIndex <= this.#lastBatchedIndex;
    if (!isBatched) this.#repliesAwaitingBatch.add(reply);
  }

  /**
   * Call when the entries from `index` onward are truncated (Raft paper, Figure 2, AppendEntries
   * receiver rule 3). Truncated entries that were not yet in a write batch will never reach the
   * disk, so the node must not acknowledge them.
   */
  logTruncated(index: LogIndex): void {
    const dropped = this.#expected.filter((reply) => {
      const isTruncated = reply.type === "AppendEntriesReply" && reply.matchIndex >= index;
      return isTruncated && this.#repliesAwaitingBatch.has(reply);
    });
    this.#expected = this.#expected.filter((reply) => !dropped.includes(reply));
    // A dropped reply has already taken the place of those of earlier terms.
    for (const reply of this.#expected) {
      const isReplaced = dropped.some(({ to, term }) => to === reply.to && term > reply.term);
      if (isReplaced) this.#superseded.add(reply);
    }
    this.#lastBatchedIndex = Math.min(this.#lastBatchedIndex, index - 1);
  }

  /** Call when a snapshot that ends at `index` replaces the whole log (Raft §7). */
  snapshotInstalled(index: LogIndex): void {
    this.logTruncated(1);
    this.#lastBatchedIndex = index;
  }

  /** Call with each output of the Raft core. Checks the replies in that output. */
  outputTaken({ messages, messagesAfterPersist, persist }: Output): void {
    for (const { to, message } of messages) this.#checkSentReply(to, message);
    for (const envelope of messagesAfterPersist) {
      this.#checkSentReply(envelope.to, envelope.message);
      for (const reply of this.#expected) {
        if (isSupersededBy(reply, envelope)) this.#superseded.add(reply);
      }
    }
    if (persist === null) return;
    this.#lastBatchedIndex = persist.entries.at(-1)?.index ?? this.#lastBatchedIndex;
    // The output includes a write batch, so the core must have output every required reply by now.
    const missingReply = this.#expected.find((reply) => this.#isRequired(reply));
    requireRule(
      missingReply === undefined,
      () => `${this.#node} never sent the reply ${JSON.stringify(missingReply)}`,
    );
    this.#expected = [];
    this.#repliesAwaitingBatch.clear();
    this.#superseded.clear();
  }

  #isRequired(reply: ExpectedReply): boolean {
    return reply.isRequired && !this.#superseded.has(reply);
  }

  #checkSentReply(to: NodeId, message: RaftMessage): void {
    if (!REPLY_TYPES.has(message.type)) return;
    const matchesSentMessage = (reply: ExpectedReply): boolean =>
      reply.to === to && matches(reply, message);
    // If both a required and an optional reply match, count it as the required one.
    const requiredPosition = this.#expected.findIndex(
      (reply) => this.#isRequired(reply) && matchesSentMessage(reply),
    );
    const at =
      requiredPosition >= 0 ? requiredPosition : this.#expected.findIndex(matchesSentMessage);
    requireRule(
      at >= 0,
      () =>
        `${this.#node} replied to ${to} with ${JSON.stringify(message)}; expected one of ` +
        JSON.stringify(this.#expected.filter((reply) => reply.to === to)),
    );
    this.#expected.splice(at, 1);
  }
}

/**
 * Whether `message` makes the expected `reply` unnecessary. Both are waiting for a disk write. The
 * core may drop `reply` if `message` goes to the same server, and either has a later term or
 * repeats the same rejection.
 */
function isSupersededBy(reply: ExpectedReply, { to, message }: Envelope): boolean {
  if (reply.to !== to) return false;
  if (reply.term < message.term) return true;
  return (
    reply.type === "AppendEntriesReply" &&
    message.type === reply.type &&
    reply.round <= message.round &&
    matchesAppendReply({ ...reply, round: message.round }, message)
  );
}

function matches(reply: ExpectedReply, message: RaftMessage): boolean {
  if (reply.term !== message.term) return false;
  switch (reply.type) {
    case "RequestVoteReply":
      return message.type === reply.type && message.voteGranted === reply.voteGranted;
    case "PreVoteReply":
      return (
        message.type === reply.type &&
        message.preVoteTerm === reply.preVoteTerm &&
        message.voteGranted === reply.voteGranted
      );
    case "AppendEntriesReply":
      return message.type === reply.type && matchesAppendReply(reply, message);
    case "InstallSnapshotReply":
      return message.type === reply.type && matchesInstallSnapshotReply(reply, message);
  }
}

function matchesAppendReply(
  reply: Extract<ExpectedReply, { type: "AppendEntriesReply" }>,
  message: AppendEntriesReply,
): boolean {
  return (
    message.success === reply.success &&
    message.prevLogIndex === reply.prevLogIndex &&
    message.round === reply.round &&
    [reply.matchIndex, reply.throttledMatchIndex].includes(message.matchIndex) &&
    message.conflictTerm === reply.conflictTerm &&
    message.conflictIndex <= reply.conflictIndexMax
  );
}

function matchesInstallSnapshotReply(
  reply: Extract<ExpectedReply, { type: "InstallSnapshotReply" }>,
  message: InstallSnapshotReply,
): boolean {
  return (
    message.lastIncludedIndex === reply.lastIncludedIndex &&
    message.snapshotId === reply.snapshotId &&
    message.nextOffset === reply.nextOffset &&
    message.installed === reply.installed
  );
}
