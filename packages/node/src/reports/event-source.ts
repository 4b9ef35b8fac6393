import type { LogIndex, NodeId, PreVote, RaftMessage, RequestVote } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import { allVoters, type PersistBatch, type RaftView } from "../raft/index.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { EventDraft } from "./event-text.ts";
import {
  campaignText,
  formatDuration,
  formatRange,
  reasonToStepDown,
  refusalReason,
} from "./event-text.ts";
import { memberEvents } from "./member-events.ts";

export interface EventSourceOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  /** The node's current Raft state. */
  readonly view: () => RaftView;
  readonly emit: (draft: EventDraft) => void;
  /** A disk write that takes longer than this is reported. */
  readonly persistSlowMs: number;
  /** Last entry on disk when the process started. */
  readonly recoveredLastIndex: LogIndex;
}

/** Minimum interval between two events of a high-frequency kind: commits and slow writes. */
const FOLD_MS = 1000;

/**
 * Derives a node's events from its state before and after each step, and from the messages it
 * exchanges. It only observes.
 */
export class EventSource implements DriverObserver {
  /** Why the node has withdrawn from elections, which no view shows. */
  withdrawal: string | null = null;
  readonly #options: EventSourceOptions;
  readonly #voteRequests = new Map<NodeId, RequestVote | PreVote>();
  readonly #voters = new Set<NodeId>();
  readonly #refusers = new Set<NodeId>();
  #leaderHeardMs: number | null = null;
  #goneLeader: NodeId | null = null;
  #campaignBeganMs = 0;
  #ledSinceMs = 0;
  #lastIndexOnDisk: LogIndex;
  #commitReportedMs = Number.NEGATIVE_INFINITY;
  #commitFold: { first: LogIndex; last: LogIndex; timer: Timer } | null = null;
  #slowReportedMs = Number.NEGATIVE_INFINITY;

  constructor(options: EventSourceOptions) {
    this.#options = options;
    this.#lastIndexOnDisk = options.recoveredLastIndex;
  }

  onStep(before: RaftView, after: RaftView): void {
    if (before.role !== after.role) this.#roleChanged(before, after);
    const voted = this.#voteChanged(before, after);
    const led = this.#leaderChanged(before, after);
    const campaigns = after.role === "candidate" || after.role === "leader";
    if (after.currentTerm !== before.currentTerm && !voted && !led && !campaigns) {
      const details = { term: after.currentTerm, previousTerm: before.currentTerm };
      this.#emit("termChanged", "info", `entered term ${after.currentTerm}`, details);
    }
    this.#transferChanged(before, after);
    for (const draft of memberEvents(this.#options.nodeId, before, after)) {
      this.#options.emit(draft);
    }
    if (after.commitIndex > before.commitIndex) {
      this.#committed(before.commitIndex + 1, after.commitIndex);
    }
  }

  onMessageReceived(from: NodeId, message: RaftMessage): void {
    switch (message.type) {
      case "AppendEntries":
        this.#leaderHeardMs = this.#options.clock.nowMs();
        break;
      case "RequestVote":
      case "PreVote":
        this.#voteRequests.set(from, message);
        break;
      case "PreVoteReply":
        if (!message.voteGranted) this.#refusers.add(from);
        break;
      case "RequestVoteReply":
        if (!message.voteGranted) this.#refusers.add(from);
        // A vote from an earlier term does not count.
        if (message.voteGranted && message.term === this.#options.view().currentTerm) {
          this.#voters.add(from);
        }
        break;
      default:
    }
  }

  onMessageSent(to: NodeId, message: RaftMessage): void {
    const isReply = message.type === "RequestVoteReply" || message.type === "PreVoteReply";
    if (!isReply || message.voteGranted) return;
    const request = this.#voteRequests.get(to);
    if (request === undefined) return;
    const reason = refusalReason(request, this.#options.view());
    const what = message.type === "PreVoteReply" ? "pre-vote" : "vote";
    const text = `refused ${to} a ${what} for term ${request.term}: ${reason}`;
    this.#emit("voteRefused", "warning", text, {
      candidateId: to,
      term: request.term,
      preVote: message.type === "PreVoteReply",
      lastLogIndex: request.lastLogIndex,
      lastLogTerm: request.lastLogTerm,
    });
  }

  onPersisted(batch: PersistBatch, durationMs: number): void {
    if (batch.snapshot?.keepsLog === false) {
      this.#lastIndexOnDisk = batch.snapshot.point.lastIncludedIndex;
    }
    const first = batch.entries[0];
    const last = batch.entries.at(-1);
    if (first !== undefined && last !== undefined) {
      if (first.index <= this.#lastIndexOnDisk) {
        this.#truncated(first.index, this.#lastIndexOnDisk, first.term);
      }
      this.#lastIndexOnDisk = last.index;
    }
    const nowMs = this.#options.clock.nowMs();
    if (durationMs <= this.#options.persistSlowMs || nowMs - this.#slowReportedMs < FOLD_MS) return;
    this.#slowReportedMs = nowMs;
    const entries = batch.entries.length === 1 ? "1 entry" : `${batch.entries.length} entries`;
    const text = `had a slow disk write: ${formatDuration(durationMs)}${batch.entries.length === 0 ? "" : ` for ${entries}`}`;
    this.#emit("persistSlow", "warning", text, {
      durationMs: Math.round(durationMs),
      entries: batch.entries.length,
    });
  }

  onPeerConnected(peer: NodeId): void {
    this.#emit("peerConnected", "info", `connected to ${peer}`, { peer });
  }

  onPeerDown(peer: NodeId, refused: boolean): void {
    if (refused) {
      this.#goneLeader = peer;
      const text = `detected that ${peer} is down (connection refused)`;
      this.#emit("peerRefused", "bad", text, { peer });
    } else {
      this.#emit("peerDisconnected", "warning", `lost the connection to ${peer}`, { peer });
    }
  }

  /** Emits the pending commit event, if any, and cancels its timer. */
  stop(): void {
    this.#flushCommits();
  }

  #roleChanged(before: RaftView, after: RaftView): void {
    const nowMs = this.#options.clock.nowMs();
    if (before.role === "leader") this.#steppedDown(before, after, nowMs);
    switch (after.role) {
      case "preCandidate":
        this.#campaignBeganMs = nowMs;
        this.#preCampaign(before, after, nowMs);
        break;
      case "candidate":
        if (before.role !== "preCandidate") this.#campaignBeganMs = nowMs;
        this.#candidate(after);
        break;
      case "leader":
        if (before.role !== "candidate" && before.role !== "preCandidate") {
          this.#campaignBeganMs = nowMs;
        }
        this.#won(after, nowMs);
        break;
      case "follower":
        if (before.role !== "leader") {
          const { role: to, currentTerm: term, leaderId } = after;
          const refusedBy = [...this.#refusers].toSorted().join(" ");
          const previousTerm = before.currentTerm;
          const details = { from: before.role, to, term, previousTerm, leaderId, refusedBy };
          this.#emit("roleChanged", "info", "ended its campaign and became a follower", details);
        }
        break;
    }
    this.#refusers.clear();
  }

  #preCampaign(before: RaftView, after: RaftView, nowMs: number): void {
    const { leaderId } = before;
    const silenceMs = this.#leaderHeardMs === null ? null : nowMs - this.#leaderHeardMs;
    const why = campaignText(leaderId, silenceMs, leaderId === this.#goneLeader);
    this.#goneLeader = null;
    const term = after.currentTerm + 1;
    this.#emit("roleChanged", "warning", `${why}; requested pre-votes for term ${term}`, {
      from: before.role,
      to: after.role,
      leaderId,
      silenceMs: silenceMs === null ? null : Math.round(silenceMs),
      term,
    });
  }

  #candidate(after: RaftView): void {
    this.#voters.clear();
    this.#voters.add(this.#options.nodeId);
    this.#emit("electionStarted", "warning", `became a candidate in term ${after.currentTerm}`, {
      term: after.currentTerm,
      lastLogIndex: after.lastLogIndex,
      lastLogTerm: after.lastLogTerm,
    });
  }

  #won(after: RaftView, nowMs: number): void {
    this.#ledSinceMs = nowMs;
    this.#voters.add(this.#options.nodeId);
    const voters = [...this.#voters].toSorted();
    const total = allVoters(after.configuration).length;
    const durationMs = nowMs - this.#campaignBeganMs;
    const text =
      `leads term ${after.currentTerm} with ${voters.length} of ${total} votes ` +
      `(${voters.join(" ")}), elected in ${formatDuration(durationMs)}`;
    this.#emit("electionWon", "good", text, {
      term: after.currentTerm,
      votes: voters.length,
      of: total,
      voters: voters.join(" "),
      durationMs: Math.round(durationMs),
    });
  }

  #steppedDown(before: RaftView, after: RaftView, nowMs: number): void {
    const ledMs = nowMs - this.#ledSinceMs;
    const sawTerm = after.currentTerm > before.currentTerm;
    const why = sawTerm
      ? `saw term ${after.currentTerm}`
      : (this.withdrawal ?? reasonToStepDown(this.#options.nodeId, after));
    const text = `stepped down: ${why} (led term ${before.currentTerm} for ${formatDuration(ledMs)})`;
    this.#emit("steppedDown", sawTerm ? "info" : "warning", text, {
      term: after.currentTerm,
      leaderId: after.leaderId,
      ledTerm: before.currentTerm,
      ledMs: Math.round(ledMs),
    });
  }

  #voteChanged(before: RaftView, after: RaftView): boolean {
    const { votedFor, currentTerm } = after;
    const changed = votedFor !== before.votedFor || currentTerm !== before.currentTerm;
    if (!changed || votedFor === null || votedFor === this.#options.nodeId) return false;
    const details = { candidateId: votedFor, term: currentTerm };
    this.#emit("voteGranted", "info", `voted for ${votedFor} in term ${currentTerm}`, details);
    return true;
  }

  #leaderChanged(before: RaftView, after: RaftView): boolean {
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

  #transferChanged(before: RaftView, after: RaftView): void {
    const [was, is] = [before.transferTarget, after.transferTarget];
    if (was === is) return;
    if (was !== null) {
      const stillLeads = after.role === "leader";
      // A transfer ends the term. A leader may also step down within it, or for another candidate.
      const successor = after.leaderId ?? after.votedFor ?? was;
      const moved = after.currentTerm > before.currentTerm && successor === was;
      const failure = stillLeads
        ? `aborted the leadership transfer to ${was}`
        : `stepped down before the leadership transfer to ${was} completed`;
      const text = moved ? `transferred leadership to ${was}` : failure;
      this.#emit("transferEnded", moved ? "good" : "warning", text, { target: was, moved });
    }
    if (is !== null) {
      this.#emit("transferStarted", "info", `started transferring leadership to ${is}`, {
        target: is,
      });
    }
  }

  #truncated(first: LogIndex, last: LogIndex, newTerm: number): void {
    const { leaderId } = this.#options.view();
    const whose = leaderId === null ? "the leader" : `leader ${leaderId}`;
    const text = `truncated ${first === last ? "entry " : ""}${formatRange(first, last)}: conflict with term ${newTerm} in the log of ${whose}`;
    this.#emit("entriesTruncated", "warning", text, {
      firstIndex: first,
      lastIndex: last,
      count: last - first + 1,
      leaderId,
      term: newTerm,
    });
  }

  #committed(first: LogIndex, last: LogIndex): void {
    const { clock } = this.#options;
    if (this.#commitFold !== null) {
      this.#commitFold.last = last;
      return;
    }
    const waitMs = this.#commitReportedMs + FOLD_MS - clock.nowMs();
    const timer = clock.after(Math.max(0, waitMs), () => this.#flushCommits());
    this.#commitFold = { first, last, timer };
    if (waitMs <= 0) this.#flushCommits();
  }

  #flushCommits(): void {
    const fold = this.#commitFold;
    if (fold === null) return;
    fold.timer.cancel();
    this.#commitFold = null;
    this.#commitReportedMs = this.#options.clock.nowMs();
    const details = { firstIndex: fold.first, lastIndex: fold.last };
    this.#emit("committed", "info", `committed ${formatRange(fold.first, fold.last)}`, details);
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
