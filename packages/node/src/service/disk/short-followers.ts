import type { NodeId, RaftMessage } from "@quorate/wire";
import type { DriverObserver } from "../../driver/driver-outcomes.ts";
import type { Replica } from "../../membership/replica.ts";
import { hasQuorum, isVoter, type RaftView } from "../../raft/index.ts";
import type { DiskSpace } from "./disk-space.ts";

/** Fits in the preallocated write-ahead log, so that deletes reach a disk with no free space. */
const SMALL_BACKLOG_BYTES = 2 * 1024 * 1024;

/**
 * Keeps a leader from filling the disks of followers that have no room for their next snapshot. If the
 * other voters are a quorum, such a follower is sent no entries, which to Raft is a loss of messages.
 * Otherwise it is sent all if they fit, and the leader refuses the writes that add data.
 */
export class ShortFollowers implements DriverObserver<unknown> {
  readonly #node: Replica;
  readonly #space: DiskSpace;
  /** The free bytes of each short follower. */
  readonly #short = new Map<NodeId, number>();
  #needed: readonly NodeId[] = [];

  constructor(node: Replica, space: DiskSpace) {
    this.#node = node;
    this.#space = space;
  }

  get isEmpty(): boolean {
    return this.#short.size === 0;
  }

  /** The short voters, if there is no quorum without them. */
  get needed(): readonly NodeId[] {
    return this.#needed;
  }

  /** The message to send, or null to drop it. */
  outbound(to: NodeId, message: RaftMessage): RaftMessage | null {
    if (message.type === "AppendEntriesReply") {
      return this.#space.isShort ? { ...message, freeBytes: this.#space.freeBytes } : message;
    }
    if (message.type !== "AppendEntries" || message.entries.length === 0) return message;
    const freeBytes = this.#short.get(to);
    if (freeBytes === undefined) return message;
    // Part of a backlog restores no quorum, and takes the room for the snapshot that would.
    const backlogBytes = this.#node.driver.bytesAfter(message.prevLogIndex + 1);
    const fits = backlogBytes <= Math.max(freeBytes, SMALL_BACKLOG_BYTES);
    return fits && this.#needed.includes(to) ? message : null;
  }

  onMessageReceived(from: NodeId, message: RaftMessage): void {
    if (message.type !== "AppendEntriesReply") return;
    if (message.freeBytes === undefined) this.#short.delete(from);
    else this.#short.set(from, message.freeBytes);
  }

  onStep(_before: RaftView, { role, peers, configuration }: RaftView): void {
    if (this.isEmpty && this.#needed.length === 0) return;
    const isActive = (id: NodeId): boolean =>
      role === "leader" && peers.some((peer) => peer.id === id && peer.recentlyActive);
    for (const id of this.#short.keys()) if (!isActive(id)) this.#short.delete(id);
    // Commits must not wait for the transfer of a snapshot.
    const takesEntries = (id: NodeId): boolean =>
      isActive(id) && peers.some((peer) => peer.id === id && peer.state !== "snapshot");
    const hasRoom = (id: NodeId): boolean =>
      id === this.#node.identity.nodeId
        ? !this.#space.isShort
        : takesEntries(id) && !this.#short.has(id);
    this.#needed = hasQuorum(configuration, hasRoom)
      ? []
      : [...this.#short.keys()].filter((id) => isVoter(configuration, id));
  }
}
