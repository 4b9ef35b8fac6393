import type { ClusterId, RecoveryPlan, SurvivorLog } from "@quorate/wire";
import type { BackupSource } from "@quorate/wire/backup";
import type { Chunks } from "../../ports/state-machine.ts";
import type { SnapshotPoint } from "../../raft/index.ts";
import type { Storage } from "../../ports/storage.ts";
import type { DirectoryListener } from "../contracts/directory-listener.ts";
import type { PeerRows } from "./waiting-directory.ts";

/** Whether a cluster requires TLS and authentication. Authentication implies TLS. */
export interface SecurityFlags {
  readonly isTlsRequired: boolean;
  readonly isAuthEnabled: boolean;
}

/**
 * The durable record that `quorate recover` has stopped this member after its cluster lost quorum.
 * The member is then called sealed: its log is frozen, and it takes no further part in the old
 * cluster.
 */
export interface Seal {
  readonly clusterId: ClusterId;
  readonly plan: RecoveryPlan;
  readonly log: SurvivorLog;
  /**
   * The name of the folder that holds the old data. The folder is named after the id of the first
   * recovery plan that sealed this node.
   */
  readonly folder: string;
  /**
   * The old cluster's security flags. A node normally reads them from its key-value store. A sealed
   * node does not load that store, but must still protect the old data.
   */
  readonly flags: SecurityFlags;
  /**
   * An upgrade can be on hold until the operator runs `quorate finish-upgrade`. The node records
   * the hold as rows of its `peers` table. These are those rows, to be copied into the new data
   * directory. Absent from seals written by version 0.2.0.
   */
  readonly hold?: PeerRows;
}

/** Where a member keeps its seal. */
export interface SealStore {
  /**
   * Writes the seal durably, or throws. The caller must then stop the member before Raft takes
   * another step.
   */
  seal(seal: Seal): void;
  /** The plan of the recovery that made this node a member, or null. */
  recoveredBy(): RecoveryPlan | null;
}

/**
 * A sealed node's data from the old cluster. A method that changes it returns only once the change
 * is durable, and otherwise throws.
 */
export interface SealedData {
  readonly seal: Seal;
  /** Replaces the stored seal with `seal`. */
  reseal(seal: Seal): void;
  /** Cancels the recovery: at its next start, the node is a member of the old cluster again. */
  unseal(): void;
  /** Streams the snapshot to `listener`, and opens the log, which the caller must close. */
  read(listener: DirectoryListener): Promise<SealedLog>;
  /** Reads the same snapshot as `read`, in chunks that the caller pulls. */
  readSnapshot(point: SnapshotPoint): Chunks;
  /** When the snapshot was written, in ms since 1970. 0 if there is no snapshot. */
  snapshotTimeMs(): number;
  /**
   * The size of the backup file that `writeCopy` makes of the old data. Null until that file is
   * complete.
   */
  copyBytes(): number | null;
  writeCopy(source: BackupSource, onProgress: (bytes: number) => void): Promise<void>;
  readCopy(offset: number, maxBytes: number): Promise<Uint8Array>;
}

/**
 * Checks that `plan` lists this node as a surviving member, with the same log. Returns the
 * mismatch, or null if there is none.
 */
export function checkSurvivor(log: SurvivorLog, plan: RecoveryPlan): string | null {
  const planned = plan.survivors.find(({ id }) => id === log.id);
  if (planned?.incarnation !== log.incarnation || planned.name !== log.name) {
    return `${log.id} is not a survivor in plan ${plan.id}`;
  }
  if (planned.lastLogIndex === log.lastLogIndex && planned.lastLogTerm === log.lastLogTerm) {
    return null;
  }
  return `the log of ${log.id} has changed since plan ${plan.id} was made`;
}

/** The command that carries out `plan`. */
export function formatApplyCommand({ id, lost }: RecoveryPlan): string {
  return `quorate recover --apply ${id}${lost.length === 0 ? "" : ` --lost ${lost.join(",")}`}`;
}

export type SealedLog = Pick<Storage, "recovered" | "readEntries" | "close">;
