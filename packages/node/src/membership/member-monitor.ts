import type { Configuration, LogEntry, LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { LiveView, RaftView } from "../raft/index.ts";
import type { PeerAddress } from "../transport/tcp-transport.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { ReadFreshness } from "../driver/read-freshness.ts";

export interface MemberMonitorOptions {
  readonly nodeId: NodeId;
  /** The address that this node was given for a member at startup, or null. */
  readonly startupAddressOf: (id: NodeId) => string | null;
  readonly setPeers: (peers: readonly PeerAddress[], retired: readonly NodeId[]) => void;
  readonly freshness: ReadFreshness;
  readonly view: () => LiveView;
  readonly lastApplied: () => LogIndex;
  /** Entries or a snapshot have changed the store. */
  readonly onApplied: () => void;
  /** A snapshot has replaced the whole state. */
  readonly onRestored: () => void;
  /** Called before the core receives a message. */
  readonly onReceived: (from: NodeId, message: RaftMessage) => void;
  /** Called after each step of the core. */
  readonly onStep: (view: RaftView) => void;
}

/** Relays the driver's events to the parts of the server that depend on them. */
export class MemberMonitor implements DriverObserver {
  readonly #options: MemberMonitorOptions;

  constructor(options: MemberMonitorOptions) {
    this.#options = options;
  }

  onStep(before: RaftView, after: RaftView): void {
    const { nodeId, startupAddressOf, setPeers, onStep, freshness } = this.#options;
    freshness.stepped(after);
    if (before.configuration !== after.configuration) {
      const { configuration } = after;
      setPeers(peersOf(configuration, nodeId, startupAddressOf), configuration.retired);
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

  onAppliedPart(): void {
    this.#options.onApplied();
  }

  onSnapshotInstalled(): void {
    this.#options.freshness.applied(this.#options.lastApplied());
    this.#options.onRestored();
    this.#options.onApplied();
  }
}

/** Every member except `nodeId` whose address is known. */
export function peersOf(
  configuration: Configuration,
  nodeId: NodeId,
  startupAddressOf: (id: NodeId) => string | null,
): PeerAddress[] {
  return [...membersOf(configuration)]
    .filter((id) => id !== nodeId)
    .toSorted()
    .flatMap((id) => {
      const startupAddress = startupAddressOf(id);
      const address = addressIn(configuration, id) ?? startupAddress;
      return address === null ? [] : [{ id, address, told: startupAddress }];
    });
}

/** The address of `id` in `configuration`, or null. */
export function addressIn({ addresses }: Configuration, id: NodeId): string | null {
  return addresses.find((member) => member.id === id)?.address ?? null;
}

/** All members of a configuration: the old and new voters of a joint change, and the learners. */
export function membersOf(configuration: Configuration): Set<NodeId> {
  const { voters, votersOutgoing, learners } = configuration;
  return new Set([...voters, ...votersOutgoing, ...learners]);
}
