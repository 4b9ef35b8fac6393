import type { Epoch, LogIndex } from "@quorate/wire";
import { formatNumberOfLevel, hasFeature } from "../primitives/features.ts";
import type { StateSnapshot } from "../../ports/state-machine.ts";
import type { AccessState } from "../access/access-state.ts";
import type { OwnerId } from "../access/rights.ts";
import type { Clock } from "../../ports/clock.ts";
import { ApplicationWriter } from "./application-records.ts";
import type { SavedChunks } from "./saved-chunks.ts";
import { encodeAuthors } from "./authors-record.ts";
import { BlockBuilder } from "../encoding/block-builder.ts";
import { setSafeInteger } from "../encoding/integers.ts";
import { writeDeletes } from "./deletes-record.ts";
import { CompactedDeletes } from "../mvcc/compacted-deletes.ts";
import { keyAfter } from "../mvcc/key-range.ts";
import type { SnapshotContent, KvState } from "../state/kv-state.ts";
import { leaseWords } from "../primitives/lease-id.ts";
import type { Lease, OwnedLease } from "../state/lease-table.ts";
import type { Session } from "../state/session-table.ts";
import { responseFields } from "../state/session-table.ts";
import {
  BLOCK_TARGET_MAX_BYTES,
  EPOCH_RECORD_BYTES,
  KEY_RECORD_BYTES,
  LEASE_RECORD_BYTES,
  MAGIC,
  OWNER_BYTES,
  PREAMBLE_BYTES,
  REPLY_RECORD_BYTES,
  RESPONSE_BYTES,
  SESSION_RECORD_BYTES,
  STAMP_OFFSET,
  STAMPED_ROW_BYTES,
  TAG_ACCESS,
  TAG_EPOCH,
  TAG_ETCD_API,
  TAG_HEADER,
  TAG_KEY,
  TAG_LEASE,
  TAG_REPLY,
  TAG_SESSION,
  TAG_TRAILER,
  TAG_VERSIONS,
  TRAILER_RECORD_BYTES,
  VERSION_ROW_BYTES,
  VERSIONS_RECORD_BYTES,
} from "../encoding/snapshot-format.ts";
import { PAIR_HEADER_BYTES, storedPairBytes } from "../memory/value-slabs.ts";
import type { RevisionPoint } from "../mvcc/version-store.ts";
import type { VersionFields } from "../mvcc/version-table.ts";
import { NO_SLOT } from "../mvcc/version-table.ts";

/** Maximum number of keys that one read scans, including those that it skips. */
const KEYS_PER_READ_MAX = 16 * 1024;
/** Initial size of the block buffer, enough for a small state. */
const FIRST_BLOCK_BYTES = 4 * 1024;
/** The smallest possible key. */
const FIRST_KEY: Uint8Array = new Uint8Array(1);

/**
 * A snapshot of the store at one revision, written block by block while newer entries are applied.
 *
 * Key versions are immutable, and are not compacted until the snapshot ends. So the snapshot scans
 * the keys in order and skips newer versions. Sessions are mutable. If a session is about to change
 * before it is written, the snapshot saves a copy of its old state.
 *
 * The snapshot's contents depend on the store's level.
 */
export class KvSnapshot implements StateSnapshot {
  readonly #state: KvState;
  readonly #snapshotPoint: RevisionPoint;
  readonly #compactRevision: number;
  /** Whether the store is at level 1, which keeps no history of keys. */
  readonly #isLevel1: boolean;
  readonly #formatVersion: number;
  /**
   * Each new leader commits a random id, called an epoch. Clients compare epochs to detect that the
   * cluster was restored from a backup.
   */
  readonly #epochs: readonly Epoch[];
  /** Users and roles. Null below store level 5. */
  readonly #access: AccessState | null;
  readonly #servesEtcd: boolean;
  /**
   * The key ranges that had deletions before the compaction revision, copied from the store's
   * summary. The store adds a deletion to its summary only when it frees the deletion from memory,
   * so the key scan adds the remaining ones to this copy. Null if the snapshot omits the summary.
   */
  readonly #compactedDeletes: CompactedDeletes | null;
  /** The encoded list of users who have written keys. Null below store level 8. */
  readonly #authors: Uint8Array | null;
  readonly #rowBytes: number;
  readonly #header: readonly number[];
  readonly #appliedIndex: number;
  readonly #keyCount: number;
  readonly #digest: string;
  readonly #sessionCount: number;
  readonly #sessions: Iterator<Session>;
  /** The application's cached replies that are still to be written, newest first. */
  readonly #unwrittenReplies: (readonly [LogIndex, Uint8Array])[];
  readonly #leases: readonly OwnedLease[];
  #nextLeaseIndex = 0;
  /** Sessions that were last active before this index are already written. */
  #sessionsWrittenBeforeIndex = 0;
  /** The ids of the written sessions whose `lastActiveIndex` equals `#sessionsWrittenBeforeIndex`. */
  readonly #writtenSessionIds = new Set<number>();
  /** The unwritten versions of the current key, newest first. */
  readonly #keyVersions: number[] = [];
  /** The versions for the current block. */
  readonly #blockVersions: number[] = [];
  #versionsWritten = 0;
  /** The first unwritten key; null once all are written. */
  #nextKey: Uint8Array | null = FIRST_KEY;
  readonly #application: ApplicationWriter | null;
  #stage: "preamble" | "leases" | "sessions" | "keys" | "application" | "trailer" | "ended" =
    "preamble";
  /**
   * Reused for every chunk. Otherwise each snapshot would allocate garbage equal to the size of the
   * whole state.
   */
  #block: BlockBuilder | null = null;
  readonly #savedSessions: Uint8Array[] = [];
  #nextSavedSessionIndex = 0;
  readonly #onEnd: () => void;
  readonly #beforeSessionChange = (session: Session): void =>
    this.#saveSessionBeforeChange(session);

  /**
   * @param application the state of the embedding application, or null.
   * @param onEnd called once, when the snapshot no longer needs the state.
   */
  constructor(
    state: KvState,
    application: SavedChunks | null,
    onEnd: () => void,
    content: SnapshotContent = "whole",
  ) {
    const { revision, clusterTimeMs, appliedIndex, versions, sessions, leases, level } = state;
    const compactRevision = state.compactRevisionOf(content);
    this.#state = state;
    this.#snapshotPoint = { revision, sub: Infinity };
    this.#compactRevision = compactRevision;
    this.#isLevel1 = !hasFeature(state, "mvcc");
    this.#formatVersion = formatNumberOfLevel(level);
    this.#access = hasFeature(state, "access") ? state.access : null;
    this.#epochs = state.epochs;
    this.#servesEtcd = state.servesEtcd;
    const { sinceRevision, spans } = versions.compactedDeletes;
    const hasDeletes =
      content === "whole" &&
      hasFeature(state, "compactedDeletes") &&
      sinceRevision < compactRevision;
    this.#compactedDeletes = hasDeletes ? new CompactedDeletes(sinceRevision, spans) : null;
    const hasTimesAndAuthors = hasFeature(state, "stamps");
    this.#authors = hasTimesAndAuthors ? encodeAuthors(state) : null;
    this.#rowBytes = hasTimesAndAuthors ? STAMPED_ROW_BYTES : VERSION_ROW_BYTES;
    const header = [revision, clusterTimeMs, appliedIndex];
    this.#keyCount = versions.keyCount;
    this.#header = this.#isLevel1 ? header : [...header, compactRevision + 1, this.#keyCount];
    this.#digest = state.digest(content);
    this.#onEnd = onEnd;
    this.#appliedIndex = appliedIndex;
    this.#sessionCount = sessions.count;
    this.#unwrittenReplies = sessions.applicationReplies.list().toReversed();
    this.#sessions = sessions.leastRecentlyActiveFirst();
    this.#leases = leases.copy();
    this.#application = application === null ? null : new ApplicationWriter(application);
    versions.beginReading();
    sessions.beforeChangeListeners = [...sessions.beforeChangeListeners, this.#beforeSessionChange];
  }

  read(maxBytes: number): Uint8Array | null {
    if (this.#stage === "ended") return null;
    const targetBytes = Math.max(1, Math.min(maxBytes, BLOCK_TARGET_MAX_BYTES));
    if (this.#stage === "preamble") return this.#writePreamble();
    this.#block ??= new BlockBuilder(Math.min(targetBytes, FIRST_BLOCK_BYTES));
    const block = this.#block;
    block.begin(0);
    this.#writeSavedSessions(block, targetBytes);
    if (this.#stage === "leases") this.#writeLeases(block, targetBytes);
    if (this.#stage === "sessions") this.#writeSessions(block, targetBytes);
    if (this.#stage === "keys") this.#writeKeys(block, targetBytes);
    if (this.#stage === "application") this.#writeApplication(block, targetBytes);
    if (this.#stage === "trailer" && block.bodyBytes < targetBytes) {
      if (this.#compactedDeletes !== null) writeDeletes(block, this.#compactedDeletes);
      this.#writeTrailer(block);
      this.release();
    }
    return block.finishBlock();
  }

  /**
   * Waits for the embedding application to supply more of its state. Returns null if there is no
   * need to wait.
   */
  fill(clock: Clock): Promise<void> | null {
    return this.#stage === "application" ? (this.#application?.fill(clock) ?? null) : null;
  }

  release(): void {
    if (this.#stage === "ended") return;
    this.#stage = "ended";
    const { versions, sessions } = this.#state;
    versions.endReading();
    sessions.beforeChangeListeners = sessions.beforeChangeListeners.filter(
      (listener) => listener !== this.#beforeSessionChange,
    );
    this.#unwrittenReplies.length = 0;
    this.#savedSessions.length = 0;
    this.#application?.release();
    this.#onEnd();
  }

  #writePreamble(): Uint8Array {
    const headerBytes = 1 + this.#header.length * 8;
    const block = new BlockBuilder(PREAMBLE_BYTES + headerBytes);
    block.begin(PREAMBLE_BYTES);
    block.view.setUint32(0, MAGIC);
    block.view.setUint32(4, this.#formatVersion);
    const at = block.reserve(headerBytes);
    block.view.setUint8(at, TAG_HEADER);
    for (const [field, value] of this.#header.entries()) {
      setSafeInteger(block.view, at + 1 + field * 8, value);
    }
    for (const epoch of this.#epochs) writeEpoch(block, epoch);
    if (this.#access !== null) {
      block.append(Uint8Array.of(TAG_ACCESS));
      block.append(this.#access.encode());
    }
    if (this.#servesEtcd) block.append(Uint8Array.of(TAG_ETCD_API));
    if (this.#authors !== null) block.append(this.#authors);
    this.#stage = "leases";
    return block.finishBlock();
  }

  #writeSavedSessions(block: BlockBuilder, targetBytes: number): void {
    while (
      block.bodyBytes < targetBytes &&
      this.#nextSavedSessionIndex < this.#savedSessions.length
    ) {
      const record = this.#savedSessions[this.#nextSavedSessionIndex];
      if (record !== undefined) block.append(record);
      this.#nextSavedSessionIndex += 1;
    }
    if (this.#nextSavedSessionIndex < this.#savedSessions.length) return;
    this.#savedSessions.length = 0;
    this.#nextSavedSessionIndex = 0;
  }

  #writeLeases(block: BlockBuilder, targetBytes: number): void {
    for (
      let lease;
      (lease = this.#leases[this.#nextLeaseIndex]) !== undefined;
      this.#nextLeaseIndex++
    ) {
      if (block.bodyBytes >= targetBytes) return;
      writeLease(block, lease);
      this.#writeOwner(block, lease.owner);
    }
    this.#stage = "sessions";
  }

  #writeSessions(block: BlockBuilder, targetBytes: number): void {
    while (block.bodyBytes < targetBytes) {
      const reply = this.#unwrittenReplies.pop();
      if (reply !== undefined) {
        writeReply(block, ...reply);
        continue;
      }
      const next = this.#sessions.next();
      // Sessions are sorted by their last activity. If this session was active after the snapshot
      // began, so were all the remaining ones, and the scan can stop.
      if (next.done === true || next.value.lastActiveIndex > this.#appliedIndex) {
        this.#sessionsWrittenBeforeIndex = this.#appliedIndex + 1;
        this.#writtenSessionIds.clear();
        this.#stage = "keys";
        return;
      }
      const { id, lastActiveIndex } = next.value;
      if (lastActiveIndex > this.#sessionsWrittenBeforeIndex) this.#writtenSessionIds.clear();
      this.#sessionsWrittenBeforeIndex = lastActiveIndex;
      this.#writtenSessionIds.add(id);
      writeSession(block, next.value);
      this.#writeOwner(block, next.value.owner);
    }
  }

  #writeOwner(block: BlockBuilder, owner: OwnerId): void {
    if (this.#access === null) return;
    const at = block.reserve(OWNER_BYTES);
    setSafeInteger(block.view, at, owner);
  }

  #writeKeys(block: BlockBuilder, targetBytes: number): void {
    const blockVersions = this.#blockVersions;
    blockVersions.length = 0;
    this.#collectVersions(targetBytes - block.bodyBytes);
    if (this.#isLevel1) for (const version of blockVersions) this.#writeLevel1Key(block, version);
    else if (blockVersions.length > 0) this.#writeVersions(block, blockVersions);
    const isEnd = this.#nextKey === null && this.#keyVersions.length === 0;
    if (isEnd && this.#savedSessions.length === 0) this.#stage = "application";
  }

  /**
   * Collects the next unwritten key versions in `#blockVersions`, until their total size reaches
   * about `bytes`.
   */
  #collectVersions(bytes: number): void {
    const { versions } = this.#state;
    let bytesLeft = this.#moveKeyVersionsToBlock(bytes);
    const from = this.#nextKey;
    if (from === null) return;
    this.#nextKey = null;
    let scanned = 0;
    let lastScannedVersion = NO_SLOT;
    versions.visitFrom(from, (slot) => {
      if (bytesLeft <= 0 || scanned >= KEYS_PER_READ_MAX) {
        this.#nextKey =
          lastScannedVersion === NO_SLOT ? from : keyAfter(versions.keyOf(lastScannedVersion));
        return false;
      }
      scanned += 1;
      lastScannedVersion = versions.newestVersionOf(slot);
      this.#findVersions(slot);
      bytesLeft = this.#moveKeyVersionsToBlock(bytesLeft);
      return true;
    });
  }

  /**
   * Moves versions of the current key into the block, up to a budget of `bytes`. Returns the
   * remaining budget.
   */
  #moveKeyVersionsToBlock(bytes: number): number {
    let bytesLeft = bytes;
    while (bytesLeft > 0) {
      const version = this.#keyVersions.pop();
      if (version === undefined) break;
      this.#blockVersions.push(version);
      bytesLeft -= this.#rowBytes + storedPairBytes(this.#state.versions.bytesOf(version));
    }
    return bytesLeft;
  }

  #writeApplication(block: BlockBuilder, targetBytes: number): void {
    if (this.#isLevel1 || (this.#application?.write(block, targetBytes) ?? true)) {
      this.#stage = "trailer";
    }
  }

  /** Finds the versions of a key that belong in the snapshot, newest first. */
  #findVersions(slot: number): void {
    const { versions } = this.#state;
    const { revision } = this.#snapshotPoint;
    const found = this.#keyVersions;
    found.length = 0;
    if (this.#isLevel1) {
      const version = versions.versionAt(slot, this.#snapshotPoint);
      if (version !== NO_SLOT) found.push(version);
      return;
    }
    let oldestRevision = Infinity;
    for (let at = versions.newestVersionOf(slot); at !== NO_SLOT; at = versions.olderOf(at)) {
      const modRevision = versions.modRevisionOf(at);
      if (modRevision > revision) continue;
      if (modRevision >= this.#compactRevision) {
        // Keep every version at or after the compaction revision, because a watch may start at that
        // revision. A key may have several versions with the same revision, and all of them are
        // kept.
        found.push(at);
        oldestRevision = modRevision;
        continue;
      }
      if (this.#compactedDeletes !== null) {
        versions.addDeletionToSummary(at, this.#compactedDeletes);
      }
      // Of the earlier versions, only the one that is current at the compaction point is readable.
      if (oldestRevision > this.#compactRevision && !versions.isDeletion(at)) found.push(at);
      break;
    }
  }

  #writeLevel1Key(block: BlockBuilder, version: number): void {
    const { versions } = this.#state;
    const fields = versions.fieldsOf(version);
    const pairBytes = versions.bytesOf(version);
    const keyBytes = versions.keyBytesOf(version);
    const at = block.reserve(KEY_RECORD_BYTES + pairBytes);
    const { view } = block;
    view.setUint8(at, TAG_KEY);
    view.setUint16(at + 1, keyBytes);
    view.setUint32(at + 3, pairBytes - keyBytes);
    writeRevisionsAndVersion(view, at + 7, fields);
    versions.copyPair(version, pairBytes, block.bytes, at + KEY_RECORD_BYTES);
  }

  #writeVersions(block: BlockBuilder, blockVersions: readonly number[]): void {
    const { versions } = this.#state;
    let pairsBytes = 0;
    for (const version of blockVersions) pairsBytes += storedPairBytes(versions.bytesOf(version));
    const rowsBytes = blockVersions.length * this.#rowBytes;
    const at = block.reserve(VERSIONS_RECORD_BYTES + rowsBytes + pairsBytes);
    const { view } = block;
    view.setUint8(at, TAG_VERSIONS);
    view.setUint32(at + 1, blockVersions.length);
    view.setUint32(at + 5, pairsBytes);
    let rowAt = at + VERSIONS_RECORD_BYTES;
    let pairAt = rowAt + rowsBytes;
    for (const version of blockVersions) {
      writeVersionRow(view, rowAt, versions.fieldsOf(version), this.#rowBytes);
      rowAt += this.#rowBytes;
      const pairBytes = versions.bytesOf(version);
      const keyBytes = versions.keyBytesOf(version);
      const nextAt = pairAt + storedPairBytes(pairBytes);
      // Zeroes the padding: the buffer still holds the previous block.
      view.setUint32(nextAt - 4, 0);
      view.setUint32(pairAt, this.#versionsWritten);
      view.setUint32(pairAt + 4, keyBytes);
      view.setUint32(pairAt + 8, pairBytes - keyBytes);
      versions.copyPair(version, pairBytes, block.bytes, pairAt + PAIR_HEADER_BYTES);
      pairAt = nextAt;
      this.#versionsWritten += 1;
    }
  }

  #saveSessionBeforeChange(session: Session): void {
    const { id, lastActiveIndex, responses } = session;
    const isWritten =
      lastActiveIndex < this.#sessionsWrittenBeforeIndex || this.#writtenSessionIds.has(id);
    if (isWritten || lastActiveIndex > this.#appliedIndex) return;
    const body = new BlockBuilder(
      SESSION_RECORD_BYTES + responses.size * RESPONSE_BYTES + OWNER_BYTES,
    );
    writeSession(body, session);
    this.#writeOwner(body, session.owner);
    this.#savedSessions.push(body.body());
  }

  #writeTrailer(block: BlockBuilder): void {
    const at = block.reserve(TRAILER_RECORD_BYTES);
    block.view.setUint8(at, TAG_TRAILER);
    setSafeInteger(block.view, at + 1, this.#keyCount);
    setSafeInteger(block.view, at + 9, this.#sessionCount);
    block.setText(at + 17, this.#digest);
  }
}

function writeRevisionsAndVersion(view: DataView, at: number, fields: VersionFields): void {
  setSafeInteger(view, at, fields.createRevision);
  setSafeInteger(view, at + 8, fields.modRevision);
  setSafeInteger(view, at + 16, fields.version);
}

/**
 * Writes the fixed-size metadata of one key version. `sub` is its sub-revision. Newer formats add a
 * stamp: the time and author of the write, packed into two 32-bit words.
 */
function writeVersionRow(
  view: DataView,
  at: number,
  fields: VersionFields,
  rowBytes: number,
): void {
  writeRevisionsAndVersion(view, at, fields);
  view.setUint32(at + 24, fields.valueCrc);
  view.setUint32(at + 28, fields.keyDigest);
  view.setUint32(at + 32, fields.leaseHigh);
  view.setUint32(at + 36, fields.leaseLow);
  view.setUint32(at + 40, fields.sub);
  if (rowBytes < STAMPED_ROW_BYTES) return;
  view.setUint32(at + STAMP_OFFSET, fields.stampHigh);
  view.setUint32(at + STAMP_OFFSET + 4, fields.stampLow);
}

function writeEpoch(block: BlockBuilder, { number, id, revision }: Epoch): void {
  const at = block.reserve(EPOCH_RECORD_BYTES);
  block.view.setUint8(at, TAG_EPOCH);
  for (const [field, value] of [number, id, revision].entries()) {
    setSafeInteger(block.view, at + 1 + field * 8, value);
  }
}

function writeLease(block: BlockBuilder, { id, ttlMs, endsAtMs }: Lease): void {
  const at = block.reserve(LEASE_RECORD_BYTES);
  const { leaseHigh, leaseLow } = leaseWords(id);
  block.view.setUint8(at, TAG_LEASE);
  block.view.setUint32(at + 1, leaseHigh);
  block.view.setUint32(at + 5, leaseLow);
  setSafeInteger(block.view, at + 9, ttlMs);
  setSafeInteger(block.view, at + 17, endsAtMs);
}

function writeReply(block: BlockBuilder, index: LogIndex, reply: Uint8Array): void {
  const at = block.reserve(REPLY_RECORD_BYTES);
  block.view.setUint8(at, TAG_REPLY);
  setSafeInteger(block.view, at + 1, index);
  block.view.setUint32(at + 9, reply.length);
  block.append(reply);
}

function writeSession(block: BlockBuilder, session: Session): void {
  const { id, ttlMs, lastActiveIndex, lastActiveMs, ackedBelow, responses } = session;
  let at = block.reserve(SESSION_RECORD_BYTES + responses.size * RESPONSE_BYTES);
  const { view } = block;
  view.setUint8(at, TAG_SESSION);
  at += 1;
  for (const field of [id, ttlMs, lastActiveIndex, lastActiveMs, ackedBelow]) {
    setSafeInteger(view, at, field);
    at += 8;
  }
  view.setUint8(at, responses.size);
  at += 1;
  for (const [serial, response] of responses.entries()) {
    const { kind, revision, detail, index, term } = responseFields(response);
    setSafeInteger(view, at, serial);
    view.setUint8(at + 8, kind);
    setSafeInteger(view, at + 9, revision);
    setSafeInteger(view, at + 17, detail);
    setSafeInteger(view, at + 25, index);
    setSafeInteger(view, at + 33, term);
    at += RESPONSE_BYTES;
  }
}
