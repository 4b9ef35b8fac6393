import type { Configuration, LogEntry, LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { LiveView, RaftView } from "../raft/index.ts";
import type { PeerAddress } from "../transport/tcp-transport.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { ReadFreshness } from "../service/read-freshness.ts";

export interface MemberWatchOptions {
  readonly nodeId: NodeId;
  /** Where this node was told that a member is reached, when it was started; null: nowhere. */
  readonly toldOf: (id: NodeId) => string | null;
  readonly setPeers: (peers: readonly PeerAddress[], retired: readonly NodeId[]) => void;
  readonly freshness: ReadFreshness;
  readonly view: () => LiveView;
  readonly lastApplied: () => LogIndex;
  /** Entries or a snapshot have changed the store. */
  readonly onApplied: () => void;
  /** A snapshot has taken the place of the whole state. */
  readonly onRestored: () => void;
  /** A message is about to be taken in. */
  readonly onReceived: (from: NodeId, message: RaftMessage) => void;
  /** The core is in this state now. */
  readonly onStep: (view: RaftView) => void;
}

/** Follows what the driver does for those parts of the server that depend on it. */
export class MemberWatch implements DriverObserver {
  readonly #options: MemberWatchOptions;

  constructor(options: MemberWatchOptions) {
    this.#options = options;
  }

  onStep(before: RaftView, after: RaftView): void {
    const { nodeId, toldOf, setPeers, onStep, freshness } = this.#options;
    freshness.turned(after);
    if (before.configuration !== after.configuration) {
      const { configuration } = after;
      setPeers(peersOf(configuration, nodeId, toldOf), configuration.retired);
    }
    onStep(after);
  }

  onMessageReceived(from: NodeId, message: RaftMessage): void {
    const { freshness, view, lastApplied, onReceived } = this.#options;
    onReceived(from, message);
    if (message.type === "AppendEntries") freshness.received(from, message, view(), lastApplied());
  }

  onApplied(entry: LogEntry): void {
    this.#options.freshness.applied(entry.index);
    this.#options.onApplied();
  }

  onSnapshotInstalled(): void {
    this.#options.freshness.applied(this.#options.lastApplied());
    this.#options.onRestored();
    this.#options.onApplied();
  }
}

/** Every member but `nodeId` whose address is known. */
export function peersOf(
  configuration: Configuration,
  nodeId: NodeId,
  toldOf: (id: NodeId) => string | null,
): PeerAddress[] {
  return [...membersOf(configuration)]
    .filter((id) => id !== nodeId)
    .toSorted()
    .flatMap((id) => {
      const told = toldOf(id);
      const address = addressIn(configuration, id) ?? told;
      return address === null ? [] : [{ id, address, told }];
    });
}

/** Where `configuration` says that `id` is reached; null: it does not say. */
export function addressIn({ addresses }: Configuration, id: NodeId): string | null {
  return addresses.find((member) => member.id === id)?.address ?? null;
}

/** Everybody in a configuration: voters of both sides of a change, and learners. */
export function membersOf(configuration: Configuration): Set<NodeId> {
  const { voters, votersOutgoing, learners } = configuration;
  return new Set([...voters, ...votersOutgoing, ...learners]);
}
