import type { BackupSource } from "@quorate/wire/backup";
import { BackupEncoder } from "@quorate/wire/backup";
import type { SealedData, SealedLog, Seal } from "@quorate/node/internal/storage/directory/seal";
import type { DirectoryListener } from "@quorate/node/internal/storage/index";
import type { SimDisk } from "@quorate/node/internal/lab/model/disk/sim-disk";
import type { SimSnapshotFiles } from "./sim-snapshot-store.ts";

/**
 * The most bytes that one read of the backup file returns. The limit is far below a real node's, so
 * that even a small store takes several reads and a fault can interrupt the transfer.
 */
const READ_MAX_BYTES = 16 * 1024;

interface VolumeContents {
  readonly disk: SimDisk;
  readonly snapshots: SimSnapshotFiles;
}

/** The contents of the disk's current snapshot, in chunks. */
export function snapshotChunks({ disk, snapshots }: VolumeContents): readonly Uint8Array[] {
  const { lastIncludedIndex, lastIncludedTerm } = disk.snapshot;
  return snapshots.wholeAt(lastIncludedIndex, lastIncludedTerm)?.pieces ?? [];
}

/**
 * A member's data from a cluster that has lost its quorum, on a simulated volume. `quorate recover`
 * has sealed the data: it has frozen the data and set it aside, to build a new cluster from it.
 * `seal` is the record on disk that marks the data as sealed.
 */
export class SimSealedData<Data extends VolumeContents> implements SealedData {
  readonly data: Data;
  seal: Seal;
  /**
   * Waits for a simulated disk sync. The node replaces this function each time its simulated
   * process starts. After a crash the old function's promises never resolve, which abandons the
   * pending reads and writes.
   */
  waitForSync: () => Promise<void> = () => Promise.resolve();
  readonly #volume: { readonly onWritten: () => void; readonly unseal: () => void };
  #backupFile: Uint8Array | null = null;

  constructor(data: Data, seal: Seal, volume: { onWritten: () => void; unseal: () => void }) {
    this.data = data;
    this.seal = seal;
    this.#volume = volume;
  }

  reseal(seal: Seal): void {
    this.seal = seal;
    this.#volume.onWritten();
  }

  unseal(): void {
    this.#volume.unseal();
  }

  async read(listener: DirectoryListener): Promise<SealedLog> {
    await this.waitForSync();
    for (const piece of snapshotChunks(this.data)) listener.onSnapshotRead(piece);
    const { disk } = this.data;
    return {
      recovered: disk.recover(),
      readEntries: (fromIndex, toIndex, done) =>
        queueMicrotask(() => done(disk.read(fromIndex, toIndex))),
      close: () => Promise.resolve(),
    };
  }

  readSnapshot(): Iterable<Uint8Array> {
    return snapshotChunks(this.data);
  }

  /**
   * When the snapshot was written. Always 0, because simulated files have no dates. A recovery uses
   * this time only for user accounts, and these simulated clusters have none.
   */
  snapshotTimeMs(): number {
    return 0;
  }

  /** The size of the backup file that `writeCopy` makes of the data. Null until it is complete. */
  copyBytes(): number | null {
    return this.#backupFile?.length ?? null;
  }

  async writeCopy({ header, content }: BackupSource): Promise<void> {
    const { waitForSync } = this;
    const encoder = new BackupEncoder(header);
    const pieces = [encoder.start];
    for await (const chunk of content) {
      encoder.add(chunk);
      pieces.push(new Uint8Array(chunk));
      await waitForSync();
    }
    this.#backupFile = Buffer.concat([...pieces, encoder.finish().trailer]);
    this.#volume.onWritten();
  }

  async readCopy(offset: number, maxBytes: number): Promise<Uint8Array> {
    await this.waitForSync();
    const end = offset + Math.min(maxBytes, READ_MAX_BYTES);
    return this.#backupFile?.subarray(offset, end) ?? new Uint8Array();
  }
}
