import type { Hello, HelloRefused, RaftMessage, Standing } from "@quorate/wire";
import { staleDataRefusal, describeLostOrCopiedData } from "../transport/copy-refusal.ts";
import { describeLoss } from "./acknowledgements.ts";
import { readExclusion, writeExclusion } from "./copy-records.ts";
import type { Replica } from "./replica.ts";

/**
 * Decides whether this node may exchange Raft messages. A restarted node cannot know that its data
 * is current, so it first contacts its peers. If a peer shows that this node's data directory is a
 * stale copy, this node excludes itself. An excluded node permanently stops exchanging Raft
 * messages with all peers, even those that have not detected the copy.
 */
export class Participation {
  readonly #node: Replica;
  #exclusion: HelloRefused | null;
  #hasContactedPeers: boolean;

  constructor(node: Replica) {
    const reason = readExclusion(node.directory);
    this.#node = node;
    this.#exclusion = reason === null ? null : staleDataRefusal(node.identity.nodeId, reason);
    this.#hasContactedPeers = node.directory.identity.bootNumber === 1;
  }

  /** Why this node is excluded, and how to fix that. Null if it is not excluded. */
  get exclusion(): HelloRefused | null {
    return this.#exclusion;
  }

  get mayExchangeMessages(): boolean {
    this.#hasContactedPeers ||= this.#node.transport.hasTriedAll;
    return this.#hasContactedPeers && this.#exclusion === null;
  }

  /**
   * The term, vote and last log index that this node reports in its handshake message (`Hello`), so
   * that peers can detect data loss. If the node has truncated its log because of corruption, it
   * still votes as if it had the removed entries. It then reports where the log used to end, which
   * is kept in `voteFloor`.
   */
  get reportedRaftState(): Standing {
    const { currentTerm, votedFor, lastLogIndex, voteFloor } = this.#node.driver.view();
    return {
      term: currentTerm,
      votedFor,
      lastIndex: Math.max(lastLogIndex, voteFloor?.index ?? 0),
    };
  }

  /**
   * The message to send, or null to drop it. A leader adds its durable index to heartbeats, so that
   * its followers can notice if it later loses those entries.
   */
  prepareOutbound(message: RaftMessage): RaftMessage | null {
    if (!this.mayExchangeMessages) return null;
    if (message.type !== "AppendEntries" || message.entries.length > 0) return message;
    return { ...message, durableIndex: this.#node.driver.live.durableIndex };
  }

  /**
   * Excludes this node if a peer's handshake reply shows that this node has lost data. The reply's
   * `acknowledged` is the term, vote and log index that this node once acknowledged to that peer.
   * If this node is now behind those values, data was lost.
   *
   * This node must make the check itself. The peer cannot rely on old values in a handshake,
   * because the handshake may just have been delayed. Nor can the peer rely on noticing a restart:
   * a virtual machine that is restored from a memory snapshot loses data without restarting the
   * process, so its boot id stays the same.
   */
  excludeSelfIfDataLost({ acknowledged }: Hello): void {
    const loss =
      acknowledged === undefined ? null : describeLoss(acknowledged, this.reportedRaftState);
    if (loss !== null) this.excludeSelf(describeLostOrCopiedData(this.#node.identity.nodeId, loss));
  }

  excludeSelf(reason: string): void {
    if (this.#exclusion !== null) return;
    const { identity, driver, directory, transport } = this.#node;
    const refusal = staleDataRefusal(identity.nodeId, reason);
    this.#exclusion = refusal;
    driver.withdraw();
    writeExclusion(directory, reason, () => transport.recheck(() => refusal));
  }
}
