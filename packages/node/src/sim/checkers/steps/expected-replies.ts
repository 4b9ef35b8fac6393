import type {
  AppendEntriesReply,
  InstallSnapshotReply,
  LogIndex,
  NodeId,
  RaftMessage,
  Term,
} from "@quorate/wire";
import type { Envelope, Output } from "../../../raft/index.ts";
import { requireRule } from "./step.ts";

/** The reply that Figures 2 and 13 prescribe. */
export type ExpectedReply = {
  readonly to: NodeId;
  readonly term: Term;
  /** The reply is required. Otherwise it may be omitted, or superseded by a later one. */
  readonly isOwed: boolean;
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
      readonly round: number;
      readonly matchIndex: LogIndex;
      /** What a follower may acknowledge instead, if it is far behind with applying. */
      readonly heldBackIndex?: LogIndex;
      readonly conflictTerm: Term | null;
      /** The highest index that the conflict hint may have. */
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

const ANSWERS: ReadonlySet<RaftMessage["type"]> = new Set<ExpectedReply["type"]>([
  "RequestVoteReply",
  "PreVoteReply",
  "AppendEntriesReply",
  "InstallSnapshotReply",
]);

/**
 * The replies that one process must send. Every reply sent must be expected, and no required reply
 * may be omitted. A reply that waits for the disk leaves the core with the batch it depends on.
 */
export class ExpectedReplies {
  readonly #node: NodeId;
  #expected: ExpectedReply[] = [];
  /** Expected replies for entries in no batch yet, which another leader may still overwrite. */
  readonly #unhanded = new Set<ExpectedReply>();
  /** Expected replies that a later message supersedes. */
  readonly #covered = new Set<ExpectedReply>();
  /** The log up to this index is durable, or is being written. */
  #handedIndex: LogIndex;

  constructor(node: NodeId, lastLogIndex: LogIndex) {
    this.#node = node;
    this.#handedIndex = lastLogIndex;
  }

  expect(answer: ExpectedReply): void {
    this.#expected.push(answer);
    const isHanded = answer.type !== "AppendEntriesReply" || answer.matchIndex <= this.#handedIndex;
    if (!isHanded) this.#unhanded.add(answer);
  }

  /**
   * The log is truncated from `index` on. Truncated entries that were in no batch will never reach
   * the disk, so they must not be acknowledged (Raft Figure 2, AppendEntries 3).
   */
  cut(index: LogIndex): void {
    this.#expected = this.#expected.filter((answer) => {
      const isCut = answer.type === "AppendEntriesReply" && answer.matchIndex >= index;
      return !isCut || !this.#unhanded.has(answer);
    });
    this.#handedIndex = Math.min(this.#handedIndex, index - 1);
  }

  /** A snapshot that ends at `index` replaces the whole log (Raft §7). */
  startedAfter(index: LogIndex): void {
    this.cut(1);
    this.#handedIndex = index;
  }

  outputTaken({ messages, messagesAfterPersist, persist }: Output): void {
    for (const { to, message } of messages) this.#sent(to, message);
    for (const envelope of messagesAfterPersist) {
      this.#sent(envelope.to, envelope.message);
      for (const answer of this.#expected) {
        if (isCoveredBy(answer, envelope)) this.#covered.add(answer);
      }
    }
    if (persist === null) return;
    this.#handedIndex = persist.entries.at(-1)?.index ?? this.#handedIndex;
    // Every reply that waited for this batch must be released with it.
    const owed = this.#expected.find((answer) => this.#isOwed(answer));
    requireRule(
      owed === undefined,
      () => `${this.#node} never sent the reply ${JSON.stringify(owed)}`,
    );
    this.#expected = [];
    this.#unhanded.clear();
    this.#covered.clear();
  }

  #isOwed(answer: ExpectedReply): boolean {
    return answer.isOwed && !this.#covered.has(answer);
  }

  #sent(to: NodeId, message: RaftMessage): void {
    if (!ANSWERS.has(message.type)) return;
    const fits = (answer: ExpectedReply): boolean => answer.to === to && isAs(answer, message);
    // If both a required and an optional reply match, count it as the required one.
    const owed = this.#expected.findIndex((answer) => this.#isOwed(answer) && fits(answer));
    const at = owed >= 0 ? owed : this.#expected.findIndex(fits);
    requireRule(
      at >= 0,
      () =>
        `${this.#node} replied to ${to} with ${JSON.stringify(message)}; expected one of ` +
        JSON.stringify(this.#expected.filter((answer) => answer.to === to)),
    );
    this.#expected.splice(at, 1);
  }
}

/**
 * A reply that waits for the disk may be dropped if a message of a later term to the same server is
 * also waiting. So may a rejection that is repeated.
 */
function isCoveredBy(answer: ExpectedReply, { to, message }: Envelope): boolean {
  if (answer.to !== to) return false;
  if (answer.term < message.term) return true;
  return (
    answer.type === "AppendEntriesReply" &&
    message.type === answer.type &&
    answer.round <= message.round &&
    isAsReply({ ...answer, round: message.round }, message)
  );
}

function isAs(answer: ExpectedReply, message: RaftMessage): boolean {
  if (answer.term !== message.term) return false;
  switch (answer.type) {
    case "RequestVoteReply":
      return message.type === answer.type && message.voteGranted === answer.voteGranted;
    case "PreVoteReply":
      return (
        message.type === answer.type &&
        message.preVoteTerm === answer.preVoteTerm &&
        message.voteGranted === answer.voteGranted
      );
    case "AppendEntriesReply":
      return message.type === answer.type && isAsReply(answer, message);
    case "InstallSnapshotReply":
      return message.type === answer.type && isAsPieceReply(answer, message);
  }
}

function isAsReply(
  answer: Extract<ExpectedReply, { type: "AppendEntriesReply" }>,
  message: AppendEntriesReply,
): boolean {
  return (
    message.success === answer.success &&
    message.prevLogIndex === answer.prevLogIndex &&
    message.round === answer.round &&
    [answer.matchIndex, answer.heldBackIndex].includes(message.matchIndex) &&
    message.conflictTerm === answer.conflictTerm &&
    message.conflictIndex <= answer.conflictIndexMax
  );
}

function isAsPieceReply(
  answer: Extract<ExpectedReply, { type: "InstallSnapshotReply" }>,
  message: InstallSnapshotReply,
): boolean {
  return (
    message.lastIncludedIndex === answer.lastIncludedIndex &&
    message.snapshotId === answer.snapshotId &&
    message.nextOffset === answer.nextOffset &&
    message.installed === answer.installed
  );
}
