import type { NodeId } from "@quorate/wire";
import type {
  DirectoryPlan,
  WaitingDirectory,
  WaitingRecord,
} from "../../founding/waiting-directory.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import { SimIdentity } from "../disk/sim-identity.ts";
import { SimSnapshotFiles } from "../disk/sim-snapshot-store.ts";

/** The data directory of a member. */
export interface MemberData {
  readonly id: NodeId;
  readonly plan: DirectoryPlan;
  readonly disk: SimDisk;
  readonly identity: SimIdentity;
  readonly snapshots: SimSnapshotFiles;
}

/** A disk that starts blank, and can be detached from its host and attached again. */
export class SimVolume implements WaitingDirectory {
  record: WaitingRecord | null = null;
  member: MemberData | null = null;
  /** Its history is known to be replaced, so no process starts on it. */
  isReplaced = false;
  readonly #onWritten: () => void;

  /** `onWritten` is called after each durable step of a blank node, and before it can reply. */
  constructor(onWritten: () => void) {
    this.#onWritten = onWritten;
  }

  save(record: WaitingRecord): void {
    this.record = record;
    this.#onWritten();
  }

  create(plan: DirectoryPlan): void {
    this.member = {
      id: plan.nodeId,
      plan,
      disk: new SimDisk(plan.configuration, () => undefined),
      identity: new SimIdentity(plan.nodeId, plan.incarnation),
      snapshots: new SimSnapshotFiles(),
    };
    this.#onWritten();
  }
}
