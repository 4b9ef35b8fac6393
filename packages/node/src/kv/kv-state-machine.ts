import type {
  EntryId,
  Epoch,
  KeyValue,
  LeaseId,
  LogEntry,
  RangeSelection,
  SessionOperation,
  WatchEvent,
} from "@quorate/wire";
import { hasFeature, upgradedLevel } from "./features.ts";
import type { StateMachine, StateRestorer, StateSnapshot } from "../ports/state-machine.ts";
import { assert } from "../raft/index.ts";
import { ApplicationError } from "./application-error.ts";
import type { Application } from "./application.ts";
import type { ChangeLog } from "./mvcc/change-log.ts";
import { decodeCommand } from "./commands/command-codec.ts";
import { noteDropped } from "./memory/dropped-memory.ts";
import { HostedApplication, shortHash } from "./hosted-application.ts";
import type {
  CommandEnvelope,
  KeyChange,
  SessionCommand,
  StateCheck,
  StoreChange,
} from "./commands/kv-command.ts";
import { KvRestorer } from "./snapshot/kv-restorer.ts";
import type { ChangeResult, KvResult, StoreRefusal } from "./commands/kv-result.ts";
import { KvSnapshot } from "./snapshot/kv-snapshot.ts";
import type { StoreLevel } from "./features.ts";
import { KvState } from "./kv-state.ts";
import type { Lease } from "./lease-table.ts";
import type { SelectedPart } from "./mvcc/range-reader.ts";
import { selectPart } from "./mvcc/range-reader.ts";
import { refuseRevision } from "./mvcc/revision-check.ts";
import type { Moment } from "./session-table.ts";
import { OUTSTANDING_MAX } from "./session-table.ts";
import { KvSnapshotError } from "./snapshot/snapshot-error.ts";
import { changeStore, repeatAnswer } from "./store-change.ts";
import { NONE } from "./mvcc/version-table.ts";

/** Changes with the way that the hash of a state is made: only equal ones can be compared. */
const HASH_VERSION = 1;
/** Set in the hash version of a check that covers the application. Members without its hash skip those. */
const WITH_APPLICATION = 0x80;
/** So many old changes are forgotten with each entry, and with each change that it makes: a snapshot may wait. */
const SWEPT_PER_ENTRY = 16;
const SWEPT_PER_CHANGE = 3;

/** A lease and its keys. */
export interface LeaseView extends Lease {
  readonly keys: readonly Uint8Array[];
}

/**
 * The replicated key-value store, in memory, with the meaning of etcd v3 (docs/reference/store.md). One revision
 * counts every command that changed a key, and what keys held before can be read until it is compacted.
 *
 * Deterministic (rule: same entries, same state, same results on every node): it reads nothing but
 * the entries, and an entry that is no command changes nothing and says so in its result.
 *
 * A change may be in a session (Diss. §6.3): then it takes effect once, however often it is in the
 * log, and each copy has the response of the first. Sessions and leases end by the clock that leaders
 * write into the log, never by this server's.
 */
export class KvStateMachine implements StateMachine<KvResult> {
  #state = new KvState();
  #isSnapshotOpen = false;
  /** The state at the last command that asked for a comparison; null: none since the start. */
  #lastCheck: StateCheck | null = null;
  /** See {@link holdChanges}. */
  #heldFrom = Infinity;
  readonly #application: HostedApplication | null;

  /** @param application a state machine that is replicated beside the store. */
  constructor(application: Application | null = null) {
    this.#application = application === null ? null : new HostedApplication(application);
  }

  /** Whether commands for an application may be proposed. */
  get hasApplication(): boolean {
    return this.#application !== null;
  }

  /** Whether checks cover the application's state. */
  get comparesApplication(): boolean {
    return this.#application?.hasHash === true;
  }

  /** A hash of the application's state. Null: there is no application, or it offers none. */
  applicationHash(): string | null {
    return this.#application?.hash() ?? null;
  }

  apply(entry: LogEntry): KvResult {
    const state = this.#state;
    assert(entry.index > state.appliedIndex, "an entry was applied twice");
    state.appliedIndex = entry.index;
    const { revision } = state;
    const { end } = state.versions.changes;
    const result = this.#applyCommand(entry);
    // The first release remembers nothing but the newest values.
    if (!hasFeature(state, "mvcc") && state.revision > revision) {
      state.versions.compact(state.revision);
    }
    const made = state.versions.changes.end - end;
    state.versions.sweep(SWEPT_PER_ENTRY + SWEPT_PER_CHANGE * made, this.#heldFrom);
    return result;
  }

  snapshot(): StateSnapshot {
    assert(!this.#isSnapshotOpen, "a snapshot was begun while another is open");
    this.#isSnapshotOpen = true;
    this.#state.versions.noteSnapshot();
    return new KvSnapshot(this.#state, this.#application?.save() ?? null, () => {
      this.#isSnapshotOpen = false;
    });
  }

  get borrowedBytes(): number {
    return this.#state.versions.borrowedBytes;
  }

  get grownBytes(): number {
    return this.#state.versions.grownBytes;
  }

  get isFreeing(): boolean {
    return this.isSweepBehind && this.changes.start < this.#heldFrom;
  }

  /** Its `finish` throws a `KvSnapshotError`. */
  restore(): StateRestorer {
    return new KvRestorer((state, application) => {
      if (application !== null) this.#loadApplication(application);
      noteDropped(this.#state.versions.reservedBytes);
      this.#state = state;
      this.#lastCheck = null;
      this.#heldFrom = Infinity;
    });
  }

  /** A copy of what `key` holds, or null. */
  get(key: Uint8Array): KeyValue | null {
    const found = this.read(key);
    return found === null ? null : { ...found, value: new Uint8Array(found.value) };
  }

  /**
   * What `key` holds now, or null, for whoever only reads it: the value stays as it is, whatever
   * becomes of the key, and nobody may change it. Above 64 KiB it is not copied.
   */
  read(key: Uint8Array): KeyValue | null {
    const { versions } = this.#state;
    const found = versions.find(key);
    if (found === NONE) return null;
    const { createRevision, modRevision, version } = versions.fieldsOf(found);
    return { value: versions.valueOf(found), createRevision, modRevision, version };
  }

  /** The first part of a range, as large as one turn of the loop may read. */
  readRange(selection: RangeSelection): SelectedPart | StoreRefusal {
    const { revision } = selection;
    const refusal = refuseRevision(this.#state, revision);
    if (refusal !== null) return refusal;
    const moment = { revision: revision === 0 ? this.revision : revision, sub: Infinity };
    return selectPart(this.#state.versions, selection, moment);
  }

  /** A lease, or null. `isKeysWanted`: with copies of its keys, in their order. */
  leaseOf(id: LeaseId, isKeysWanted = false): LeaseView | null {
    const lease = this.#state.leases.find(id);
    if (lease === null) return null;
    const keys = isKeysWanted ? this.leaseKeys(id).map((key) => key.slice()) : [];
    return { id, ttlMs: lease.ttlMs, endsAtMs: lease.endsAtMs, keys };
  }

  /** The keys of a lease after the key `after`, in their order: views that hold until the next entry. */
  leaseKeys(id: LeaseId, after: Uint8Array = new Uint8Array(0)): Uint8Array[] {
    const { leases, versions } = this.#state;
    return Array.from(leases.keysOf(id), (slot) => versions.keyOf(versions.newestOf(slot)))
      .filter((key) => Buffer.compare(key, after) > 0)
      .sort((a, b) => Buffer.compare(a, b));
  }

  /** All leases: the one that ends first comes first. */
  leases(): readonly Lease[] {
    return this.#state.leases.byEnd();
  }

  get leaseCount(): number {
    return this.#state.leases.count;
  }

  /** No lease ends before this cluster time, in ms; Infinity: there is none. */
  get noLeaseEndsBeforeMs(): number {
    return this.#state.leases.noneEndsBeforeMs;
  }

  /** The changes that can still be told, by their places: see {@link ChangeLog}. */
  get changes(): Pick<ChangeLog, "start" | "end" | "placeOf" | "revisionAt"> {
    return this.#state.versions.changes;
  }

  /** The key of the change at `place`: a view that holds until the next entry is applied. */
  changedKeyAt(place: number): Uint8Array {
    const { versions } = this.#state;
    return versions.keyOf(versions.changes.versionAt(place));
  }

  /** `digestOf` that key. */
  changedDigestAt(place: number): number {
    const { versions } = this.#state;
    return versions.keyDigestOf(versions.changes.versionAt(place));
  }

  /** The change at `place` as watchers are told it. */
  eventAt(place: number, isPreviousWanted: boolean): WatchEvent {
    const { versions } = this.#state;
    const version = versions.changes.versionAt(place);
    const kv = versions.recordOf(version);
    const before = isPreviousWanted ? versions.beforeRevisionOf(version) : NONE;
    const prevKv = before === NONE ? null : versions.recordOf(before);
    return { type: kv.version === 0 ? "delete" : "put", kv, prevKv };
  }

  /**
   * The changes from this place on can be told, though they are compacted, until another place is named or
   * another state restored. Infinity: none is held.
   */
  holdChanges(from: number): void {
    this.#heldFrom = from;
  }

  /** Forgets a little of what nobody can read any more; returns whether there may be more. */
  sweep(): boolean {
    return this.#state.versions.sweep(SWEPT_PER_ENTRY * 16, this.#heldFrom);
  }

  /** Whether values that nobody can read any more still count as history: a snapshot or a watch holds them. */
  get isSweepBehind(): boolean {
    const { changes, compactRevision } = this.#state.versions;
    return changes.start < changes.end && changes.revisionAt(changes.start) < compactRevision;
  }

  /** What the state can do: see {@link StoreLevel}. */
  get level(): StoreLevel {
    return this.#state.level;
  }

  /** The newest epochs, the oldest first. The array is replaced whenever they change. */
  get epochs(): readonly Epoch[] {
    return this.#state.epochs;
  }

  /** Changes so far: 0 in an empty store, up by one with each command that changed a key. */
  get revision(): number {
    return this.#state.revision;
  }

  /** The oldest revision that can be read; -1: nothing was ever forgotten. */
  get compactRevision(): number {
    return this.#state.versions.compactRevision;
  }

  get keyCount(): number {
    return this.#state.versions.keyCount;
  }

  /** Bytes of all keys and values. */
  get payloadBytes(): number {
    return this.#state.versions.payloadBytes;
  }

  /** Bytes of what keys held before. */
  get historyBytes(): number {
    return this.#state.versions.historyBytes;
  }

  /** What counts against the quota: keys, values, and the history that a compaction can still free. */
  get usedBytes(): number {
    const { payloadBytes, historyBytes, pinnedBytes } = this.#state.versions;
    return payloadBytes + historyBytes - pinnedBytes;
  }

  /** Bytes of history, including what is forgotten: it only grows, until another state is restored. */
  get supersededBytes(): number {
    return this.#state.versions.supersededBytes;
  }

  /** Memory that keys' numbers and values take outside the JavaScript heap, in bytes. */
  get reservedBytes(): number {
    return this.#state.versions.reservedBytes;
  }

  get sessionCount(): number {
    return this.#state.sessions.count;
  }

  /** Greatest cluster time of any command that was applied, in ms; sessions and leases end by it. */
  get clusterTimeMs(): number {
    return this.#state.clusterTimeMs;
  }

  /** The state at an earlier index, for the leader to have it compared; null: there is none yet. */
  get lastCheck(): StateCheck | null {
    return this.#lastCheck;
  }

  /**
   * 16 hexadecimal digits that are equal on two nodes that applied the same entries, and almost
   * certainly differ where keys, values, revisions, leases, sessions or the cluster time do.
   */
  stateHash(): string {
    return this.#state.digest();
  }

  #applyCommand(entry: LogEntry): KvResult {
    const state = this.#state;
    const command = decodeCommand(entry.data);
    if (command.kind === "invalid") {
      return { kind: "invalid", revision: state.revision, reason: command.reason };
    }
    state.clusterTimeMs = Math.max(state.clusterTimeMs, command.clusterTimeMs);
    state.sessions.expire(state.clusterTimeMs);
    const moment = { index: entry.index, clusterTimeMs: state.clusterTimeMs };
    const { revision } = state;
    switch (command.kind) {
      case "put":
      case "delete":
      case "txn":
      case "compact":
      case "leaseGrant":
      case "leaseRevoke":
        return this.#change(command, entry);
      case "changes":
        return this.#changeAll(command.changes, entry);
      case "openSession":
        return this.#openSession(command, moment);
      case "keepSession": {
        const { sessionId } = command;
        const session = state.sessions.touch(sessionId, 0, moment);
        return session === null
          ? { kind: "sessionExpired", revision, sessionId }
          : { kind: "sessionKept", revision, sessionId, ttlMs: session.ttlMs };
      }
      case "closeSession": {
        const { sessionId } = command;
        const existed = state.sessions.close(sessionId);
        return { kind: "sessionClosed", revision, sessionId, existed };
      }
      case "leaseKeepAlive":
        return { kind: "leasesKept", revision, ttls: this.#keepLeases(command.leaseIds) };
      case "maintain":
        return this.#maintain(entry, command);
      case "application": {
        const answer = this.#startedApplication().apply(command.command);
        return answer === null
          ? { kind: "applicationAnswer", revision, answer: new Uint8Array(0), isMalformed: true }
          : { kind: "applicationAnswer", revision, answer };
      }
      case "upgrade":
        state.level = upgradedLevel(state.level, command.level);
        return { kind: "upgraded", revision };
      case "beginEpoch":
        if (!hasFeature(state, "epochs")) {
          return { kind: "invalid", revision, reason: "an epoch below level 3" };
        }
        state.beginEpoch(command.id);
        return { kind: "epochBegun", revision };
    }
  }

  #openSession(
    { ttlMs, sessionId: drawnId }: Extract<SessionCommand, { kind: "openSession" }>,
    moment: Moment,
  ): KvResult {
    const { sessions, revision } = this.#state;
    const sessionId = drawnId === undefined || sessions.has(drawnId) ? moment.index : drawnId;
    sessions.open(sessionId, ttlMs, moment);
    return { kind: "sessionOpened", revision, sessionId, ttlMs };
  }

  #changeAll(changes: readonly (KeyChange & CommandEnvelope)[], entry: LogEntry): KvResult {
    const state = this.#state;
    const results: KvResult[] = [];
    for (const change of changes) results.push(this.#change(change, entry));
    return { kind: "changes", revision: state.revision, results };
  }

  #change(command: (KeyChange | StoreChange) & CommandEnvelope, entry: LogEntry): KvResult {
    const { session } = command;
    return session === null
      ? changeStore(this.#state, command, entry).told
      : this.#changeOnce(command, session, entry);
  }

  #changeOnce(
    command: KeyChange | StoreChange,
    operation: SessionOperation,
    entry: LogEntry,
  ): KvResult {
    const state = this.#state;
    const { sessions, revision, clusterTimeMs } = state;
    const { sessionId, serial, ackedBelow } = operation;
    const session = sessions.touch(sessionId, ackedBelow, { index: entry.index, clusterTimeMs });
    if (session === null) return { kind: "sessionExpired", revision, sessionId };
    if (serial < session.ackedBelow) {
      return { kind: "serialDropped", revision, serial, ackedBelow: session.ackedBelow };
    }
    const known = session.responses.get(serial);
    if (known !== undefined) {
      const reason = `serial ${serial} of session ${sessionId} was another command`;
      const isSame = isAnswerTo(known, command);
      return isSame ? repeatAnswer(state, known, command) : { kind: "invalid", revision, reason };
    }
    const outstanding = session.responses.size;
    if (outstanding >= OUTSTANDING_MAX) return { kind: "sessionFull", revision, outstanding };
    const { kept, told } = changeStore(state, command, entry);
    sessions.keep(sessionId, serial, kept);
    return told;
  }

  /** A member that passed over its commands would have another state than the others, for ever. */
  #startedApplication(): HostedApplication {
    if (this.#application !== null) return this.#application;
    throw new ApplicationError(
      "missing",
      "the cluster runs an application that this node was started without: start it with the application",
    );
  }

  #loadApplication(state: Uint8Array): void {
    if (this.#application === null) {
      throw new KvSnapshotError("application", "it has the state of an application");
    }
    this.#application.load(state);
  }

  /** A lease whose time is over does not live again, though it has not been ended yet. */
  #keepLeases(ids: readonly LeaseId[]): ReadonlyMap<LeaseId, number> {
    const { leases, clusterTimeMs } = this.#state;
    const ttls = new Map<LeaseId, number>();
    for (const id of ids) {
      const lease = leases.find(id);
      if (lease === null || !leases.isAlive(id, clusterTimeMs)) continue;
      leases.extend(id, clusterTimeMs + lease.ttlMs);
      ttls.set(id, lease.ttlMs);
    }
    return ttls;
  }

  #maintain(
    { index }: EntryId,
    {
      compactRevision,
      check,
    }: { readonly compactRevision: number; readonly check: StateCheck | null },
  ): KvResult {
    const state = this.#state;
    for (const { id } of state.leases.dueAt(state.clusterTimeMs)) state.endLease(id);
    const { versions, revision } = state;
    if (compactRevision > Math.max(0, versions.compactRevision) && compactRevision <= revision) {
      versions.compact(compactRevision);
    }
    const own = this.#lastCheck;
    this.#lastCheck = this.#checkAt(index);
    const result = { kind: "maintained", revision, difference: null } as const;
    if (own === null || check === null) return result;
    if (check.index !== own.index || check.hashVersion !== own.hashVersion) return result;
    const isEqual = check.stateHash === own.stateHash;
    return isEqual ? { ...result, isConfirmed: true } : { ...result, difference: own };
  }

  #checkAt(index: number): StateCheck {
    const storeHash = this.#state.digest();
    const applicationHash = this.applicationHash();
    if (applicationHash === null) return { index, hashVersion: HASH_VERSION, stateHash: storeHash };
    const stateHash = shortHash(storeHash + applicationHash);
    return { index, hashVersion: HASH_VERSION | WITH_APPLICATION, stateHash };
  }
}

/** The answer that each command has; one that was refused may be any. */
const ANSWERS: Readonly<Record<(KeyChange | StoreChange)["kind"], ChangeResult["kind"]>> = {
  put: "put",
  delete: "deleted",
  txn: "txn",
  compact: "compacted",
  leaseGrant: "leaseGranted",
  leaseRevoke: "leaseRevoked",
};

/** A client that gives two commands one serial is not told of one what the other did. */
function isAnswerTo(known: ChangeResult, command: KeyChange | StoreChange): boolean {
  if (known.kind === "conditionFailed") return command.kind === "put" || command.kind === "delete";
  return known.kind === "refused" || known.kind === ANSWERS[command.kind];
}
