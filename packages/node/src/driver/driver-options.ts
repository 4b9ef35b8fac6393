import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotStore } from "../ports/snapshot-store.ts";
import type { StateMachine } from "../ports/state-machine.ts";
import type { Storage } from "../ports/storage.ts";
import type { Transport } from "../ports/transport.ts";
import type { ContradictionError, Observer, RaftConfig, RaftCore } from "../raft/index.ts";
import type { DriverObserver } from "./driver-outcomes.ts";
import type { SnapshotDiskSpace } from "./snapshot-disk-space.ts";

export type CreateCore = (...args: ConstructorParameters<typeof RaftCore>) => RaftCore;

export interface RaftDriverOptions<Result> {
  readonly config: RaftConfig;
  /** The duration of one tick. The timeouts in `config` are given in ticks. */
  readonly tickIntervalMs: number;
  /**
   * The code that creates the driver also opens and closes the storage, and terminates the process
   * if the storage fails.
   */
  readonly storage: Storage;
  /** Started by the driver, but closed by the code that creates the driver. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** Initially empty. Its state is rebuilt from the stored snapshot and the committed entries. */
  readonly stateMachine: StateMachine<Result>;
  /** Whether the state machine has already loaded the stored snapshot. Default: false. */
  readonly isRestored?: boolean;
  /** The snapshot files. They are opened together with `storage`. */
  readonly snapshots: SnapshotStore;
  /**
   * Checks whether there is room on disk for a snapshot. If absent, every snapshot is assumed to
   * fit.
   */
  readonly room?: SnapshotDiskSpace | undefined;
  /** Bytes of applied entries that trigger a snapshot (Raft §7). */
  readonly snapshotLogBytes: number;
  /** Rate limit for sending snapshots, for all followers together. */
  readonly snapshotSendBytesPerSecond: number;
  /** Maximum bytes of a snapshot per message. Default: `CHUNK_MAX_BYTES`. */
  readonly snapshotChunkMaxBytes?: number;
  readonly observer: DriverObserver<Result>;
  /** Notified of each decision of the core, with its reason. */
  readonly coreObserver?: Observer;
  /**
   * Called when the leader's log contradicts this node's committed entries. It must halt the
   * driver. Default: the error is thrown.
   */
  readonly onContradicted?: (error: ContradictionError) => void;
  /** Creates the core. Overridden for tracing, and by checkers that inspect it. */
  readonly createCore?: CreateCore;
}
