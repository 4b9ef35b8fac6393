import type { NodeId, RaftMessage, StorageState } from "@quorate/wire";
import { NO_SNAPSHOT_ROOM, shrinkRemedy } from "@quorate/wire";
import type { DriverObserver } from "../../driver/driver-outcomes.ts";
import type { InjectedFaults } from "../../faults/injected-faults.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import type { Replica } from "../../membership/replica.ts";
import { DiskSpace } from "./disk-space.ts";
import { LostFileHandler } from "./lost-files.ts";
import { LowSpaceFollowers } from "./low-space-followers.ts";
import type { Refusal } from "../refusal.ts";
import type { Shortage } from "../../storage/index.ts";

interface Dependencies extends Replica {
  /** The faults that an operator or a test has injected, such as a simulated full disk. */
  readonly faults: InjectedFaults | null;
}

/**
 * Handles a node's disk problems: low free space, and files that are deleted or replaced while the
 * node runs.
 */
export class Disk {
  readonly space: DiskSpace;
  readonly observers: readonly DriverObserver<KvResult>[];
  readonly #node: Dependencies;
  readonly #lowSpaceFollowers: LowSpaceFollowers;
  readonly #lostFiles: LostFileHandler;
  #reportedShortage: string | null = null;

  constructor(node: Dependencies) {
    this.#node = node;
    this.space = new DiskSpace(node, {
      followerNeedsSnapshot: (bytes) => this.#lowSpaceFollowers.wouldNewSnapshotHelp(bytes),
      onMeasured: () => this.#reportShortage(),
    });
    this.#lowSpaceFollowers = new LowSpaceFollowers(node, this.space);
    this.#lostFiles = new LostFileHandler(node, () => this.space.stop());
    this.observers = [
      this.space,
      this.#lowSpaceFollowers,
      { onStep: () => this.#reportShortage() },
    ];
  }

  /** Call once the driver has started. */
  begin(): void {
    this.space.start();
    this.#lostFiles.begin();
  }

  /** Which of the node's files was deleted or replaced while it was running, or null. */
  get lostFileDescription(): string | null {
    return this.#lostFiles.lossDescription;
  }

  /** Whether a pending write may never complete. */
  readonly isStuck = (): boolean =>
    this.lostFileDescription !== null || this.#node.directory.state() === "full";

  /**
   * Whether the Raft log can be written. When disk space is low but not exhausted, this returns
   * `ok`, whereas {@link state} returns `full`.
   */
  logState(): StorageState {
    // Report lost files as `stalled`. A dedicated state would be more precise, but clients of
    // existing releases would not understand it.
    if (this.lostFileDescription !== null) return "stalled";
    if ((this.#node.faults?.disk.shortage ?? null) !== null) return "full";
    const state = this.#node.directory.state();
    return state === "ok" && this.#node.driver.live.isStalled ? "stalled" : state;
  }

  /**
   * The storage state that the node reports to others. The same as {@link logState}, except that
   * low disk space also counts as `full`.
   */
  state(): StorageState {
    const state = this.logState();
    return state === "ok" && this.space.isLow ? "full" : state;
  }

  /**
   * Describes which resource has run out and blocks writes, or returns null if none has. In the
   * result, `isOfRoom` means that the resource is disk space or disk quota.
   */
  shortage(): Shortage | null {
    const { directory, store } = this.#node;
    const writeShortage = this.#node.faults?.disk.shortage ?? directory.shortage();
    if (writeShortage !== null || !this.space.isLow) return writeShortage;
    const remedy = `Free disk space, or ${shrinkRemedyFor(store)}`;
    return { what: NO_SNAPSHOT_ROOM, remedy, isOfRoom: true };
  }

  /** A leader whose disk is full or stalled rejects writes, because it could not complete them. */
  writeRefusal(): Refusal | null {
    const state = this.logState();
    if (state === "ok" || this.#node.driver.live.role !== "leader") return null;
    if (state === "full") {
      const shortage = this.shortage();
      if (shortage === null) return { code: "storageFull" };
      const message = `the leader cannot write: ${shortage.what}. ${shortage.remedy}; reads still work`;
      return { code: "storageFull", message };
    }
    const cause =
      this.lostFileDescription === null
        ? "'s disk is stalled"
        : ` has lost a file: ${this.lostFileDescription}`;
    return { code: "overloaded", message: `the leader${cause}; retry later` };
  }

  /**
   * Checks, on the leader, that there is disk space for a write of about `bytes`. If so, reserves
   * the space and returns null. Returns a refusal if the leader is low on space, if followers that
   * the quorum needs are low on space, or if the writes in flight may fill the disk.
   */
  reserveSpaceOrRefuse(bytes: number): Refusal | null {
    const { identity, store } = this.#node;
    const { neededForQuorum } = this.#lowSpaceFollowers;
    const lowOnSpace = this.space.isLow ? [identity.nodeId, ...neededForQuorum] : neededForQuorum;
    if (lowOnSpace.length > 0) {
      const remedy = `free disk space, or ${shrinkRemedyFor(store)}`;
      const message = `on ${lowOnSpace.toSorted().join(", ")} ${NO_SNAPSHOT_ROOM}: ${remedy}; reads and deletes still work`;
      return { code: "storageFull", message };
    }
    if (this.space.tryAdmitWrite(bytes)) return null;
    return { code: "overloaded", message: "the writes in flight may fill the disk; retry later" };
  }

  /**
   * Filters an outgoing Raft message: returns the message to send, or null to drop it. A node that
   * has lost a file sends nothing.
   */
  filterOutbound(to: NodeId, message: RaftMessage | null): RaftMessage | null {
    return message === null || this.lostFileDescription !== null
      ? null
      : this.#lowSpaceFollowers.filterOutbound(to, message);
  }

  /**
   * Emits one event when writes become blocked because a resource has run out, and one when writes
   * resume.
   */
  #reportShortage(): void {
    const shortage = this.shortage();
    const what = shortage?.what ?? null;
    if (what === this.#reportedShortage) return;
    this.#reportedShortage = what;
    this.#node.telemetry.emit({
      kind: shortage === null ? "writesResumed" : "writesBlocked",
      severity: shortage === null ? "good" : "warning",
      text:
        shortage === null
          ? "resumed writing: the exhausted resource is available again"
          : `cannot write: ${shortage.what}. ${shortage.remedy}; the node then resumes by itself`,
      details: { shortage: what },
    });
  }
}

/** Returns advice for the operator on how to make the store smaller. */
function shrinkRemedyFor({ revision, compactRevision, oldVersions }: Replica["store"]): string {
  return shrinkRemedy(revision, compactRevision < revision && oldVersions.oldVersionCount > 0);
}
