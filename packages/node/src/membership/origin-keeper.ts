import type { Founder, Hello, Incarnation, NodeId, Origin } from "@quorate/wire";
import { ORIGIN_CAPABILITY } from "@quorate/wire";
import type { Random } from "../ports/random.ts";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";

export interface OriginKeeperOptions {
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly random: Random;
  /** A member's hello on the current outbound connection to it, or null. */
  readonly outboundHelloOf: (
    id: NodeId,
  ) => Pick<Hello, "incarnation" | "capabilities" | "origin"> | null;
  /** Proposes an origin. Does nothing if that is not possible now. */
  readonly propose: (origin: Origin) => void;
  /** Called when this node learns its cluster's origin (see {@link OriginKeeper}). */
  readonly onOriginKnown: () => void;
}

/**
 * Assigns the cluster its origin as soon as every member supports origins. An origin is a random id
 * for the cluster's history, plus the founders (the members at that time, with their data directory
 * ids). An early 0.1 member would drop the origin from its snapshots and from membership changes
 * that it leads, so the cluster has none until every member is upgraded and connected.
 */
export class OriginKeeper implements DriverObserver {
  readonly #options: OriginKeeperOptions;

  constructor(options: OriginKeeperOptions) {
    this.#options = options;
  }

  onStep(before: RaftView, after: RaftView): void {
    if (after.origin !== null && after.origin.id !== before.origin?.id) {
      this.#options.onOriginKnown();
    }
    if (after.role !== "leader" || after.configuration.origin !== undefined) return;
    const origin = this.#originFor(after);
    if (origin !== null) this.#options.propose(origin);
  }

  /** Null unless every member is known to support origins. */
  #originFor({ configuration }: RaftView): Origin | null {
    const { nodeId, incarnation, outboundHelloOf } = this.#options;
    const founders: Founder[] = [];
    let existingOriginId: string | null = null;
    for (const id of allMembers(configuration)) {
      const hello = id === nodeId ? null : outboundHelloOf(id);
      const memberIncarnation = id === nodeId ? incarnation : (hello?.incarnation ?? null);
      const supportsOrigins =
        id === nodeId || hello?.capabilities.includes(ORIGIN_CAPABILITY) === true;
      if (memberIncarnation === null || !supportsOrigins) return null;
      founders.push({ id, incarnation: memberIncarnation });
      existingOriginId ??= hello?.origin ?? null;
    }
    // Reuse an origin that a member still has. That happens if it was down while all others were
    // downgraded to early 0.1, which drops the origin.
    return { id: existingOriginId ?? randomOriginId(this.#options.random), founders };
  }
}

/** 128 random bits. */
function randomOriginId(random: Random): string {
  const draw = (): string =>
    random
      .below(2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return `${draw()}${draw()}${draw()}${draw()}`;
}
