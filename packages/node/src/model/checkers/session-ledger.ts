import type { EntryId, LogEntry, LogIndex, NodeId, SessionOperation } from "@quorate/wire";
import type { DecodedCommand } from "../../kv/commands/kv-command.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import { indexAt } from "./change-position.ts";
import { requireInvariant } from "./invariant-violation.ts";

interface OpenSession {
  readonly ttlMs: number;
  lastActiveMs: number;
  ackedBelow: number;
  /** The log entry at which each change took effect, by its serial number in the session. */
  readonly entryBySerial: Map<number, EntryId>;
}

/**
 * The expected outcome of an entry in a session.
 * - `first`: the change takes effect.
 * - `repeat`: a retry. Its field `of` names the entry at which the change took effect.
 * - `dropped`: the client has already acknowledged this serial number, so its result is gone.
 * - `expired`: the session has ended.
 */
type Verdict =
  | { readonly kind: "first" }
  | { readonly kind: "repeat"; readonly of: EntryId }
  | { readonly kind: "dropped" | "expired" };

/**
 * Checks exactly-once semantics (Diss. §6.3) from the committed log alone. The first copy of a
 * change takes effect. Each later copy gets the same reply, with the position of the first. A
 * change after the end of its session has no effect.
 */
export class SessionLedger {
  readonly #sessions = new Map<number, OpenSession>();
  readonly #verdicts = new Map<LogIndex, Verdict>();
  readonly #results = new Map<LogIndex, KvResult>();
  readonly #effectIndexes = new Map<string, LogIndex>();
  readonly #openedAt = new Map<number, LogIndex>();
  #clusterTimeMs = 0;

  /** Records the next committed command. Returns whether it is a write that takes effect. */
  committed({ index, term }: LogEntry, command: DecodedCommand): boolean {
    if (command.kind === "invalid") return false;
    this.#clusterTimeMs = Math.max(this.#clusterTimeMs, command.clusterTimeMs);
    for (const [id, { lastActiveMs, ttlMs }] of this.#sessions) {
      if (lastActiveMs + ttlMs < this.#clusterTimeMs) this.#sessions.delete(id);
    }
    switch (command.kind) {
      case "openSession":
        if (command.sessionId !== undefined) this.#openedAt.set(command.sessionId, index);
        this.#sessions.set(command.sessionId ?? index, {
          ttlMs: command.ttlMs,
          lastActiveMs: this.#clusterTimeMs,
          ackedBelow: 0,
          entryBySerial: new Map(),
        });
        return false;
      case "keepSession": {
        const session = this.#sessions.get(command.sessionId);
        if (session !== undefined) session.lastActiveMs = this.#clusterTimeMs;
        return false;
      }
      case "closeSession":
        this.#sessions.delete(command.sessionId);
        return false;
      case "put":
      case "delete":
      case "txn":
      case "compact":
      case "leaseGrant":
      case "leaseRevoke": {
        if (command.session === null) return true;
        const verdict = this.#classify({ index, term }, command.session);
        this.#verdicts.set(index, verdict);
        return verdict.kind === "first";
      }
      case "application":
        // An application command renews its session. Its deduplication is checked by the simulated
        // application, not here.
        if (command.session !== null) this.#classify({ index, term }, command.session);
        return false;
      case "changes":
      case "mixedChanges":
      case "leaseKeepAlive":
      case "maintain":
      case "upgrade":
      case "beginEpoch":
      case "markEtcdApi":
      case "changeAccess":
        return false;
    }
  }

  /** Checks the result that `node` got from applying a committed entry against the expected outcome. */
  applied(node: NodeId, { index, term }: LogEntry, result: KvResult): void {
    const verdict = this.#verdicts.get(index);
    if (verdict === undefined) return;
    const { kind } = result;
    const wasExecuted = "at" in result || kind === "refusal";
    if (verdict.kind === "first" && wasExecuted && !this.#results.has(index)) {
      this.#results.set(index, result);
    }
    const firstEntry = verdict.kind === "repeat" ? verdict.of : { index, term };
    const original = this.#results.get(firstEntry.index);
    const isExpectedResult =
      verdict.kind === "expired"
        ? kind === "sessionExpired"
        : verdict.kind === "dropped"
          ? kind === "serialDropped"
          : isCompacted(result) ||
            (wasExecuted && belongsTo(result, firstEntry) && isSameResult(result, original));
    requireInvariant(
      isExpectedResult,
      "Exactly Once",
      () =>
        `${node}: entry ${index} is ${JSON.stringify(verdict)} of its session, but the result is ` +
        `${JSON.stringify(result)}, not ${JSON.stringify(original ?? null)}`,
    );
  }

  /**
   * Index of the entry that opened a session. Before version 3 of the store's data format, a
   * session's id was that index.
   */
  openedAt(sessionId: number): LogIndex {
    return this.#openedAt.get(sessionId) ?? sessionId;
  }

  /** Whether the change at this index came after the end of its session. */
  isAfterSessionEnd(index: LogIndex): boolean {
    return this.#verdicts.get(index)?.kind === "expired";
  }

  /** The index at which the change with this serial number took effect, or null. */
  effectIndexOf(sessionId: number, serial: number): LogIndex | null {
    return this.#effectIndexes.get(`${sessionId}/${serial}`) ?? null;
  }

  /**
   * Checks that the reply that a client got matches the result of the change's only execution.
   * Returns the log index of that execution.
   */
  acknowledged(sessionId: number, serial: number, result: KvResult): LogIndex {
    const first = this.effectIndexOf(sessionId, serial);
    const original = first === null ? undefined : this.#results.get(first);
    requireInvariant(
      first !== null &&
        original !== undefined &&
        (isCompacted(result) || isSameResult(original, result)),
      "Exactly Once",
      () =>
        `serial ${serial} of session ${sessionId} got the reply ${JSON.stringify(result)}, but ` +
        `its result was ${JSON.stringify(original ?? null)} at ${first ?? "no index"}`,
    );
    return first;
  }

  #classify(entry: EntryId, { sessionId, serial, ackedBelow }: SessionOperation): Verdict {
    const session = this.#sessions.get(sessionId);
    if (session === undefined) return { kind: "expired" };
    session.lastActiveMs = this.#clusterTimeMs;
    session.ackedBelow = Math.max(session.ackedBelow, ackedBelow);
    if (serial < session.ackedBelow) return { kind: "dropped" };
    const of = session.entryBySerial.get(serial);
    if (of !== undefined) return { kind: "repeat", of };
    session.entryBySerial.set(serial, entry);
    this.#effectIndexes.set(`${sessionId}/${serial}`, entry.index);
    return { kind: "first" };
  }
}

/**
 * Whether two results are equal. Refusals are compared by code only, because a session retains
 * nothing else of them.
 */
function isSameResult(one: KvResult, other: KvResult | undefined): boolean {
  if (one.kind === "refusal" && other?.kind === "refusal") {
    return one.refusal.code === other.refusal.code;
  }
  return JSON.stringify(one) === JSON.stringify(other);
}

/** Whether the result belongs to this entry. True if the result names no entry. */
function belongsTo(result: KvResult, { index, term }: EntryId): boolean {
  return !("at" in result) || (result.at.index === indexAt(index) && result.at.term === term);
}

/** Whether this is the reply to a retry whose original transaction has since been compacted. */
function isCompacted(result: KvResult): boolean {
  return result.kind === "refusal" && result.refusal.outcome === "unknown";
}
