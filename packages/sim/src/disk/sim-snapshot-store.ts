import type { LogIndex, Term } from "@quorate/wire";
import type {
  ContentCheck,
  SnapshotName,
  SnapshotReader,
  SnapshotReceiver,
  SnapshotStore,
  SnapshotWriter,
} from "@quorate/node/internal/ports/snapshot-store";
import { assert } from "@quorate/node/internal/raft/index";
import { forge } from "./forged-snapshot.ts";
import { ContentHash } from "@quorate/node/internal/storage/snapshot/snapshot-file";

/** A node's own snapshot is read back in pieces of this size, each of which takes time. */
const READ_BACK_BYTES = 1024 * 1024;

/** A file of a simulated disk. */
interface SimFile {
  name: SnapshotName;
  /** The size that the leader announced; null for a snapshot written locally. */
  readonly totalBytes: number | null;
  pieces: Uint8Array[];
  sizeBytes: number;
  /** The bytes that the receiver has reported as stored. */
  storedBytes: number;
  /** Whether the file is complete: fully written or received, and checked. */
  isWhole: boolean;
  /** Whether a fault altered the file's contents and recomputed its checksums. */
  isForged: boolean;
}

/** What a crash does to the bytes received since the last sync. */
export interface TornWrite {
  /** The number of bytes left in the file. */
  readonly kept: number;
  /** How many of those are intact. The rest are zeros. */
  readonly sound: number;
}

/** Whether `bytes` match the snapshot's id, which is a hash of its contents. */
export function matchesSnapshotId({ snapshotId }: SnapshotName, bytes: Uint8Array): boolean {
  return contentId(bytes) === snapshotId;
}

/**
 * The snapshot files on one node's simulated disk. They survive restarts, but a crash may lose or
 * corrupt unsynced data.
 */
export class SimSnapshotFiles {
  readonly #files = new Set<SimFile>();

  create(name: SnapshotName, totalBytes: number | null): SimFile {
    const file: SimFile = {
      name,
      totalBytes,
      pieces: [],
      sizeBytes: 0,
      storedBytes: 0,
      isWhole: false,
      isForged: false,
    };
    this.#files.add(file);
    return file;
  }

  /** A copy, for a backup. */
  static copyOf(files: SimSnapshotFiles): SimSnapshotFiles {
    const copy = new SimSnapshotFiles();
    for (const file of files.#files) copy.#files.add({ ...file, pieces: [...file.pieces] });
    return copy;
  }

  /** The partly received file of this snapshot, or null. */
  findReceived(name: SnapshotName): SimFile | null {
    for (const file of this.#files) {
      const isPartlyReceived = file.totalBytes !== null && !file.isWhole;
      if (isPartlyReceived && keyOf(file.name) === keyOf(name)) return file;
    }
    return null;
  }

  /** The newest complete snapshot file with this last included index and term, or null. */
  wholeAt(index: LogIndex, term: Term): SimFile | null {
    const files = [...this.#files].filter(
      ({ name, isWhole }) =>
        isWhole && name.lastIncludedIndex === index && name.lastIncludedTerm === term,
    );
    return files.at(-1) ?? null;
  }

  remove(file: SimFile): void {
    this.#files.delete(file);
  }

  /** Removes all partly received files except `kept`. */
  removeReceivedBut(kept: SnapshotName | null): void {
    for (const file of this.#files) {
      if (file.totalBytes === null || file.isWhole) continue;
      if (kept === null || keyOf(kept) !== keyOf(file.name)) this.remove(file);
    }
  }

  /**
   * Call at startup. Removes every complete file except the current snapshot, identified by `index`
   * and `term`.
   */
  keepOnly(index: LogIndex, term: Term): void {
    const current = this.wholeAt(index, term);
    for (const file of this.#files) {
      if (file.isWhole && file !== current) this.remove(file);
    }
  }

  /**
   * Simulates a power cut. Complete files survive. For a partly received file, `tear` chooses how
   * much survives. If it returns null, the file keeps the bytes that were reported as stored.
   */
  crash(tear: (fileBytes: number) => TornWrite | null = () => null): void {
    for (const file of this.#files) {
      if (file.isWhole) continue;
      if (file.totalBytes === null) this.remove(file);
      else tearFile(file, tear(file.sizeBytes));
      if (file.storedBytes === 0) this.remove(file);
    }
  }

  /**
   * Simulates bit rot: flips one byte of the complete file at `index`. Returns whether there is
   * such a file.
   */
  rot(index: LogIndex, term: Term, pickOffset: (sizeBytes: number) => number): boolean {
    const file = this.wholeAt(index, term);
    if (file === null || file.sizeBytes === 0) return false;
    const bytes = bytesOf(file);
    const offset = pickOffset(bytes.length);
    bytes[offset] = ~(bytes[offset] ?? 0);
    file.pieces = [bytes];
    return true;
  }

  /**
   * Corrupts a file like `rot`, but recomputes its checksums. This simulates a bug or a deliberate
   * edit.
   */
  forge(index: LogIndex, term: Term): boolean {
    const file = this.wholeAt(index, term);
    if (file === null) return false;
    const bytes = bytesOf(file);
    forge(bytes);
    file.pieces = [bytes];
    file.name = { ...file.name, snapshotId: contentId(bytes) };
    file.isForged = true;
    return true;
  }

  /** The file of the snapshot at `index` if it was forged, or null. */
  forgedAt(index: LogIndex, term: Term): Uint8Array | null {
    const file = this.wholeAt(index, term);
    return file?.isForged === true ? bytesOf(file) : null;
  }

  /** Whether the file of the snapshot at `index` exists and is intact. */
  isSoundAt(index: LogIndex, term: Term): boolean {
    const file = this.wholeAt(index, term);
    return file !== null && matchesSnapshotId(file.name, bytesOf(file));
  }

  /**
   * Total size of the snapshot files at `index` and later. Older files are not counted, because the
   * real snapshot store deletes them.
   */
  static totalBytesFromIndex(snapshotFiles: SimSnapshotFiles, index: LogIndex): number {
    const files = [...snapshotFiles.#files].filter(({ name }) => name.lastIncludedIndex >= index);
    return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  get count(): number {
    return this.#files.size;
  }
}

/** Calls `done` when the simulated disk completes an operation, which may be late or never. */
export type ScheduleCompletion = (done: () => void) => void;

export interface SimSnapshotStoreOptions {
  readonly files: SimSnapshotFiles;
  /** The index and term of the current snapshot, according to the durable log. */
  readonly current: () => { readonly lastIncludedIndex: LogIndex; readonly lastIncludedTerm: Term };
  /** Schedules the completion of a write. */
  readonly later: ScheduleCompletion;
  /**
   * Schedules the completion of a read. Reads have their own scheduler because, unlike writes, they
   * still complete on a full disk. Default: the same as for writes.
   */
  readonly readLater?: ScheduleCompletion;
  /** Called when a transfer resumes from a partly received file. */
  readonly onResumed?: (name: SnapshotName) => void;
  /** Validates a received file. By default, every file is valid. */
  readonly isSound?: (bytes: Uint8Array, name: SnapshotName) => boolean;
}

/** A simulated {@link SnapshotStore}, for one process. */
export class SimSnapshotStore implements SnapshotStore {
  /** Called when `recheck` finds the current file damaged. */
  onLost: () => void = () => undefined;
  readonly #options: SimSnapshotStoreOptions;
  #lostFile: SimFile | null = null;

  constructor(options: SimSnapshotStoreOptions) {
    this.#options = options;
  }

  /** Whether the current file was found damaged. */
  get isLost(): boolean {
    return this.#lostFile !== null && this.#lostFile === this.#currentFile();
  }

  recheck(): void {
    const { later, readLater = later } = this.#options;
    readLater(() => {
      const file = this.#currentFile();
      if (file === null || this.isLost || matchesSnapshotId(file.name, bytesOf(file))) return;
      this.#lostFile = file;
      this.onLost();
    });
  }

  create(lastIncludedIndex: LogIndex, lastIncludedTerm: Term): SnapshotWriter {
    const { files, later } = this.#options;
    const file = files.create({ lastIncludedIndex, lastIncludedTerm, snapshotId: "" }, null);
    // A file that replaces a lost one at the same index is current as soon as it is complete.
    let isRepair = false;
    const callGuard = new CallGuard(later);
    return {
      get name() {
        return file.name;
      },
      write: (chunk, done) => {
        append(file, chunk);
        callGuard.begin(done);
      },
      finish: (done, check) => {
        const bytes = bytesOf(file);
        const readBack = (offset: number): void =>
          callGuard.begin(() => {
            const end = offset + READ_BACK_BYTES;
            check?.write(bytes.subarray(offset, end));
            if (end < bytes.length) return readBack(end);
            file.name = { ...file.name, snapshotId: contentId(bytes) };
            const wasLost = this.isLost;
            file.isWhole = check?.finish(true) ?? true;
            isRepair = wasLost && file === this.#currentFile();
            if (isRepair) files.remove(this.#lostFile as SimFile);
            done();
          });
        readBack(0);
      },
      abort: () => {
        callGuard.end();
        if (!isRepair) files.remove(file);
      },
    };
  }

  receive(name: SnapshotName, totalBytes: number): SnapshotReceiver {
    const { files, later, isSound, onResumed } = this.#options;
    files.removeReceivedBut(name);
    const file = files.findReceived(name) ?? files.create(name, totalBytes);
    if (file.storedBytes > 0) onResumed?.(name);
    const callGuard = new CallGuard(later);
    return {
      name,
      get nextOffset() {
        return file.storedBytes;
      },
      write: (chunk, done) => {
        append(file, chunk);
        callGuard.begin(() => {
          file.storedBytes = file.sizeBytes;
          done();
        });
      },
      finish: (done, check) => {
        assert(
          file.sizeBytes === totalBytes,
          `a snapshot of ${file.sizeBytes} of ${totalBytes} bytes`,
        );
        callGuard.begin(() => {
          const bytes = bytesOf(file);
          const isIntact = (isSound?.(bytes, name) ?? true) && passesCheck(bytes, check);
          if (isIntact) file.isWhole = true;
          else files.remove(file);
          done(isIntact);
        });
      },
      abort: () => {
        callGuard.end();
        files.remove(file);
      },
    };
  }

  open(): SnapshotReader | null {
    const { later, readLater = later } = this.#options;
    const file = this.#currentFile();
    if (file === null) return null;
    file.pieces = [bytesOf(file)];
    const callGuard = new CallGuard(readLater);
    const isReplaced = (): boolean => file !== this.#currentFile();
    return {
      name: file.name,
      totalBytes: file.sizeBytes,
      get isReplaced() {
        return isReplaced();
      },
      read: (offset, into, done) => {
        callGuard.begin(() => {
          // The file may have rotted since it was opened.
          const [bytes = new Uint8Array()] = file.pieces;
          const piece = bytes.subarray(offset, offset + into.length);
          into.set(piece);
          done(into.subarray(0, piece.length));
        });
      },
      close: () => callGuard.end(),
    };
  }

  #currentFile(): SimFile | null {
    const { lastIncludedIndex, lastIncludedTerm } = this.#options.current();
    return this.#options.files.wholeAt(lastIncludedIndex, lastIncludedTerm);
  }
}

/**
 * Enforces the contract of a snapshot reader or writer: calls do not overlap, and none follows
 * `abort` or `close`.
 */
class CallGuard {
  readonly #scheduleCompletion: ScheduleCompletion;
  #isInFlight = false;
  #isEnded = false;

  constructor(scheduleCompletion: ScheduleCompletion) {
    this.#scheduleCompletion = scheduleCompletion;
  }

  begin(done: () => void): void {
    assert(!this.#isInFlight, "a call overlaps the previous one");
    assert(!this.#isEnded, "a call after the last");
    this.#isInFlight = true;
    this.#scheduleCompletion(() => {
      this.#isInFlight = false;
      done();
    });
  }

  end(): void {
    assert(!this.#isInFlight, "ended while a call is in flight");
    assert(!this.#isEnded, "ended twice");
    this.#isEnded = true;
  }
}

function passesCheck(bytes: Uint8Array, check: ContentCheck | undefined): boolean {
  check?.write(bytes);
  return check?.finish(true) ?? true;
}

function keyOf({ lastIncludedIndex, lastIncludedTerm, snapshotId }: SnapshotName): string {
  return `${lastIncludedIndex}-${lastIncludedTerm}-${snapshotId}`;
}

function append(file: SimFile, chunk: Uint8Array): void {
  file.pieces.push(chunk.slice());
  file.sizeBytes += chunk.length;
}

/**
 * Applies a crash to a partly received file. If `tear` is null, exactly the bytes reported as
 * stored survive.
 */
function tearFile(file: SimFile, tear: TornWrite | null): void {
  const { kept, sound } = tear ?? { kept: file.storedBytes, sound: file.storedBytes };
  const bytes = bytesOf(file).subarray(0, kept);
  bytes.fill(0, sound);
  file.pieces = [bytes];
  file.sizeBytes = kept;
  file.storedBytes = kept;
}

function contentId(bytes: Uint8Array): string {
  const hash = new ContentHash();
  hash.add(bytes);
  return hash.snapshotId();
}

function bytesOf({ pieces }: SimFile): Buffer {
  return Buffer.concat(pieces);
}
