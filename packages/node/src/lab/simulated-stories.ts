import type { DescribedEntry, NodeId, NodeStatus } from "@quorate/wire";
import { encodeCommand } from "../kv/commands/command-codec.ts";
import { RaftCore } from "../raft/index.ts";
import { describeEntry } from "../reports/entry-text.ts";
import {
  WithoutCommitRule,
  WithoutJointConsensus,
  WithoutPreVote,
} from "../sim/stepped/missing-rules.ts";
import type { ClusterStart } from "../sim/stepped/cluster-start.ts";
import { Cluster } from "../sim/stepped/cluster.ts";
import { TICKS } from "../sim/stepped/inputs.ts";

/** The state of all nodes at one moment. The CLI narrates and checks it. */
type Scene = (Pick<NodeStatus, "nodeId" | "role" | "currentTerm" | "leaderId" | "commitIndex"> & {
  readonly isUp: boolean;
  readonly entries: readonly DescribedEntry[];
})[];

interface SimulatedStory {
  readonly start: ClusterStart;
  readonly withoutRule: typeof RaftCore;
  /** Yields at each scene. */
  play(cluster: Cluster): Generator<void>;
}

const STORIES: Readonly<Record<string, SimulatedStory>> = {
  "figure-8": {
    start: {
      logs: { n1: [1, 2], n2: [1, 2], n3: [1, 2], n4: [1], n5: [1, 3] },
      currentTerms: { n1: 3, n2: 3, n3: 3, n4: 3 },
    },
    withoutRule: WithoutCommitRule,
    *play(cluster) {
      cluster.crash("n5");
      // Deliver only heartbeats that carry no commit index.
      cluster.holds = ({ from, message }) =>
        from === "n1" &&
        message.type === "AppendEntries" &&
        message.entries.length + message.leaderCommit > 0;
      cluster.elect("n1");
      cluster.tick(TICKS.heartbeatTicks);
      yield;
      cluster.crash("n1");
      cluster.restart("n5");
      cluster.elect("n5");
      cluster.tick(TICKS.heartbeatTicks);
      yield;
    },
  },
  "naive-change": {
    start: { logs: { n1: [], n2: [], n3: [], n4: [], n5: [] }, voters: ["n1", "n2", "n3"] },
    withoutRule: WithoutJointConsensus,
    *play(cluster) {
      cluster.elect("n1");
      cluster.tick(TICKS.heartbeatTicks);
      cluster.isolate("n2", "n3");
      cluster.changeMembers("n1", { voters: cluster.ids }, { force: true });
      cluster.tick(TICKS.heartbeatTicks);
      yield;
      cluster.crash("n1");
      cluster.restart("n1");
      cluster.campaign("n1");
      cluster.elect("n2");
      putAt(cluster, "n1", "1");
      putAt(cluster, "n2", "2");
      putAt(cluster, "n2", "3");
      cluster.tick(TICKS.heartbeatTicks);
      yield;
    },
  },
  "slow-link": {
    start: { logs: { n1: [], n2: [], n3: [] } },
    withoutRule: WithoutPreVote,
    *play(cluster) {
      cluster.elect("n1");
      cluster.tick(TICKS.heartbeatTicks);
      cluster.isolate("n3");
      cluster.tick(6 * TICKS.electionTicks);
      yield;
      cluster.heal();
      cluster.tick(TICKS.heartbeatTicks);
      yield;
    },
  },
};

/** Runs a story on simulated servers, with or without the Raft rule that it demonstrates. */
export function simulateStory(name: string, hasRule: boolean): Scene[] {
  const story = STORIES[name];
  if (story === undefined) throw new Error(`there is no simulated story "${name}"`);
  const coreClass = hasRule ? RaftCore : story.withoutRule;
  // The invariant checkers would stop the run at the first violation, before its effects are
  // visible.
  const cluster = new Cluster({ ...story.start, coreClass, isChecked: hasRule });
  return Array.from(story.play(cluster), () => cluster.ids.map((id) => pictureOf(cluster, id)));
}

function putAt(cluster: Cluster, id: NodeId, value: string): void {
  const data = encodeCommand({ kind: "put", key: Buffer.from("x"), value: Buffer.from(value) });
  cluster.step(id, (core) => core.propose(data));
}

function pictureOf(cluster: Cluster, nodeId: NodeId): Scene[number] {
  const { role, currentTerm, leaderId, commitIndex } = cluster.view(nodeId);
  const log = cluster
    .logTerms(nodeId)
    .flatMap((_, at) => cluster.core(nodeId).entryAt(at + 1) ?? []);
  return {
    nodeId,
    isUp: cluster.isUp(nodeId),
    role,
    currentTerm,
    commitIndex,
    leaderId,
    entries: log.map(describeEntry),
  };
}
