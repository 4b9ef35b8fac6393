import type { NodeId, RaftMessage } from "@quorate/wire";
import { type CoreImage, hasQuorum, type Observer } from "../../raft/index.ts";
import { TracedCore } from "../../trace/traced-core.ts";

/** From this revision of the core on, a candidate in a plain election stays one when it has lost. */
const STANDING_CANDIDATE_REVISION = 7;

/** Whether the trace that starts with this image must be replayed on a {@link ConcedingCore}. */
export function concedesPlainElections({ plain }: CoreImage): boolean {
  // The oldest traces name no revision.
  const { revision = 0, config } = plain as Partial<CoreImage["plain"]>;
  return config?.plainElections === true && revision < STANDING_CANDIDATE_REVISION;
}

/**
 * Replays the stored traces of earlier releases, in which a candidate that could no longer win
 * became a follower also in a plain election. On today's core such a trace would diverge at the
 * first split vote, and the rest would have no reasons and no checks. No daemon loads this class.
 */
export class ConcedingCore extends TracedCore {
  #observer: Observer | null = null;

  override observe(observer: Observer): void {
    this.#observer = observer;
    super.observe(observer);
  }

  override receive(from: NodeId, message: RaftMessage): void {
    super.receive(from, message);
    if (this.role !== "candidate") return;
    const image = this.image();
    const votes = new Map(image.votes);
    if (hasQuorum(this.configuration, (id) => votes.get(id) !== false)) return;
    this.#observer?.changes("votesLost");
    const plain = { ...image.plain, role: "follower", campaignIsTransfer: false } as const;
    this.load({ ...image, plain, votes: [] });
  }
}
