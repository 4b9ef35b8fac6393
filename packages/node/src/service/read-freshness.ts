import type { LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { LiveView } from "../raft/index.ts";

/** The age of a state of which nothing is known. */
export const UNKNOWN_AGE_MS: number = Number.MAX_SAFE_INTEGER;

export interface ReadFreshnessOptions {
  readonly electionTimeoutMs: number;
  /** A loop that did not turn for longer than this has missed something. */
  readonly stallMs: number;
  readonly nowMs: () => number;
  /** Asks for a linearizable read; `done` says whether one was possible, once it is applied. */
  readonly confirm: (done: (isConfirmed: boolean) => void) => void;
}

/**
 * How old a node's state may be at most, for reads that need not be linearizable.
 *
 * When a message of the leader comes in, everything that this leader had committed when it sent it
 * is known; the state is as fresh as that once it is applied. A leader may have been replaced
 * without knowing, and then says nothing of what its successor commits; but it steps down when no
 * majority has answered it for an election timeout (check-quorum, Diss. §6.2). So whatever was
 * acknowledged an election timeout before that message is in the state. The time that the message
 * took on its way comes on top of it, and is small beside that.
 *
 * Not so after a stall, of the process or of the whole machine, or when a cut line is whole again: what
 * is read first was sent long before, and a leader may have been replaced. The state counts as that of
 * before until a linearizable read proves it fresh.
 */
export class ReadFreshness {
  readonly #options: ReadFreshnessOptions;
  #freshAtMs: number | null = null;
  /** The oldest message whose commits are not all applied yet. */
  #awaited: { readonly index: LogIndex; readonly atMs: number } | null = null;
  #turnedMs: number | null = null;
  /** When the leader was last heard. */
  #heardMs: number | null = null;
  /** Since the last moment before a stall nothing is proven; `noticedMs`: when that was found out. */
  #doubt: { readonly sinceMs: number; readonly noticedMs: number } | null = null;
  #askedMs: number | null = null;

  constructor(options: ReadFreshnessOptions) {
    this.#options = options;
  }

  /** The loop turns, and the node is as `view` says. A longer silence between two steps is a stall. */
  turned({ role, confirmedRound }: LiveView): void {
    const nowMs = this.#notice();
    const isNewLeader = role === "leader" && confirmedRound === 0;
    if (this.#doubt === null && !isNewLeader) return;
    const { electionTimeoutMs, confirm } = this.#options;
    if (this.#askedMs !== null && nowMs - this.#askedMs < electionTimeoutMs) return;
    this.#askedMs = nowMs;
    confirm((isConfirmed) => {
      if (!isConfirmed || nowMs < (this.#doubt?.noticedMs ?? 0)) return;
      this.#doubt = null;
      this.#askedMs = null;
      this.#freshAtMs = Math.max(this.#freshAtMs ?? nowMs, nowMs);
    });
  }

  /** A message came in at a node that is as `view` says and has applied `lastApplied`. */
  received(from: NodeId, message: RaftMessage, view: LiveView, lastApplied: LogIndex): void {
    if (message.type !== "AppendEntries" || message.term < view.currentTerm) return;
    if (message.leaderId !== from) return;
    const atMs = this.#notice();
    const heardMs = this.#heardMs ?? atMs;
    this.#heardMs = atMs;
    if (atMs - heardMs > this.#options.electionTimeoutMs) this.#doubtSince(heardMs, atMs);
    if (this.#doubt !== null) return;
    if (lastApplied >= message.leaderCommit) this.#freshAtMs = atMs;
    else this.#awaited ??= { index: message.leaderCommit, atMs };
  }

  /** Everything up to `lastApplied` is in the state. */
  applied(lastApplied: LogIndex): void {
    if (this.#awaited === null || lastApplied < this.#awaited.index) return;
    this.#freshAtMs = Math.max(this.#freshAtMs ?? 0, this.#awaited.atMs);
    this.#awaited = null;
  }

  /** Of the state of a node as `view` says, in ms. */
  ageMs(view: LiveView, lastApplied: LogIndex): number {
    const { electionTimeoutMs } = this.#options;
    const nowMs = this.#notice();
    const isLeading = view.role === "leader" && lastApplied >= view.commitIndex;
    if (isLeading && view.confirmedRound > 0) {
      return Math.ceil(nowMs - (this.#doubt?.sinceMs ?? nowMs) + electionTimeoutMs);
    }
    if (this.#freshAtMs === null) return UNKNOWN_AGE_MS;
    return Math.ceil(nowMs - this.#freshAtMs + electionTimeoutMs);
  }

  /** The sockets may be read before the first timer after a stall: so everybody looks. */
  #notice(): number {
    const nowMs = this.#options.nowMs();
    const turnedMs = this.#turnedMs ?? nowMs;
    if (nowMs - turnedMs > this.#options.stallMs) this.#doubtSince(turnedMs, nowMs);
    this.#turnedMs = nowMs;
    return nowMs;
  }

  #doubtSince(sinceMs: number, noticedMs: number): void {
    this.#doubt = { sinceMs: this.#doubt?.sinceMs ?? sinceMs, noticedMs };
    this.#askedMs = null;
  }
}
