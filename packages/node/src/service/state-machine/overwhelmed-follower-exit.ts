import type { NodeId, NodeStatus } from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import { ApplicationError } from "../../kv/application/application-error.ts";
import type { Timer } from "../../ports/clock.ts";
import { hasQuorum } from "../../raft/index.ts";
import type { Forwarder } from "../forwarding/forwarder.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import { ownRequestContext, type RequestContext } from "../request-context.ts";
import type { MachineActivity } from "../../handlers/parent/machine-activity.ts";

/** How long the other members have to answer, before they are asked again. */
const ROUND_MS = 2000;

export interface Dependencies extends ServiceDependencies {
  readonly forwarder: Forwarder;
}

/**
 * A follower that cannot merge its state machine's changes must keep them all, because only a leader
 * can make commands wait. This class stops such a follower, provided that the cluster can spare it.
 *
 * Several may fail alike, and decide at the same time. So each counts on a failing member only if
 * that one has a higher id, and will therefore not count on it in turn.
 */
export class OverwhelmedFollowerExit {
  readonly #node: Dependencies;
  readonly #activity: MachineActivity;
  readonly #isOverwhelmed: () => boolean;
  readonly #context: RequestContext;
  #round: Timer | null = null;
  #isStopped = false;

  constructor(node: Dependencies, activity: MachineActivity, isOverwhelmed: () => boolean) {
    this.#node = node;
    this.#activity = activity;
    this.#isOverwhelmed = isOverwhelmed;
    this.#context = ownRequestContext(node.identity);
  }

  /** Call after each failed merge. */
  check(): void {
    if (this.#round !== null || !this.#shouldExit()) return;
    const { clock, config, driver, forwarder } = this.#node;
    const round = clock.after(pacedMs(ROUND_MS, config.slow), () => {
      this.#round = null;
      forwarder.release(this.#context);
    });
    this.#round = round;
    const statuses = new Map<NodeId, NodeStatus>();
    const { voters, votersOutgoing } = driver.live.configuration;
    for (const id of new Set([...voters, ...votersOutgoing])) {
      if (id === this.#node.identity.nodeId) continue;
      forwarder.forward(id, { type: "Status", requestId: 0 }, this.#context, (reply) => {
        if (this.#round !== round || !("type" in reply) || reply.type !== "StatusReply") return;
        statuses.set(id, reply.status);
        // An embedded node catches the exceptions of its clock's callbacks.
        clock.soon(() => this.#exitIfSpare(statuses));
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#round?.cancel();
  }

  #shouldExit(): boolean {
    return !this.#isStopped && this.#node.driver.live.role === "follower" && this.#isOverwhelmed();
  }

  #exitIfSpare(statuses: ReadonlyMap<NodeId, NodeStatus>): void {
    const { driver, identity } = this.#node;
    const leader = [...statuses.values()].find(({ role }) => role === "leader");
    // Under a failing leader no more changes pile up.
    if (leader === undefined || isFailing(leader) || !this.#shouldExit()) return;
    const staysUp = (id: NodeId): boolean => {
      const status = statuses.get(id);
      if (status?.storageState !== "ok" || status.leaderId !== leader.nodeId) return false;
      return !isFailing(status) || id > identity.nodeId;
    };
    if (!hasQuorum(driver.live.configuration, staysUp)) return;
    this.stop();
    const text = `the state machine's changes would exhaust the memory (${this.#activity.failure})`;
    throw new ApplicationError("save", text);
  }
}

function isFailing({ stateMachineActivity }: NodeStatus): boolean {
  return stateMachineActivity?.failure !== undefined;
}
