import type { LogEntry, LogIndex, NodeId, SessionOperation } from "@quorate/wire";
import { decodeCommand, encodeCommand } from "../../kv/commands/command-codec.ts";
import type {
  ChangeList,
  CommandEnvelope,
  DecodedCommand,
  KeyChange,
} from "../../kv/commands/kv-command.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import type { ModelChange } from "../store/model-store.ts";
import { endOf, indexAt, placeBefore, placeOf } from "./change-place.ts";
import { requireInvariant } from "./invariant-violation.ts";
import { SessionLedger } from "./session-ledger.ts";
import { StoreChecker } from "./store-checker.ts";

/** A request of a client, from its sending on. */
export interface Operation {
  readonly client: string;
  readonly key: Uint8Array;
  /** The command's bytes, which no other operation has; null for a read. */
  readonly command: Uint8Array | null;
  /** Every answer must be at least as new as this: what clients knew when it was sent. */
  readonly floor: LogIndex;
}

interface Version {
  readonly place: number;
  readonly value: string | null;
}

/**
 * What clients were told, held against the committed log. As the log gives the one order of all
 * writes, three rules make the history linearizable: an acknowledged write is in the log, after
 * everything that was acknowledged or read before it was sent; a read gives the value at a place
 * in the log; and that place is no earlier than what was acknowledged or read before it was sent.
 * A write that was called not applied never appears, and none appears twice.
 */
export class History {
  readonly sessions: SessionLedger = new SessionLedger();
  readonly store: StoreChecker = new StoreChecker();
  readonly #versions = new Map<string, Version[]>();
  readonly #committed = new Map<string, LogIndex>();
  /** Of the entries that have several. */
  readonly #changeCounts = new Map<LogIndex, number>();
  /** Changes whose condition did not hold. */
  readonly #unmet = new Set<string>();
  readonly #refused = new Set<string>();
  /** Entries that are no command. */
  readonly #invalid = new Set<LogIndex>();
  /**
   * Changes that only their own client repeats, and the newest session that was over when they were
   * first sent (0: none was).
   */
  readonly #unique = new Map<string, LogIndex>();
  /** Changes of which a copy came after its session's end, and the newest such session. */
  readonly #late = new Map<string, LogIndex>();
  /** A change came a second time, in its session. */
  readonly #onRepeated: () => void;
  #floor: LogIndex = 0;
  /** Told the key of each write whose client learns now that it is applied. */
  onAcknowledged: ((key: Uint8Array) => void) | null = null;

  /** `onRepeated`: a change that a client makes once came a second time, in its session. */
  constructor(onRepeated: () => void = () => undefined) {
    this.#onRepeated = onRepeated;
  }

  /** Place in the log that any operation sent from now on must reach. */
  get floor(): LogIndex {
    return this.#floor;
  }

  /** The next entry of the committed log. Returns how many commands it has. */
  entryCommitted(entry: LogEntry): number {
    const command = entry.kind === "command" ? decodeCommand(entry.data) : null;
    if (command?.kind === "changes") {
      this.#changesCommitted(entry, command);
      return command.changes.length;
    }
    this.#commandCommitted(entry, command);
    return 1;
  }

  #changesCommitted(entry: LogEntry, command: ChangeList & CommandEnvelope): void {
    this.#changeCounts.set(entry.index, command.changes.length);
    this.sessions.committed(entry, command);
    for (const [at, change] of command.changes.entries()) {
      const data = encodeCommand(change, change);
      this.#commandCommitted({ ...entry, index: placeOf(entry.index, at), data }, change);
    }
    this.store.committed(entry, command, false);
  }

  #commandCommitted(entry: LogEntry, command: DecodedCommand | null): void {
    if (command?.kind === "invalid") this.#invalid.add(entry.index);
    const isFirst = command !== null && this.sessions.committed(entry, command);
    const changes = this.store.committed(entry, command, isFirst);
    for (const change of changes) this.#keyChanged(change);
    if (command?.kind !== "put" && command?.kind !== "delete") return;
    const identity = identityOf(command, entry.data);
    if (command.session !== null) this.#checkSession(identity, command.session, entry.index);
    const takesEffect = isFirst && !this.store.isUnmet(entry.index);
    if (isFirst && !takesEffect) this.#unmet.add(identity);
    else if (command.session === null) this.#committedOnce(identity, entry.index);
    else this.#committedInSession(identity, entry.index, takesEffect);
  }

  #keyChanged({ index, record }: ModelChange): void {
    const version = { place: index, value: record.version === 0 ? null : record.value };
    const versions = this.#versions.get(record.key);
    if (versions === undefined) this.#versions.set(record.key, [version]);
    else versions.push(version);
  }

  /** `node` has applied an entry that was committed, with this result. */
  applied(node: NodeId, entry: LogEntry, result: KvResult): void {
    const isInvalid = result.kind === "invalid";
    requireInvariant(
      isInvalid === this.#invalid.has(entry.index),
      "Determinism",
      () =>
        `${node}: entry ${entry.index} is ${isInvalid ? "a" : "no"} command; it made ${result.kind}`,
    );
    const changeCount = this.#changeCounts.get(entry.index) ?? 0;
    const results = result.kind === "changes" ? result.results : [];
    requireInvariant(
      results.length === changeCount && (changeCount === 0 || result.kind === "changes"),
      "Determinism",
      () =>
        `${node}: entry ${entry.index} has ${changeCount} changes and ${results.length} results`,
    );
    if (result.kind !== "changes") this.#commandApplied(node, entry, result);
    for (const [at, one] of results.entries()) {
      this.#commandApplied(node, { ...entry, index: placeOf(entry.index, at) }, one);
    }
  }

  #commandApplied(node: NodeId, entry: LogEntry, result: KvResult): void {
    this.sessions.applied(node, entry, result);
    this.store.applied(node, entry, result);
  }

  /** Nobody repeats a command that is in no session. */
  #committedOnce(identity: string, index: LogIndex): void {
    const first = this.#committed.get(identity);
    requireInvariant(
      first === undefined,
      "Honest Outcomes",
      () => `a command that was sent once is committed twice: at ${first ?? 0} and ${index}`,
    );
    this.#takesEffect(identity, index);
  }

  /** A client that was told that its session is over makes no further change in it. */
  #checkSession(identity: string, { sessionId }: SessionOperation, index: LogIndex): void {
    const over = this.#unique.get(identity) ?? 0;
    // Random ids have no order, so sessions are compared by the entries that opened them.
    const openedAt = this.sessions.openedAt(sessionId);
    requireInvariant(
      openedAt > over,
      "Exactly Once",
      () =>
        `the change at ${index} is in the session of entry ${openedAt}; its client was told before it was ` +
        `made that the session of entry ${over} is over`,
    );
    if (this.sessions.isLate(index)) this.#late.set(identity, openedAt);
  }

  /** Others may make the same change, but for those that are told to be unique. */
  #committedInSession(identity: string, index: LogIndex, takesEffect: boolean): void {
    if (!this.#unique.has(identity)) return;
    const first = this.#committed.get(identity);
    if (first !== undefined) this.#onRepeated();
    if (!takesEffect) return;
    requireInvariant(
      first === undefined,
      "Exactly Once",
      () => `a client's one change takes effect twice: at ${first ?? 0} and ${index}`,
    );
    this.#takesEffect(identity, index);
  }

  #takesEffect(identity: string, index: LogIndex): void {
    requireInvariant(
      !this.#refused.has(identity),
      "Honest Outcomes",
      () => `the client was told that its write is not applied; it is committed at ${index}`,
    );
    this.#committed.set(identity, index);
  }

  /**
   * Nobody else makes this change, and however often it is sent, it takes effect once. Its client
   * knows that this session of its own is over, and all before; 0: it knows of none.
   */
  changesOnce({ command }: Operation, sessionOver: LogIndex = 0): void {
    if (command !== null) this.#unique.set(bytesText(command), sessionOver);
  }

  /** The newest session that was over when a copy of this change came; 0: there was none. */
  sessionOverFor({ command }: Operation): LogIndex {
    return command === null ? 0 : (this.#late.get(bytesText(command)) ?? 0);
  }

  /** A client was told that its change's session is over. Says which one that was. */
  sessionExpired(operation: Operation): LogIndex {
    const over = this.sessionOverFor(operation);
    requireInvariant(
      over > 0,
      "Honest Outcomes",
      () => `${operation.client} was told that its session is over; the log says otherwise`,
    );
    return over;
  }

  /**
   * A client was told that a change which nobody else makes took effect at `index`; `isNew`: it made the key that it puts, or it removed the key that it deletes.
   */
  onceAcknowledged(
    { client, key, command, floor }: Operation,
    index: LogIndex,
    isNew: boolean,
  ): void {
    const first = command === null ? undefined : this.#committed.get(bytesText(command));
    requireInvariant(
      first !== undefined && indexAt(first) === index && index > floor,
      "Acknowledged Writes Survive",
      () =>
        `a change of ${client}, sent when ${floor} was known, was acknowledged at ${index}; ` +
        `it took effect at ${first ?? "no place"}`,
    );
    const before = this.#valueAt(bytesText(key), placeBefore(first));
    const isDelete = this.#valueAt(bytesText(key), first) === null;
    requireInvariant(
      isNew === (isDelete ? before !== null : before === null),
      "Exactly Once",
      () => `a change of ${client} at ${first} found ${before ?? "no key"}, and says otherwise`,
    );
    this.#floor = Math.max(this.#floor, index);
    this.onAcknowledged?.(key);
  }

  /** A client was told that the key was not at the revision that its change asked for. */
  conditionUnmet({ client, command }: Operation): void {
    const text = command === null ? "" : bytesText(command);
    requireInvariant(
      this.#unmet.has(text) && !this.#committed.has(text),
      "Honest Outcomes",
      () => `${client} was told that its condition did not hold; the log says otherwise`,
    );
  }

  /**
   * A client was answered by the state behind the entry at `index`, which has to have all that was known
   * when it asked.
   */
  reached(client: string, floor: LogIndex, index: LogIndex): void {
    requireInvariant(
      index >= floor,
      "Fresh Reads",
      () => `${client} was answered at ${index}, but ${floor} was known before it asked`,
    );
    this.#floor = Math.max(this.#floor, index);
  }

  /** A client was told that its write is applied at `index`. */
  writeAcknowledged({ client, key, command, floor }: Operation, index: LogIndex): void {
    const at = command === null ? undefined : this.#committed.get(bytesText(command));
    requireInvariant(
      at === index,
      "Acknowledged Writes Survive",
      () => `a write of ${client} was acknowledged at ${index}; the log has it at ${at ?? "none"}`,
    );
    requireInvariant(
      index > floor,
      "Acknowledged Writes Survive",
      () => `a write of ${client} took the place ${index}, but ${floor} was known before it`,
    );
    this.#floor = Math.max(this.#floor, index);
    this.onAcknowledged?.(key);
  }

  /**
   * A client was told, by the entry at `index`, what its change in a session did; `floor` is of the
   * first time that it was sent.
   */
  changeAcknowledged(
    change: { readonly sessionId: number; readonly serial: number; readonly floor: LogIndex },
    index: LogIndex,
    result: KvResult,
  ): void {
    const first = this.sessions.acknowledged(change.sessionId, change.serial, result);
    requireInvariant(
      first > change.floor && first <= index,
      "Exactly Once",
      () =>
        `a change sent when ${change.floor} was known, and answered at ${index}, took the place ` +
        `${first}`,
    );
    this.#floor = Math.max(this.#floor, index);
  }

  /** A client was told that its write is not applied and never will be. */
  writeRefused({ client, command }: Operation): void {
    if (command === null) return;
    const text = bytesText(command);
    this.#refused.add(text);
    const at = this.#committed.get(text);
    requireInvariant(
      at === undefined,
      "Honest Outcomes",
      () => `${client} was told that its write is not applied; it is committed at ${at ?? 0}`,
    );
  }

  /** A client has read `value` (null: no such key) in the state after entry `appliedIndex`. */
  readAnswered(
    { client, key, floor }: Operation,
    appliedIndex: LogIndex,
    value: Uint8Array | null,
  ): void {
    requireInvariant(
      appliedIndex >= floor,
      "Fresh Reads",
      () => `${client} read at ${appliedIndex}, but ${floor} was known before it asked`,
    );
    const expected = this.#valueAt(bytesText(key), endOf(appliedIndex));
    const actual = value === null ? null : bytesText(value);
    requireInvariant(
      actual === expected,
      "Fresh Reads",
      () =>
        `${client} read ${actual ?? "no key"} at ${appliedIndex}; the log makes it ` +
        (expected ?? "no key"),
    );
    this.#floor = Math.max(this.#floor, appliedIndex);
  }

  #valueAt(key: string, at: number): string | null {
    const versions = this.#versions.get(key) ?? [];
    return versions.findLast(({ place }) => place <= at)?.value ?? null;
  }
}

/** A change without what its leader and its session put on it. */
function identityOf(command: KeyChange & CommandEnvelope, data: Uint8Array): string {
  const isBare = command.clusterTimeMs === 0 && (command.ifRevision ?? null) === null;
  if (isBare && command.session === null) return bytesText(data);
  const { key } = command;
  if (command.kind === "delete") return bytesText(encodeCommand({ kind: "delete", key }));
  return bytesText(encodeCommand({ kind: "put", key, value: command.value }));
}

function bytesText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");
}
