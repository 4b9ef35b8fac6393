import type { NodeId, RaftMessage } from "@quorate/wire";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import { hasQuorum, isVoter, type RaftView } from "../raft/index.ts";

/**
 * Keeps a leader from filling the disks of followers that have no room for their next snapshot. If the
 * other voters are a quorum, such a follower is sent no entries, which to Raft is a loss of messages.
 * Otherwise it is sent all, and the leader refuses the writes that add data.
 */
export class ShortFollowers implements DriverObserver<unknown> {
  readonly #nodeId: NodeId;
  readonly #isShort: () => boolean;
  readonly #short = new Set<NodeId>();
  #needed: readonly NodeId[] = [];
  #spared: readonly NodeId[] = [];

  /** @param isShort Whether this node's own disk is short. */
  constructor(nodeId: NodeId, isShort: () => boolean) {
    this.#nodeId = nodeId;
    this.#isShort = isShort;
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
      return this.#isShort() ? { ...message, isShortOfSpace: true } : message;
    }
    const hasEntries = message.type === "AppendEntries" && message.entries.length > 0;
    return hasEntries && this.#spared.includes(to) ? null : message;
  }

  onMessageReceived(from: NodeId, message: RaftMessage): void {
    if (message.type !== "AppendEntriesReply") return;
    if (message.isShortOfSpace === true) this.#short.add(from);
    else this.#short.delete(from);
  }

  onStep(_before: RaftView, { role, peers, configuration }: RaftView): void {
    if (this.isEmpty && this.#needed.length + this.#spared.length === 0) return;
    const isActive = (id: NodeId): boolean =>
      role === "leader" && peers.some((peer) => peer.id === id && peer.recentlyActive);
    for (const id of this.#short) if (!isActive(id)) this.#short.delete(id);
    // Commits must not wait for the transfer of a snapshot.
    const takesEntries = (id: NodeId): boolean =>
      isActive(id) && peers.some((peer) => peer.id === id && peer.state !== "snapshot");
    const hasRoom = (id: NodeId): boolean =>
      id === this.#nodeId ? !this.#isShort() : takesEntries(id) && !this.#short.has(id);
    this.#needed = hasQuorum(configuration, hasRoom)
      ? []
      : [...this.#short].filter((id) => isVoter(configuration, id));
    this.#spared = [...this.#short].filter((id) => !this.#needed.includes(id));
  }
}
