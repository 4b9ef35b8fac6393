import type { NodeId, RaftMessage } from "@quorate/wire";
import { commitByCounting, withoutJoint } from "../model/stepped/missing-rules.ts";
import { TracedCore } from "../../trace/traced-core.ts";

/**
 * Traced Raft cores that each deliberately omit one safety rule, for teaching. `commit` commits
 * entries of earlier terms by counting their replicas. `joint` changes the membership without joint
 * consensus.
 * A simulated scenario must be replayed with the same flawed core that recorded it, because a
 * correct core would decide differently.
 */
export const FLAWED_CORES: Readonly<Record<"commit" | "joint", typeof TracedCore>> = {
  commit: class extends TracedCore {
    override receive(from: NodeId, message: RaftMessage): void {
      super.receive(from, message);
      commitByCounting(this);
    }
  },
  joint: class extends TracedCore {
    constructor(
      ...[sink, config, recovered, random, codec]: ConstructorParameters<typeof TracedCore>
    ) {
      super(sink, config, recovered, random, withoutJoint(codec));
    }
  },
};

export type MissingRule = keyof typeof FLAWED_CORES;
