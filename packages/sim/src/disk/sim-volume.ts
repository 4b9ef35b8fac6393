import type { NodeId, RecoveryPlan } from "@quorate/wire";
import type {
  DirectoryPlan,
  FirstState,
  RestoreStage,
  WaitingDirectory,
  WaitingRecord,
} from "@quorate/node/internal/storage/directory/waiting-directory";
import type { Seal, SealStore } from "@quorate/node/internal/storage/directory/seal";
import { ContentHash } from "@quorate/node/internal/storage/snapshot/snapshot-file";
import { SimDisk } from "@quorate/node/internal/sim/disk/sim-disk";
import { SimIdentity } from "./sim-identity.ts";
import { SimSnapshotFiles } from "./sim-snapshot-store.ts";
import { SimKeptData } from "./sim-kept-data.ts";

/** The data directory of a member. */
export interface MemberData {
  readonly id: NodeId;
  readonly plan: DirectoryPlan;
  readonly disk: SimDisk;
  readonly identity: SimIdentity;
  readonly snapshots: SimSnapshotFiles;
}

/** Writing takes several turns, so that a crash or another plan can come in between. */
class SimStage implements RestoreStage {
  state: FirstState | null = null;
  /** Set by each process, whose death ends its writes. */
  afterSync: () => Promise<void> = () => Promise.resolve();
  #pieces: Uint8Array[] = [];
  readonly #onWritten: () => void;

  constructor(onWritten: () => void) {
    this.#onWritten = onWritten;
  }

  async write(state: FirstState, chunks: Iterable<Uint8Array>): Promise<void> {
    const { afterSync } = this;
    const pieces: Uint8Array[] = [];
    this.state = null;
    for (const chunk of chunks) {
      pieces.push(chunk.slice());
      await afterSync();
    }
    [this.state, this.#pieces] = [state, pieces];
    this.#onWritten();
  }

  moveTo({ disk, snapshots }: MemberData, { index, term }: FirstState): void {
    const hash = new ContentHash();
    for (const piece of this.#pieces) hash.add(piece);
    const name = {
      lastIncludedIndex: index,
      lastIncludedTerm: term,
      snapshotId: hash.snapshotId(),
    };
    const sizeBytes = this.#pieces.reduce((sum, { length }) => sum + length, 0);
    const contents = { pieces: this.#pieces, sizeBytes, storedBytes: sizeBytes, isWhole: true };
    Object.assign(snapshots.create(name, null), contents);
    SimDisk.beginAfter(disk, { index, term });
  }
}

/** A disk that starts blank, and can be detached from its host and attached again. */
export class SimVolume implements WaitingDirectory, SealStore {
  record: WaitingRecord | null = null;
  member: MemberData | null = null;
  /** Not null while it is sealed for a recovery. */
  kept: SimKeptData<MemberData> | null = null;
  #recoveredBy: RecoveryPlan | null = null;
  /** Its lineage is known to be replaced, so no process starts on it. */
  isReplaced = false;
  /** Another volume is mounted over it. */
  isHidden = false;
  readonly stage: SimStage;
  readonly #onWritten: () => void;

  /** `onWritten` is called after each durable step of a blank node, and before it can reply. */
  constructor(onWritten: () => void) {
    this.stage = new SimStage(onWritten);
    this.#onWritten = onWritten;
  }

  isCovered(): boolean {
    return this.isHidden;
  }

  save(record: WaitingRecord): void {
    this.record = record;
    this.#onWritten();
  }

  seal(seal: Seal): void {
    const { member } = this;
    if (member === null) return;
    const become = (kept: SimVolume["kept"]): void => {
      [this.kept, this.member, this.record] = [kept, kept === null ? member : null, null];
      this.#onWritten();
    };
    become(
      new SimKeptData(member, seal, { onWritten: this.#onWritten, unseal: () => become(null) }),
    );
  }

  recoveredBy(): RecoveryPlan | null {
    return this.#recoveredBy;
  }

  create(plan: DirectoryPlan): void {
    this.#recoveredBy = this.kept?.seal.plan ?? null;
    this.kept = null;
    this.member = {
      id: plan.nodeId,
      plan,
      disk: new SimDisk(plan.configuration, () => undefined),
      identity: new SimIdentity(plan.nodeId, plan.incarnation),
      snapshots: new SimSnapshotFiles(),
    };
    for (const [id, row] of plan.peers ?? []) this.member.identity.remember(id, row);
    if (plan.restored !== undefined) this.stage.moveTo(this.member, plan.restored);
    this.#onWritten();
  }
}
