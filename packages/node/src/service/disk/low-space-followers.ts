import type { LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { DriverObserver } from "../../driver/driver-outcomes.ts";
import type { Replica } from "../../membership/replica.ts";
import { hasQuorum, isVoter, type RaftView } from "../../raft/index.ts";
import { type DiskSpace, fitsSnapshot } from "./disk-space.ts";

/**
 * If the leader needs a follower for a quorum, it sends that follower up to this many bytes of
 * missing entries even when the follower's disk is full. Deletes can then still commit and free
 * space. The entries fit because the follower's write-ahead log is preallocated.
 */
const FULL_DISK_BACKLOG_MAX_BYTES = 2 * 1024 * 1024;

interface SpaceReport {
  readonly freeBytes: number;
  readonly windowBytes: number;
  /** The follower accepts `windowBytes` of entries after this index. */
  readonly storedIndex: LogIndex;
}

/**
 * Flow control for followers that lack disk space for their next snapshot. Each advertises how many
 * bytes of entries it still accepts. If a follower is behind by more than that, the leader drops
 * the messages that would send it entries. Raft tolerates this like any message loss.
 */
export class LowSpaceFollowers implements DriverObserver<unknown> {
  readonly #node: Replica;
  readonly #localDiskSpace: DiskSpace;
  readonly #reports = new Map<NodeId, SpaceReport>();
  #neededForQuorum: readonly NodeId[] = [];

  constructor(node: Replica, space: DiskSpace) {
    this.#node = node;
    this.#localDiskSpace = space;
  }

  /** The voters that are low on space, if there is no quorum without them. */
  get neededForQuorum(): readonly NodeId[] {
    return this.#neededForQuorum;
  }

  /**
   * Whether taking a new snapshot of size `newSnapshotBytes` would let some follower catch up. That
   * follower must have disk space for the new snapshot, but not for the log entries or the existing
   * snapshot that it would be sent now.
   */
  wouldNewSnapshotHelp(newSnapshotBytes: number): boolean {
    const { driver } = this.#node;
    return driver.view().peers.some(({ id, state }) => {
      const report = this.#reports.get(id);
      if (report === undefined || !fitsSnapshot(newSnapshotBytes, report.freeBytes)) return false;
      if (state !== "snapshot") return !this.#hasSpaceForBacklog(id, report);
      const { bytes: existingSnapshotBytes, sending } = driver.snapshotStatus();
      const sentBytes = sending.get(id)?.bytes ?? 0;
      return sentBytes === 0 && !fitsSnapshot(existingSnapshotBytes, report.freeBytes);
    });
  }

  /**
   * Returns the message to send, or null to drop it. On a follower that is low on space, this adds
   * the space report to each AppendEntries reply. On the leader, it drops entries that the receiver
   * has no space for.
   */
  filterOutbound(to: NodeId, message: RaftMessage): RaftMessage | null {
    if (message.type === "AppendEntriesReply") {
      return this.#localDiskSpace.isLow
        ? { ...message, ...this.#localDiskSpace.reportForLeader() }
        : message;
    }
    if (message.type !== "AppendEntries" || message.entries.length === 0) return message;
    const report = this.#reports.get(to);
    return report === undefined || this.#hasSpaceForBacklog(to, report) ? message : null;
  }

  onMessageReceived(from: NodeId, message: RaftMessage): void {
    if (message.type !== "AppendEntriesReply") return;
    const { freeBytes, windowBytes = 0, success, matchIndex, conflictIndex } = message;
    const storedIndex = success ? matchIndex : conflictIndex - 1;
    if (freeBytes === undefined) this.#reports.delete(from);
    else this.#reports.set(from, { freeBytes, windowBytes, storedIndex });
  }

  onStep(_before: RaftView, { role, peers, configuration }: RaftView): void {
    if (this.#reports.size === 0 && this.#neededForQuorum.length === 0) return;
    const isActive = (id: NodeId): boolean =>
      role === "leader" && peers.some((peer) => peer.id === id && peer.recentlyActive);
    for (const id of this.#reports.keys()) if (!isActive(id)) this.#reports.delete(id);
    // A follower that is receiving a snapshot does not count towards the quorum, because commits
    // must not wait for the transfer.
    const takesEntries = (id: NodeId): boolean =>
      isActive(id) && peers.some((peer) => peer.id === id && peer.state !== "snapshot");
    const hasSpace = (id: NodeId): boolean =>
      id === this.#node.identity.nodeId
        ? !this.#localDiskSpace.isLow
        : takesEntries(id) && !this.#reports.has(id);
    this.#neededForQuorum = hasQuorum(configuration, hasSpace)
      ? []
      : [...this.#reports.keys()].filter((id) => isVoter(configuration, id));
  }

  /**
   * Whether the follower has space for all the entries that it lacks. Sending only some is useless,
   * because a follower helps to commit only once it has caught up. It would also waste disk space
   * that the follower needs to receive a snapshot.
   */
  #hasSpaceForBacklog(id: NodeId, { freeBytes, windowBytes, storedIndex }: SpaceReport): boolean {
    const { driver } = this.#node;
    const firstIndex = Math.max(storedIndex + 1, driver.view().firstLogIndex);
    const backlogBytes = driver.sizeAt(firstIndex) + driver.bytesAfter(firstIndex);
    if (backlogBytes <= windowBytes) return true;
    return (
      this.#neededForQuorum.includes(id) &&
      backlogBytes <= Math.max(freeBytes, FULL_DISK_BACKLOG_MAX_BYTES)
    );
  }
}
