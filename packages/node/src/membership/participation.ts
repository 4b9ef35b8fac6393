import type { Hello, HelloRefused, NodeId, RaftMessage, Standing } from "@quorate/wire";
import type { LiveView, RaftView } from "../raft/index.ts";
import { copyRefusal, describeCopy } from "../transport/copy-refusal.ts";
import { describeLoss } from "./acknowledgements.ts";
import type { PeerTable } from "./copy-records.ts";
import { readExclusion, writeExclusion } from "./copy-records.ts";

export interface ParticipationOptions extends PeerTable {
  readonly nodeId: NodeId;
  readonly bootNumber: number;
  readonly view: () => RaftView;
  readonly live: () => LiveView;
  /** Whether every peer has been reached, or has been dialed in vain at all its addresses. */
  readonly hasTriedAllPeers: () => boolean;
  /** Makes the core step down, and never campaign again. */
  readonly withdraw: () => void;
  /** Called once the exclusion is durable. */
  readonly onExcluded: (refusal: HelloRefused) => void;
}

/**
 * Decides whether this node may exchange Raft messages. A restarted node cannot know that its data
 * is current, so it first asks its peers. If one of them shows that it is a copy, it is excluded for
 * good, also towards the peers that do not know.
 */
export class Participation {
  readonly #options: ParticipationOptions;
  #exclusion: HelloRefused | null;
  #hasAsked: boolean;

  constructor(options: ParticipationOptions) {
    const reason = readExclusion(options);
    this.#options = options;
    this.#exclusion = reason === null ? null : copyRefusal(options.nodeId, reason);
    this.#hasAsked = options.bootNumber === 1;
  }

  /** Why this node is excluded, and the repair. Null if it is not. */
  get exclusion(): HelloRefused | null {
    return this.#exclusion;
  }

  get isAllowed(): boolean {
    this.#hasAsked ||= this.#options.hasTriedAllPeers();
    return this.#hasAsked && this.#exclusion === null;
  }

  /** Entries that were lost to damage count, because the vote floor stands in for them. */
  get standing(): Standing {
    const { currentTerm, votedFor, lastLogIndex, voteFloor } = this.#options.view();
    return {
      term: currentTerm,
      votedFor,
      lastIndex: Math.max(lastLogIndex, voteFloor?.index ?? 0),
    };
  }

  /**
   * The message to send, or null to drop it. A leader acknowledges its own entries in heartbeats, so
   * that its followers can notice if it loses them.
   */
  outbound(message: RaftMessage): RaftMessage | null {
    if (!this.isAllowed) return null;
    if (message.type !== "AppendEntries" || message.entries.length > 0) return message;
    return { ...message, durableIndex: this.#options.live().durableIndex };
  }

  /**
   * Compares this node with what a peer remembers of it. A virtual machine that is reverted with its
   * memory keeps its boot id, and only the node can tell its hello from one that was delayed.
   */
  checkReply({ acknowledged }: Hello): void {
    const loss = acknowledged === undefined ? null : describeLoss(acknowledged, this.standing);
    if (loss !== null) this.exclude(describeCopy(this.#options.nodeId, loss));
  }

  exclude(reason: string): void {
    if (this.#exclusion !== null) return;
    const refusal = copyRefusal(this.#options.nodeId, reason);
    this.#exclusion = refusal;
    this.#options.withdraw();
    writeExclusion(this.#options, reason, () => this.#options.onExcluded(refusal));
  }
}
