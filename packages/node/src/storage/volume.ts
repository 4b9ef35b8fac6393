import { randomBytes } from "node:crypto";
import { statfs } from "node:fs/promises";

import { RESERVE_FILE } from "./contracts/schema.ts";
import type { SnapshotDisk } from "./snapshot/snapshot-disk.ts";
import type { FileSnapshotStore } from "./snapshot/snapshot-store.ts";
import { isOutOfSpace } from "./failures/storage-error.ts";

/** Enough to restart, to log a delete, and to write a small snapshot. */
export const RESERVE_BYTES: number = 16 * 1024 * 1024;
const RESERVE_STEP_BYTES = 256 * 1024;

export interface VolumeSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Taken by snapshots other than the current one: unfinished, or about to be freed. */
  readonly transientBytes: number;
}

/** The file system that a data directory is on. */
export interface Volume {
  /** Yields null if the file system does not report its size. */
  measure(done: (space: VolumeSpace | null) => void): void;
  /** Begins to free the log's unused pages, and a partial snapshot that nobody is sending. */
  reclaim(): void;
  /** Begins to create or delete a file of {@link RESERVE_BYTES}, unless that is under way or done. */
  setReserve(isHeld: boolean): void;
}

export class DataVolume implements Volume {
  readonly #directory: string;
  readonly #disk: SnapshotDisk;
  readonly #snapshots: FileSnapshotStore;
  readonly #shrinkLog: () => void;
  /** Null at first, because an earlier process may have left the file. */
  #isHeld: boolean | null = null;
  #isChanging = false;

  constructor(
    directory: string,
    disk: SnapshotDisk,
    snapshots: FileSnapshotStore,
    shrinkLog: () => void,
  ) {
    this.#directory = directory;
    this.#disk = disk;
    this.#snapshots = snapshots;
    this.#shrinkLog = shrinkLog;
  }

  measure(done: (space: VolumeSpace | null) => void): void {
    const measure = async (): Promise<VolumeSpace | null> => {
      const before = this.#snapshots.transientBytes;
      const stats = await statfs(this.#directory).catch(() => null);
      if (stats === null || stats.blocks === 0) return null;
      return {
        totalBytes: stats.blocks * stats.bsize,
        freeBytes: stats.bavail * stats.bsize,
        transientBytes: Math.max(before, this.#snapshots.transientBytes),
      };
    };
    this.#disk.run("measuring the free space", measure, done);
  }

  reclaim(): void {
    this.#snapshots.dropIdlePart();
    this.#shrinkLog();
  }

  setReserve(isHeld: boolean): void {
    if (this.#isChanging || isHeld === this.#isHeld) return;
    this.#isHeld = isHeld;
    this.#isChanging = true;
    const path = this.#disk.path(RESERVE_FILE);
    const change = async (): Promise<void> => {
      await this.#disk.remove(path);
      if (isHeld) await this.#fill(path);
    };
    this.#disk.run("reserving space", change, () => {
      this.#isChanging = false;
    });
  }

  async #fill(path: string): Promise<void> {
    // Zeros would take no space on a file system that compresses.
    const block = randomBytes(RESERVE_STEP_BYTES);
    const handle = await this.#disk.create(path);
    try {
      for (let bytes = 0; bytes < RESERVE_BYTES; bytes += block.length) await handle.write(block);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await this.#disk.remove(path);
    }
    await this.#disk.release(handle);
  }
}
