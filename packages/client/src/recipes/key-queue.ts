/*
 * A per-key queue for one client's `update` calls and retried transactions. The calls take turns,
 * oldest first, so that they do not conflict with each other. Each call gets an increasing number,
 * its ticket, which sets the order. Each attempt of a call takes one turn. The queue is only an
 * optimization: every commit is still conditional, so it is correct no matter when it is sent.
 *
 * An update does not wait for the previous update to commit. It starts from the value that the
 * previous update is writing, and commits only if the key then has that value. Such a sequence of
 * updates is called a chain. A chain's commits are in flight together, so they share disk syncs.
 * Each commit still gets its own revision.
 */
import type { StackTimer } from "@quorate/wire/net";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import type { StoredRecord } from "../values/stored-record.ts";

/**
 * The maximum length of a chain. It equals the number of writes that one session may have in
 * flight.
 */
const CHAIN_MAX_TURNS = 64;
/**
 * The maximum length of a chain after a conflict. When several clients compete for a key, only one
 * client's chain succeeds. The other chains only add load to the cluster, so they are kept short.
 */
const CHAIN_MAX_TURNS_AFTER_CONFLICT = 8;
/**
 * The maximum total size of a chain's values. If one commit conflicts, all later commits of the
 * chain are wasted, and this limits the waste.
 */
const CHAIN_MAX_BYTES: number = 256 * 1024;
/**
 * The largest uncommitted value that an update may start from. The update's transaction contains
 * both that value, in its condition, and the new value. Both must fit into one log entry, even if
 * the new value has the maximum size.
 */
const CONDITION_MAX_BYTES: number = 32 * 1024;
const BACKOFF_BASE_MS = 4;
const BACKOFF_MAX_MS = 500;
const PROGRESS_RECORDS_MAX = 1024;

/** The state of the key that an update starts from. */
export interface BaseState {
  /** The key's value and metadata, or null if the key does not exist. */
  readonly found: StoredRecord | null;
  /**
   * Null if `found` was read from the store. Otherwise the previous update is still writing
   * `found`, and this promise tells whether that write succeeded.
   */
  readonly pendingCommit: Promise<boolean> | null;
}

/** Exclusive use of the key by one attempt of a call. It lasts until `handOver` or `end` is called. */
export interface Turn {
  /** The key's state as the previous attempt left it. Null if this attempt must read the key itself. */
  readonly baseState: BaseState | null;
  /** How long to back off before the attempt. */
  readonly backoffMs: number;
  /** Lets the next attempt start from `baseState` while this one commits. */
  handOver(baseState: BaseState): void;
  /**
   * Lets the waiting calls go ahead after `delayMs`, unless the returned timer is canceled. Without
   * this, the user's callback could block the queue forever: it may never finish, or may itself
   * wait for another call in this queue.
   */
  releaseAfter(delayMs: number): StackTimer;
  end(result: "committed" | "conflict" | "failed"): void;
}

interface Waiter {
  /** The call's position in the queue. Lower tickets go first. */
  readonly ticket: number;
  /** Whether the attempt may start from the previous attempt's uncommitted value. */
  readonly mayJoinChain: boolean;
  readonly start: (turn: Turn) => void;
}

/**
 * A sequence of attempts. The first reads the key, and each later one starts from the value that
 * its predecessor is writing.
 */
interface Chain {
  /**
   * The highest ticket that had been issued when the chain's first attempt read the key. A call
   * with a higher ticket began after that read, so the value may be too old for it. Such a call
   * must not join the chain.
   */
  readonly lastTicket: number;
  /** The state that the next attempt starts from. Null if no further attempt may join the chain. */
  baseState: BaseState | null;
  turns: number;
  sizeBytes: number;
  /**
   * The number of turns that are still running. A turn no longer counts once its `releaseAfter`
   * timer has let the waiting calls overtake it.
   */
  runningTurnCount: number;
  hasConflict: boolean;
}

export class KeyQueue {
  /** The number of calls in the queue. */
  size = 0;
  /** The number of chains that had a conflict since the last commit. */
  conflictsSinceCommit = 0;
  readonly #platform: ClientPlatform;
  /** Sorted by ticket. */
  readonly #waiters: Waiter[] = [];
  /**
   * When the timeouts of queued calls were restarted. A call should not time out while the queue is
   * moving, so its timeout restarts when, for example, an earlier call commits. A record means
   * that, at `atMs`, the timeout restarted for every call with a ticket above `ticket`. The array
   * is sorted by both fields.
   */
  readonly #progressRecords: { readonly ticket: number; readonly atMs: number }[] = [];
  #lastTicket = 0;
  #chain: Chain | null = null;
  #currentTurn: Turn | null = null;

  constructor(platform: ClientPlatform) {
    this.#platform = platform;
  }

  /** Whether this queue has ever had more than one call. */
  get hasHadMultipleCalls(): boolean {
    return this.#lastTicket > 1;
  }

  /** Adds a call to the back of the queue and returns its ticket. Lower tickets go first. */
  join(): number {
    this.size += 1;
    return (this.#lastTicket += 1);
  }

  /**
   * Moves a call to the back of the queue, by returning a new ticket for it. The call must not be
   * waiting for a turn at that moment.
   */
  rejoin(): number {
    return (this.#lastTicket += 1);
  }

  leave(ticket: number): void {
    this.size -= 1;
    const at = this.#indexOf(ticket);
    if (this.#waiters[at]?.ticket === ticket) this.#waiters.splice(at, 1);
  }

  /**
   * Calls `start` when it is the ticket's turn.
   * @param mayJoinChain whether the attempt may start from the previous attempt's uncommitted value.
   */
  wait(ticket: number, mayJoinChain: boolean, start: (turn: Turn) => void): void {
    this.#waiters.splice(this.#indexOf(ticket), 0, { ticket, mayJoinChain, start });
    this.#advanceSoon();
  }

  /** Restarts the timeouts of all calls whose ticket is higher than `ticket`. */
  recordProgress(ticket: number): void {
    const progress = this.#progressRecords;
    while ((progress.at(-1)?.ticket ?? -1) >= ticket) progress.pop();
    progress.push({ ticket, atMs: this.#platform.stack.nowMs() });
    // Bound the list by merging its two oldest records. That can only extend a call's deadline,
    // never shorten it.
    if (progress.length <= PROGRESS_RECORDS_MAX) return;
    const [first, second] = progress;
    if (first === undefined || second === undefined) return;
    progress.splice(0, 2, { ticket: first.ticket, atMs: second.atMs });
  }

  /** When the timeout of the call with `ticket` was last restarted. */
  lastProgressAtMs(ticket: number): number {
    return this.#progressRecords.findLast((record) => record.ticket < ticket)?.atMs ?? -Infinity;
  }

  #indexOf(ticket: number): number {
    const waiters = this.#waiters;
    if ((waiters.at(-1)?.ticket ?? 0) < ticket) return waiters.length;
    return waiters.findIndex((waiter) => waiter.ticket >= ticket);
  }

  /**
   * Starts the next turn in a microtask. The call whose turn has just ended may want to retry. The
   * delay lets it get back in line first, so that it keeps its place.
   */
  #advanceSoon(): void {
    void Promise.resolve().then(() => this.#advance());
  }

  #advance(): void {
    const [next] = this.#waiters;
    if (this.#currentTurn !== null || next === undefined) return;
    let chain = this.#chain;
    const maxTurns =
      this.conflictsSinceCommit > 0 ? CHAIN_MAX_TURNS_AFTER_CONFLICT : CHAIN_MAX_TURNS;
    if (chain === null || chain.turns >= maxTurns || !canJoinChain(next, chain)) {
      if (chain !== null && chain.runningTurnCount > 0) return;
      const counts = { turns: 0, sizeBytes: 0, runningTurnCount: 0 };
      chain = { lastTicket: this.#lastTicket, baseState: null, hasConflict: false, ...counts };
    }
    this.#chain = chain;
    this.#waiters.shift();
    this.#currentTurn = this.#createTurn(chain, next.ticket);
    next.start(this.#currentTurn);
  }

  #createTurn(chain: Chain, ticket: number): Turn {
    let isOvertaken = false;
    const release = (): void => {
      if (this.#currentTurn === turn) this.#currentTurn = null;
      this.#advanceSoon();
    };
    const turn: Turn = {
      baseState: chain.baseState,
      backoffMs: chain.baseState === null ? this.#backoffMs() : 0,
      handOver: (baseState) => {
        if (this.#currentTurn !== turn) return;
        chain.baseState = baseState;
        chain.sizeBytes += baseState.found?.value.byteLength ?? 0;
        release();
      },
      releaseAfter: (delayMs) =>
        this.#platform.stack.after(delayMs, () => {
          isOvertaken = true;
          chain.runningTurnCount -= 1;
          this.recordProgress(ticket);
          release();
        }),
      end: (result) => {
        if (!isOvertaken) chain.runningTurnCount -= 1;
        // Let no more attempts join the chain, because the chain's latest value may be wrong.
        // Either this attempt did not commit, or it committed after later attempts had overtaken
        // it.
        if (result !== "committed" || isOvertaken) chain.baseState = null;
        if (result === "committed") this.conflictsSinceCommit = 0;
        if (result === "conflict" && !chain.hasConflict) this.conflictsSinceCommit += 1;
        chain.hasConflict ||= result === "conflict";
        release();
      },
    };
    chain.turns += 1;
    chain.runningTurnCount += 1;
    return turn;
  }

  /**
   * The backoff before a retry. Half of the retries do not back off. If another client updates the
   * key continuously, it nearly always has a commit in flight, so a retry at a random time would
   * conflict again. An immediate retry starts together with that client's next attempt, and can
   * win.
   */
  #backoffMs(): number {
    const { random } = this.#platform;
    if (this.conflictsSinceCommit === 0 || random() < 0.5) return 0;
    return random() * Math.min(BACKOFF_MAX_MS, BACKOFF_BASE_MS * 2 ** this.conflictsSinceCommit);
  }
}

function canJoinChain({ ticket, mayJoinChain }: Waiter, chain: Chain): boolean {
  if (!mayJoinChain || chain.baseState === null || chain.hasConflict) return false;
  return (
    ticket <= chain.lastTicket &&
    chain.sizeBytes <= CHAIN_MAX_BYTES &&
    (chain.baseState.found?.value.byteLength ?? 0) <= CONDITION_MAX_BYTES
  );
}
