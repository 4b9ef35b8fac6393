import type { EntryId, NodeId, PreVote, RaftMessage, RequestVote } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { FollowReason, Observer, RaftView, Refusal, Transition } from "../raft/index.ts";
import { allVoters } from "../raft/index.ts";
import type { EventDraft } from "./event-text.ts";
import { formatDuration, formatRange, reasonText, voteRefusalText } from "./event-text.ts";

export interface DecisionEventsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  /** The node's current Raft state. */
  readonly view: () => RaftView;
  readonly emit: (draft: EventDraft) => void;
}

type Reason = Transition | FollowReason;

/**
 * Emits an event for each decision of the Raft core, such as a vote or a role change.
 *
 * Just before the core acts, it calls one of the hooks `changes`, `defers`, `refuses` and
 * `truncates`. The new state is not visible yet, so `changes` and `defers` only save the core's
 * reason. The event is emitted when the next message or decision arrives, or at the latest in
 * `onStep`. Emitting only in `onStep` would lose events, because the core may make many decisions
 * in one step.
 */
export class DecisionEvents implements Observer {
  /**
   * Why the node no longer stands for election, for example "it has lost its files". Set by the
   * code that withdraws the node from elections, because the Raft core is not told the reason.
   */
  withdrawalReason: string | null = null;
  readonly #options: DecisionEventsOptions;
  readonly #grantedBy = new Set<NodeId>();
  readonly #refusedBy = new Set<NodeId>();
  /** The Raft state at the time of the last report. Changes are detected by comparing with it. */
  #reportedView: RaftView | null = null;
  /** The reason for a decision that is not reported yet. */
  #pendingReason: Reason | null = null;
  /** The sender of the latest message. */
  #lastSender: NodeId = "";
  #lastVoteRequest: RequestVote | PreVote | null = null;
  readonly #lastLeaderContact = { term: 0, atMs: 0 };
  /** The leader whose process was seen to exit. Saved to explain the election that follows. */
  #downLeaderId: NodeId | null = null;
  #campaignBeganMs = 0;
  #becameLeaderAtMs = 0;

  constructor(options: DecisionEventsOptions) {
    this.#options = options;
  }

  /** Called just before the core changes its role, or starts, advances or abandons an election. */
  changes(reason: Transition): void {
    // When the leader's process exits, each follower shortens its election timer (reason
    // `timerShortened`). The followers take turns to campaign, and the first one starts at once
    // (reason `firstInOrder`). On that follower the two calls describe one decision, so nothing is
    // reported between them.
    if (reason !== "firstInOrder") this.#reportChanges();
    if (reason === "timerShortened") this.#downLeaderId = this.#options.view().leaderId;
    this.#pendingReason = reason;
  }

  /**
   * Called just before the core defers to another node: it adopts a later term, follows a leader or
   * grants a vote.
   */
  defers(reason: FollowReason): void {
    this.#downLeaderId = null;
    if (this.#pendingReason !== null) return;
    this.#reportChanges();
    this.#pendingReason = reason;
  }

  /**
   * Called just before the core refuses a vote or pre-vote. `isSilent` means that it sends no
   * reply.
   */
  refuses(reason: Refusal, isSilent: boolean): void {
    const request = this.#lastVoteRequest;
    if (isSilent || request === null) return;
    const why = voteRefusalText(reason, request, this.#reportChanges());
    const { term, lastLogIndex, lastLogTerm } = request;
    const preVote = request.type === "PreVote";
    const text = `refused ${this.#lastSender} a ${preVote ? "pre-vote" : "vote"} for term ${term}: ${why}`;
    const details = {
      candidateId: this.#lastSender,
      term,
      preVote,
      lastLogIndex,
      lastLogTerm,
      reason,
    };
    this.#emit("voteRefused", "warning", text, details);
  }

  /**
   * Called just before the core deletes its log entries from `firstIndex` onwards, because they
   * conflict with the leader's.
   */
  truncates({ index: firstIndex, term }: EntryId): void {
    const { leaderId, lastLogIndex: lastIndex } = this.#reportChanges();
    const count = lastIndex - firstIndex + 1;
    const text = `truncated ${count === 1 ? "entry " : ""}${formatRange(firstIndex, lastIndex)}: conflict with term ${term} in the log of leader ${leaderId}`;
    const details = { firstIndex, lastIndex, count, leaderId, term };
    this.#emit("entriesTruncated", "warning", text, details);
  }

  /** Call before the core receives `message`. */
  onMessageReceived(from: NodeId, message: RaftMessage): void {
    if (this.#pendingReason !== null) this.#reportChanges();
    this.#lastSender = from;
    switch (message.type) {
      case "AppendEntries":
      case "InstallSnapshot":
        // A message from a deposed leader does not count as contact with the current one.
        if (message.term < this.#lastLeaderContact.term) break;
        this.#lastLeaderContact.term = message.term;
        this.#lastLeaderContact.atMs = this.#options.clock.nowMs();
        break;
      case "RequestVote":
      case "PreVote":
        this.#lastVoteRequest = message;
        break;
      case "PreVoteReply":
        if (!message.voteGranted) this.#refusedBy.add(from);
        break;
      case "RequestVoteReply":
        if (!message.voteGranted) this.#refusedBy.add(from);
        // A vote from an earlier term does not count.
        if (message.voteGranted && message.term === this.#options.view().currentTerm) {
          this.#grantedBy.add(from);
        }
        break;
      default:
    }
  }

  onStep(before: RaftView, after: RaftView): void {
    this.#reportedView ??= before;
    this.#reportChanges(after);
  }

  /** Reports what has changed since the last call, and returns the current state. */
  #reportChanges(after = this.#options.view()): RaftView {
    const before = this.#reportedView ?? after;
    const reason = this.#pendingReason;
    this.#reportedView = after;
    this.#pendingReason = null;
    const isNewTerm = after.currentTerm !== before.currentTerm;
    const hasStartedElection = isNewTerm && after.role === "candidate";
    if (reason !== null && (hasStartedElection || before.role !== after.role)) {
      this.#reportRoleChange(reason, before, after);
    }
    const reportedVote = this.#reportVoteChange(before, after);
    const reportedLeader = this.#reportLeaderChange(before, after);
    if (isNewTerm && !reportedVote && !reportedLeader && !hasStartedElection) {
      const details = { term: after.currentTerm, previousTerm: before.currentTerm };
      this.#emit("termChanged", "info", `entered term ${after.currentTerm}`, details);
    }
    this.#reportTransferChange(before, after);
    return after;
  }

  #reportRoleChange(reason: Reason, before: RaftView, after: RaftView): void {
    const nowMs = this.#options.clock.nowMs();
    const leaderSilenceMs =
      this.#lastLeaderContact.term === 0 ? null : Math.round(nowMs - this.#lastLeaderContact.atMs);
    const { withdrawalReason } = this;
    const downLeader = this.#downLeaderId;
    const why = reasonText(reason, {
      before,
      after,
      leaderSilenceMs,
      downLeader,
      withdrawalReason,
    });
    const { role: from, currentTerm: previousTerm } = before;
    const { role: to, currentTerm: term, leaderId, lastLogIndex, lastLogTerm } = after;
    if (to === "leader") {
      this.#reportElectionWon(after, nowMs);
    } else if (to === "preCandidate") {
      this.#campaignBeganMs = nowMs;
      const text = `${why}; requested pre-votes for term ${term + 1}`;
      const details = {
        from,
        to,
        leaderId: before.leaderId,
        silenceMs: leaderSilenceMs,
        term: term + 1,
        reason,
      };
      this.#emit("roleChanged", "warning", text, details);
    } else if (to === "candidate") {
      if (from !== "preCandidate") this.#campaignBeganMs = nowMs;
      this.#grantedBy.clear();
      const text = `became a candidate in term ${term}${reason === "preVotesWon" ? "" : `: ${why}`}`;
      this.#emit("electionStarted", "warning", text, { term, lastLogIndex, lastLogTerm, reason });
    } else if (from === "leader") {
      const ledMs = Math.round(nowMs - this.#becameLeaderAtMs);
      const text = `stepped down: ${why} (led term ${previousTerm} for ${formatDuration(ledMs)})`;
      const details = { term, leaderId, ledTerm: previousTerm, ledMs, reason };
      this.#emit("steppedDown", reason === "laterTerm" ? "info" : "warning", text, details);
    } else {
      const refusedBy = [...this.#refusedBy].toSorted().join(" ");
      const details = { from, to, term, previousTerm, leaderId, refusedBy, reason };
      this.#emit(
        "roleChanged",
        "info",
        `ended its campaign and became a follower: ${why}`,
        details,
      );
    }
    this.#downLeaderId = null;
    this.#refusedBy.clear();
  }

  #reportElectionWon(after: RaftView, nowMs: number): void {
    this.#becameLeaderAtMs = nowMs;
    this.#grantedBy.add(this.#options.nodeId);
    const voters = [...this.#grantedBy].toSorted();
    const voterCount = allVoters(after.configuration).length;
    const durationMs = nowMs - this.#campaignBeganMs;
    const text =
      `leads term ${after.currentTerm} with ${voters.length} of ${voterCount} votes ` +
      `(${voters.join(" ")}), elected in ${formatDuration(durationMs)}`;
    this.#emit("electionWon", "good", text, {
      term: after.currentTerm,
      votes: voters.length,
      of: voterCount,
      voters: voters.join(" "),
      durationMs: Math.round(durationMs),
    });
  }

  #reportVoteChange(before: RaftView, after: RaftView): boolean {
    const { votedFor, currentTerm } = after;
    const changed = votedFor !== before.votedFor || currentTerm !== before.currentTerm;
    if (!changed || votedFor === null || votedFor === this.#options.nodeId) return false;
    const details = { candidateId: votedFor, term: currentTerm };
    this.#emit("voteGranted", "info", `voted for ${votedFor} in term ${currentTerm}`, details);
    return true;
  }

  #reportLeaderChange(before: RaftView, after: RaftView): boolean {
    const { leaderId, currentTerm } = after;
    const sameLeader = leaderId === before.leaderId;
    if (sameLeader && (leaderId === null || currentTerm === before.currentTerm)) return false;
    const details = { leaderId, previousLeaderId: before.leaderId, term: currentTerm };
    if (leaderId === this.#options.nodeId) return false;
    if (leaderId !== null) {
      this.#emit("leaderChanged", "info", `follows ${leaderId} in term ${currentTerm}`, details);
      return true;
    }
    if (after.role !== "follower" || before.role === "leader") return false;
    this.#emit("leaderChanged", "warning", `has no known leader in term ${currentTerm}`, details);
    return true;
  }

  #reportTransferChange(before: RaftView, after: RaftView): void {
    const [oldTarget, newTarget] = [before.transferTarget, after.transferTarget];
    if (oldTarget === newTarget) return;
    if (oldTarget !== null) {
      const stillLeads = after.role === "leader";
      // The transfer succeeded only if the target began a later term. The leader may also have
      // stepped down in its own term, or for another candidate.
      const moved = after.currentTerm > before.currentTerm && this.#lastSender === oldTarget;
      const failureText = stillLeads
        ? `aborted the leadership transfer to ${oldTarget}`
        : `stepped down before the leadership transfer to ${oldTarget} completed`;
      const text = moved ? `transferred leadership to ${oldTarget}` : failureText;
      this.#emit("transferEnded", moved ? "good" : "warning", text, { target: oldTarget, moved });
    }
    if (newTarget !== null) {
      this.#emit("transferStarted", "info", `started transferring leadership to ${newTarget}`, {
        target: newTarget,
      });
    }
  }

  #emit(
    kind: EventDraft["kind"],
    severity: EventDraft["severity"],
    text: string,
    details: EventDraft["details"],
  ): void {
    this.#options.emit({ kind, severity, text, details });
  }
}
