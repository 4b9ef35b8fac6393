import type { NodeDirectory } from "@quorate/node/internal/membership/replica";
import type {
  OnDiscarded,
  SnapshotStore,
  SnapshotWriter,
} from "@quorate/node/internal/ports/snapshot-store";
import type { PersistBatch } from "@quorate/node/internal/raft/index";
import { RESERVE_BYTES, type Volume } from "@quorate/node/internal/storage/index";
import type { SimProcess } from "../machine/sim-process.ts";
import { SimDirectory, type SimDirectoryOptions } from "./sim-directory.ts";
import { DISK_FULL_RETRY_MS } from "./sim-storage.ts";
import type { MemberData } from "./sim-volume.ts";
import { SimSnapshotFiles } from "./sim-snapshot-store.ts";

/**
 * The capacity, speed and faults of a simulated machine's disk. A simulation may change them at any
 * time.
 */
export class SimDevice {
  capacityBytes: number = 2 ** 40;
  /** Disk space used by other programs. */
  otherProgramsBytes = 0;
  /**
   * Write speeds. Snapshots have their own speed, so that a simulation can imitate a large store by
   * making snapshot writes slow.
   */
  readonly bytesPerMs = { log: 200_000, snapshots: 200_000 };
  /** Whether the node has set aside its emergency reserve of disk space (RESERVE_BYTES). */
  hasReserve = false;
  /** Deletes the data directory while the node is still running. */
  deleteFiles: () => void = () => undefined;
  /** Whether the current snapshot's file is deleted. The process can still read it through its handle. */
  isSnapshotLost = false;
  /**
   * Called with a description when the current snapshot's file is lost, and with null once there is
   * a snapshot file again.
   */
  onSnapshotLossChange: (loss: string | null) => void = () => undefined;

  setSnapshotLost(isLost: boolean): void {
    if (isLost === this.isSnapshotLost) return;
    this.isSnapshotLost = isLost;
    this.onSnapshotLossChange(isLost ? "its snapshot was deleted" : null);
  }

  freeBytes({ disk, snapshots }: MemberData): number {
    const ownBytes =
      disk.sizeBytes() +
      SimSnapshotFiles.totalBytesFromIndex(snapshots, disk.snapshot.lastIncludedIndex);
    const otherBytes = this.otherProgramsBytes + (this.hasReserve ? RESERVE_BYTES : 0);
    return Math.max(0, this.capacityBytes - ownBytes - otherBytes);
  }
}

export interface DeviceContext {
  readonly device: SimDevice;
  readonly data: MemberData;
  readonly process: SimProcess;
}

/** A simulated data directory whose writes are limited by the free space and speed of a `SimDevice`. */
export class DeviceDirectory extends SimDirectory implements NodeDirectory {
  readonly volume: Volume;
  readonly #context: DeviceContext;
  #isFull = false;
  #isDirectoryDeleted = false;

  constructor(options: SimDirectoryOptions, context: DeviceContext) {
    super({ ...options, snapshots: deviceLimitedSnapshotStore(options.snapshots, context) });
    this.#context = context;
    this.volume = createVolume(context);
  }

  override persist(batch: PersistBatch, done: () => void): void {
    if (this.#isDirectoryDeleted) return;
    const { device, data, process } = this.#context;
    const bytes = batch.entries.reduce((sum, entry) => sum + entry.data.length, 0);
    const finish = (): void => {
      if (batch.snapshot !== undefined) device.setSnapshotLost(false);
      done();
    };
    this.#isFull = bytes > device.freeBytes(data);
    if (this.#isFull) process.after(DISK_FULL_RETRY_MS, () => this.persist(batch, done));
    else super.persist(batch, () => process.after(bytes / device.bytesPerMs.log, finish));
  }

  override state(): "ok" | "full" {
    return this.#isFull ? "full" : super.state();
  }

  override whenSnapshotLost(onChange: (loss: string | null) => void): void {
    super.whenSnapshotLost(onChange);
    const { device, process } = this.#context;
    device.onSnapshotLossChange = (loss) => process.soon(() => onChange(loss));
  }

  /** Sets the function to call when the data directory is deleted. `loss` describes what happened. */
  whenLost(onLost: (loss: string) => void): void {
    const { device, process } = this.#context;
    device.deleteFiles = () => {
      this.#isDirectoryDeleted = true;
      process.deliver(() => onLost("its data directory was deleted"));
    };
  }
}

function createVolume({ device, data, process }: DeviceContext): Volume {
  return {
    measure: (done) => {
      const space = {
        totalBytes: device.capacityBytes,
        freeBytes: device.freeBytes(data),
        transientBytes: SimSnapshotFiles.totalBytesFromIndex(
          data.snapshots,
          data.disk.snapshot.lastIncludedIndex + 1,
        ),
      };
      process.after(1, () => done(space));
    },
    // There is nothing to reclaim: unlike a SQLite file, the simulated log has no unused pages.
    reclaim: () => undefined,
    setReserve: (shouldExist) => void (device.hasReserve = shouldExist),
  };
}

function deviceLimitedSnapshotStore(store: SnapshotStore, context: DeviceContext): SnapshotStore {
  const { device, data, process } = context;
  const withDeviceLimits = <File extends Pick<SnapshotWriter, "write" | "abort">>(
    file: File,
    onDiscarded: OnDiscarded | undefined,
  ): File => {
    const [write, abort] = [file.write.bind(file), file.abort.bind(file)];
    file.write = (chunk, done) => {
      if (chunk.length <= device.freeBytes(data)) {
        write(chunk, () => process.after(chunk.length / device.bytesPerMs.snapshots, done));
        return;
      }
      abort();
      file.abort = () => undefined;
      process.soon(() => onDiscarded?.(true));
    };
    return file;
  };
  return {
    create: (index, term, onDiscarded) => {
      const file = withDeviceLimits(store.create(index, term), onDiscarded);
      if (index !== data.disk.snapshot.lastIncludedIndex) return file;
      // This file rewrites the current snapshot, at the same index. Normally `persist` clears
      // `isSnapshotLost` when it switches to a new snapshot. A rewrite involves no such switch, so
      // clear the flag as soon as the file is complete.
      const finish = file.finish.bind(file);
      file.finish = (done, check) =>
        finish(() => {
          device.setSnapshotLost(false);
          done();
        }, check);
      return file;
    },
    receive: (name, totalBytes, onDiscarded) =>
      withDeviceLimits(store.receive(name, totalBytes), onDiscarded),
    open: () => store.open(),
    recheck: () => store.recheck(),
  };
}
