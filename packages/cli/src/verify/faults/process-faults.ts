import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "@quorate/wire";

import type { Dice } from "../dice.ts";
import type { FaultContext, FaultEvent, FaultKind, FaultTarget } from "./fault-kind.ts";
import { lockCluster } from "../../local-cluster/folders/cluster-lock.ts";
import { launchNodes } from "../../local-cluster/launch.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { Rotation } from "./rotation.ts";

const LOCK_TIMEOUT_MS = 30_000;
const STOP_REASON = "quorate verify";

/** How long to wait for SIGSTOP to take effect. A process in disk I/O finishes the I/O first. */
const SIGSTOP_WAIT_MS = 2_000;
const POLL_MS = 5;

/** Which nodes a fault targets. A `FaultEvent` stores this value in its `shape` field. */
type VictimGroup = "leader" | "follower" | "majority" | "all";

/** The reason why the nodes cannot be signalled. */
const NOT_LOCAL_REASON =
  "its processes were not started on this machine by quorate up, so they cannot be signalled";

/** The nodes that a fault targets, and their description. */
interface Victims {
  readonly ids: readonly NodeId[];
  readonly text: string;
}

/**
 * Chooses the nodes for the next fault, using the next group from `victimGroups`. If no nodes match
 * that group, puts the group back to be tried again later. It then returns a `missed` event, which
 * means that the fault could not be injected.
 */
function nextVictims(
  victimGroups: Rotation<VictimGroup>,
  { target, random }: FaultContext,
): FaultEvent | (Victims & { cluster: LocalCluster; shape: VictimGroup }) {
  const { cluster } = target;
  const victimGroup = victimGroups.next(random);
  const chosen = chooseVictims(victimGroup, target, random);
  if (cluster !== null && typeof chosen !== "string") {
    return { ...chosen, cluster, shape: victimGroup };
  }
  victimGroups.putBack(victimGroup);
  return {
    kind: "missed",
    shape: victimGroup,
    why: typeof chosen === "string" ? chosen : NOT_LOCAL_REASON,
  };
}

/** Picks running nodes that belong to the given group, or returns the reason why there are none. */
function chooseVictims(
  victimGroup: VictimGroup,
  { monitor, nodes }: FaultTarget,
  random: Dice,
): Victims | string {
  const report = monitor.report();
  const running = report.nodes.filter((node) => node.localState === "running");
  const runningIds = running
    .map(({ id }) => id)
    .filter((id) => nodes.some((node) => node.id === id));
  const leader = report.leader?.id ?? null;
  switch (victimGroup) {
    case "leader":
      if (leader === null || !runningIds.includes(leader)) return "there is currently no leader";
      return { ids: [leader], text: `${leader}, the leader` };
    case "follower": {
      const id = random.pick(runningIds.filter((one) => one !== leader));
      return id === undefined ? "no follower is running" : { ids: [id], text: `${id}, a follower` };
    }
    case "majority": {
      const majoritySize = Math.floor(nodes.length / 2) + 1;
      if (runningIds.length < majoritySize) return "fewer than a majority of nodes are running";
      const majority = random.shuffle(runningIds).slice(0, majoritySize).toSorted();
      return { ids: majority, text: `${majority.join(", ")}, a majority` };
    }
    case "all":
      return runningIds.length < nodes.length
        ? "not all nodes are running"
        : { ids: runningIds, text: "all nodes" };
  }
}

/**
 * Sends SIGKILL to the leader, a follower, a majority or all nodes. `heal` restarts the killed
 * nodes.
 */
export class KillFault implements FaultKind {
  readonly name = "kill";
  readonly durationRangeMs = { min: 200, max: 3_000 };
  readonly #victimGroups = new Rotation<VictimGroup>(["leader", "follower", "majority", "all"]);
  readonly #killed = new Set<NodeId>();

  checkSupported({ cluster }: FaultTarget): true | string {
    return cluster === null ? NOT_LOCAL_REASON : true;
  }

  async inject(context: FaultContext): Promise<FaultEvent> {
    const chosen = nextVictims(this.#victimGroups, context);
    if ("kind" in chosen) return chosen;
    const { cluster, shape } = chosen;
    for (const id of chosen.ids) this.#killed.add(id);
    const killedProcesses = await Promise.all(
      chosen.ids.map((id) => cluster.kill(id, STOP_REASON)),
    );
    const pids = killedProcesses.flatMap((process) => (process === null ? [] : [process.pid]));
    if (pids.length < chosen.ids.length) {
      return { kind: "missed", shape, why: `not every target was running (${chosen.text})` };
    }
    return {
      kind: "happened",
      shape,
      nodes: chosen.ids,
      text: `killed ${chosen.text}`,
      proof: `pid ${pids.join(", ")} exited`,
    };
  }

  async heal({ cluster }: FaultTarget): Promise<void> {
    if (cluster === null || this.#killed.size === 0) return;
    const down = [...this.#killed].filter((id) => cluster.node(id).state === "down");
    if (down.length > 0) await restartNodes(cluster, down);
    this.#killed.clear();
  }
}

async function restartNodes(cluster: LocalCluster, ids: readonly NodeId[]): Promise<void> {
  using _lock = await lockCluster({
    stateRoot: cluster.stateRoot,
    clusterName: cluster.name,
    waitMs: LOCK_TIMEOUT_MS,
    signal: null,
    onWait: () => undefined,
  });
  await launchNodes(cluster, ids, { signal: null, rollbackReason: STOP_REASON });
}

/** Sends SIGSTOP to the leader or a follower, which keeps its connections but stops responding. */
export class PauseFault implements FaultKind {
  readonly name = "pause";
  readonly durationRangeMs = { min: 100, max: 5_000 };
  readonly #victimGroups = new Rotation<VictimGroup>(["leader", "follower"]);
  readonly #paused = new Set<NodeId>();

  checkSupported({ cluster }: FaultTarget): true | string {
    return cluster === null ? NOT_LOCAL_REASON : true;
  }

  async inject(context: FaultContext): Promise<FaultEvent> {
    const chosen = nextVictims(this.#victimGroups, context);
    if ("kind" in chosen) return chosen;
    const { cluster, shape } = chosen;
    const proofTexts: string[] = [];
    for (const id of chosen.ids) {
      this.#paused.add(id);
      const process = cluster.signal(id, "SIGSTOP");
      const deadline = performance.now() + SIGSTOP_WAIT_MS;
      while (cluster.node(id).state === "running" && performance.now() < deadline) {
        await sleep(POLL_MS);
      }
      if (process === null || cluster.node(id).state !== "paused") {
        return { kind: "missed", shape, why: `${id} did not stop on SIGSTOP` };
      }
      proofTexts.push(`pid ${process.pid} stopped`);
    }
    const text = `paused ${chosen.text}`;
    return { kind: "happened", shape, nodes: chosen.ids, text, proof: proofTexts.join(", ") };
  }

  heal({ cluster }: FaultTarget): Promise<void> {
    for (const id of this.#paused) cluster?.signal(id, "SIGCONT");
    this.#paused.clear();
    return Promise.resolve();
  }
}
