import type { BackupHeader } from "@quorate/wire/backup";
import { BackupEncoder } from "@quorate/wire/backup";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { SnapshotContent } from "../../kv/state/kv-state.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { finishBackupContent } from "../../kv/snapshot/backup-content.ts";
import { KvRestorer } from "../../kv/snapshot/kv-restorer.ts";
import { STAMPED_ROW_BYTES } from "../../kv/encoding/snapshot-format.ts";
import { PAIR_HEADER_BYTES } from "../../kv/memory/value-slabs.ts";
import type { Clock } from "../../ports/clock.ts";
import type { StateSnapshot } from "../../ports/state-machine.ts";
import { assert } from "../../raft/index.ts";

/** Small enough that building a chunk delays heartbeats and writes by only about a millisecond. */
const CHUNK_BYTES = 128 * 1024;

/**
 * The bytes that each version of a key needs in addition to the key and value. This is the exact
 * overhead in a snapshot file, and an estimate of the overhead in memory.
 */
export const VERSION_OVERHEAD_BYTES: number = STAMPED_ROW_BYTES + PAIR_HEADER_BYTES;

/**
 * Memory for two buffers. One belongs to the snapshot writer. The other belongs to the verifier,
 * which parses the written snapshot to check that it can be restored (see {@link BackupStream}).
 * Each buffer may grow to hold the largest value.
 */
const BUFFERS_BYTES = 4 * 1024 * 1024;
/**
 * The most memory needed per lease and per client session. The snapshot writer copies every lease
 * and every changed session, and the verifier keeps a record of each.
 */
const BYTES_PER_LEASE = 384;
const BYTES_PER_SESSION = 512;
/**
 * The memory needed per change in the store's history. The verifier uses it to count the changes in
 * each revision.
 */
const BYTES_PER_CHANGE = 8;

/**
 * The memory needed to stream a backup of `store`. Two things are not counted: old key versions
 * that the store must keep until the backup ends, and the state of a user-supplied state machine
 * (an application).
 */
export function backupMemoryBytes({ leaseCount, sessionCount, changes }: KvStateMachine): number {
  const leaseAndSessionBytes = leaseCount * BYTES_PER_LEASE + sessionCount * BYTES_PER_SESSION;
  return BUFFERS_BYTES + leaseAndSessionBytes + (changes.end - changes.start) * BYTES_PER_CHANGE;
}

/**
 * The fields of a backup's header that the caller supplies: where and when the backup was taken.
 * The store supplies the rest.
 */
export type BackupPoint = Pick<
  BackupHeader,
  "clusterId" | "origin" | "replaces" | "node" | "index" | "term" | "timeMs" | "isStale"
>;

/**
 * Produces a backup file, chunk by chunk. The file holds the store's state at the moment the stream
 * was created, although the store keeps applying entries.
 *
 * The file's hash is computed here on the node, so that it also detects corruption in the network
 * or the client. The content is also verified as in a restore. If verification fails, the file's
 * trailer is not sent, so the file is visibly incomplete.
 */
export class BackupStream {
  readonly header: BackupHeader;
  readonly estimatedBytes: number;
  readonly #snapshot: StateSnapshot;
  readonly #encoder: BackupEncoder;
  readonly #verifier = new KvRestorer(null);
  #firstChunk: Uint8Array | null;
  #isEnded = false;

  /** @throws {ApplicationError} if the application cannot save its state. */
  constructor(store: KvStateMachine, point: BackupPoint, content: SnapshotContent = "whole") {
    this.#snapshot = store.view(content);
    const preamble = this.#snapshot.read(CHUNK_BYTES);
    assert(preamble !== null, "a snapshot has no preamble");
    this.header = {
      ...point,
      revision: store.revision,
      stateHash: store.viewHash(content),
      keys: store.keyCount,
      leases: store.leaseCount,
      users: store.access.userCount,
      hasApplication: store.hasApplication && hasFeature(store, "mvcc"),
      contentVersion: new DataView(preamble.buffer, preamble.byteOffset).getUint32(4),
      ...(store.access.isTlsRequired ? { requiresTls: true } : {}),
    };
    this.#encoder = new BackupEncoder(this.header);
    this.#encoder.add(preamble);
    this.#verifier.write(preamble);
    this.#firstChunk = Buffer.concat([this.#encoder.start, preamble]);
    const { keyCount, changes, payloadBytes } = store;
    const historyBytes = content === "whole" ? store.historyBytes : 0;
    // The number of versions is an upper bound. A key's current version is counted twice if the
    // change that wrote it is still in the history.
    const changeCount = changes.end - changes.start;
    const versionCount = historyBytes === 0 ? keyCount : keyCount + changeCount;
    this.estimatedBytes = payloadBytes + historyBytes + versionCount * VERSION_OVERHEAD_BYTES;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /**
   * Prepares the next chunk, so call it before each read. Returns null if the chunk is ready, or
   * else a promise to wait for. See {@link StateSnapshot.fill}.
   */
  fill(clock: Clock): Promise<void> | null {
    return this.#snapshot.fill?.(clock) ?? null;
  }

  /**
   * Returns the next chunk, which the caller may keep. It is empty after the end.
   * @throws {BackupError} if verification shows that the backup would not be restorable.
   */
  read(): Uint8Array {
    if (this.#isEnded) return new Uint8Array(0);
    const firstChunk = this.#firstChunk;
    this.#firstChunk = null;
    if (firstChunk !== null) return firstChunk;
    const chunk = this.#snapshot.read(CHUNK_BYTES);
    if (chunk === null) {
      finishBackupContent(this.#verifier, this.header);
      this.#isEnded = true;
      return this.#encoder.finish().trailer;
    }
    this.#encoder.add(chunk);
    this.#verifier.write(chunk);
    return Buffer.from(chunk);
  }

  /**
   * Releases the snapshot, so that the store can free the old key versions that it kept for this
   * backup. The stream must not be read afterwards.
   */
  release(): void {
    this.#snapshot.release();
  }
}
