import type { BackupSource } from "@quorate/wire/backup";
import { BackupEncoder } from "@quorate/wire/backup";
import type { RecoveredState } from "@quorate/node/internal/raft/index";
import type { SealedData, Seal } from "@quorate/node/internal/storage/directory/seal";
import type { DirectoryListener } from "@quorate/node/internal/storage/index";
import type { SimDisk } from "@quorate/node/internal/model/disk/sim-disk";
import type { SimSnapshotFiles } from "./sim-snapshot-store.ts";

/**
 * Maximum chunk size. It is far smaller than a real node's, so that even a small store takes
 * several chunks and a fault can interrupt the transfer.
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
 * A member's old data on a simulated volume, after `quorate recover` has sealed it. Sealing sets
 * the data aside, so that a new cluster can be built from it. `seal` is the stored record of that
 * recovery.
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

  async read(listener: DirectoryListener): Promise<RecoveredState> {
    await this.waitForSync();
    for (const piece of snapshotChunks(this.data)) listener.onSnapshotRead(piece);
    return this.data.disk.recover();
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
