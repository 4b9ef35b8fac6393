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

interface Contents {
  readonly disk: SimDisk;
  readonly snapshots: SimSnapshotFiles;
}

/** The contents of the disk's current snapshot, in chunks. */
export function snapshotChunks({ disk, snapshots }: Contents): readonly Uint8Array[] {
  const { lastIncludedIndex, lastIncludedTerm } = disk.snapshot;
  return snapshots.wholeAt(lastIncludedIndex, lastIncludedTerm)?.pieces ?? [];
}

/**
 * A member's old data, which `quorate recover` has sealed (set aside for the recovery) on a
 * simulated volume.
 */
export class SimSealedData<Data extends Contents> implements SealedData {
  readonly data: Data;
  seal: Seal;
  /**
   * Waits for a simulated sync. Each new process replaces this function, so that a crash abandons
   * that process's pending reads and writes.
   */
  afterSync: () => Promise<void> = () => Promise.resolve();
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
    await this.afterSync();
    for (const piece of snapshotChunks(this.data)) listener.onSnapshotRead(piece);
    return this.data.disk.recover();
  }

  readSnapshot(): Iterable<Uint8Array> {
    return snapshotChunks(this.data);
  }

  /**
   * Always 0: simulated files have no dates. The time matters only for user accounts, which these
   * hosts do not have.
   */
  snapshotTimeMs(): number {
    return 0;
  }

  copyBytes(): number | null {
    return this.#backupFile?.length ?? null;
  }

  async writeCopy({ header, content }: BackupSource): Promise<void> {
    const { afterSync } = this;
    const encoder = new BackupEncoder(header);
    const pieces = [encoder.start];
    for await (const chunk of content) {
      encoder.add(chunk);
      pieces.push(new Uint8Array(chunk));
      await afterSync();
    }
    this.#backupFile = Buffer.concat([...pieces, encoder.finish().trailer]);
    this.#volume.onWritten();
  }

  async readCopy(offset: number, maxBytes: number): Promise<Uint8Array> {
    await this.afterSync();
    const end = offset + Math.min(maxBytes, READ_MAX_BYTES);
    return this.#backupFile?.subarray(offset, end) ?? new Uint8Array();
  }
}
