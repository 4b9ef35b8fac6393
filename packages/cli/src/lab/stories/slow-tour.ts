import { type NodeId, SLOW } from "@quorate/wire";
import type { ObservedNode } from "../lab-cluster.ts";
import type { StoryRunner, Story } from "../story-runner.ts";
import { tour } from "./partitions.ts";
import { logHasPut, formatLeaderIds, outcomeOf } from "./shared-steps.ts";

/**
 * The animated version of `quorate tour`, a guided introduction to Raft. The nodes' timers and
 * messages are slowed down so that the user can follow them. Elections are triggered by real random
 * timeouts.
 */
export const slowTour: Story = {
  ...tour,
  async play(lab) {
    await lab.begin({ voters: 5, isSlow: true });
    await electionAndFirstWrite(lab);
    await failover(lab);
    await splitBrain(lab);
  },
};

/**
 * Experiments to suggest after the tour. In the last one, a node loses an election because its log
 * is outdated. The user first kills a majority, so that there is no leader to bring that log up to
 * date before the election.
 */
export function thingsToTry(ids: readonly NodeId[], leader: NodeId): string[] {
  // For the split vote, pick two followers that are adjacent in the node list. One key press then
  // moves the selection from the first to the second.
  const splitVoteCandidates = ids.indexOf(leader) < 2 ? ids.slice(-2) : ids.slice(0, 2);
  const [firstToKill, secondToKill] = ids.filter(
    (id) => id !== leader && !splitVoteCandidates.includes(id),
  );
  return [
    `1. Kill ${firstToKill} (x), then write (w): a majority still commits.`,
    `2. Kill ${secondToKill} too. Time out ${splitVoteCandidates.join(" and ")} at once (o ↓ o): a split vote.`,
    `3. Kill all but one follower. Start ${firstToKill} (r). Repeat o: its old log loses.`,
  ];
}

async function electionAndFirstWrite(lab: StoryRunner): Promise<void> {
  await lab.caption(
    "Five real processes, slowed down. Each waits for a random time. The first to time out starts a new term, and needs 3 of the 5 votes to become the leader.",
    { title: "Tour 1/6: An election" },
  );
  const leader = await untilStableLeader(lab, lab.daemons.ids);
  await lab.caption(
    `${leader} sends heartbeats. Each one resets a follower's election timer, so nobody starts another election.`,
    { showsHeartbeats: true },
  );
  const endMs = performance.now() + SLOW.heartbeatIntervalMs + SLOW.messageDelayMs;
  await lab.until("a heartbeat has arrived", () => performance.now() >= endMs);
  await lab.caption(
    `A client sends x=1 to the leader, ${leader}, which copies it to every log. Once 3 of the 5 nodes have it, it is committed and can never be lost.`,
    { title: "Tour 2/6: A write" },
  );
  await write(lab, lab.daemons.ids, "1");
}

async function failover(lab: StoryRunner): Promise<void> {
  const { daemons } = lab;
  const oldLeader = await untilStableLeader(lab, daemons.ids);
  await lab.caption(
    `We kill ${oldLeader} with kill -9. Nobody tells the others: they notice only that its heartbeats no longer reset their timers. Watch the shortest one.`,
    { title: "Tour 3/6: The leader dies" },
  );
  await lab.kill(oldLeader);
  const leader = await untilStableLeader(lab, daemons.runningIds);
  await lab.caption(
    `Four nodes are still a majority, so x=2 commits without ${oldLeader}. Then we start ${oldLeader} again: it returns as a follower, and ${leader} sends it what it has missed.`,
    { title: "Tour 4/6: Catching up" },
  );
  await write(lab, daemons.runningIds, "2");
  await lab.showLogs();
  await lab.start(oldLeader);
}

async function splitBrain(lab: StoryRunner): Promise<void> {
  const { ids } = lab.daemons;
  const oldLeader = await untilStableLeader(lab, ids);
  const [minorityFollower = oldLeader, ...majority] = ids.filter((id) => id !== oldLeader);
  await lab.caption(
    `We cut ${oldLeader} and ${minorityFollower} off. The leader ${oldLeader} still accepts x=3, but 2 of 5 nodes cannot commit it. The other three hear no heartbeats, and elect their own leader.`,
    { title: "Tour 5/6: A split brain" },
  );
  // The client learns of its leader now, so x=3 goes there even if this process is suspended until
  // there is another.
  const client = lab.client(oldLeader, false);
  await client.status(lab.daemons.addressOf(oldLeader));
  await lab.cutOff(oldLeader, minorityFollower);
  // The put of x=3 is aborted below. Otherwise its client would retry at the next leader, and x=3
  // would be committed after all.
  const writeAbort = new AbortController();
  const abandonedWrite = outcomeOf(client.put("x", "3", { signal: writeAbort.signal }));
  await lab.until(`${oldLeader} has x=3`, () => logHasPut(lab.node(oldLeader), "x=3"));
  writeAbort.abort();
  await abandonedWrite;
  const leader = await untilStableLeader(lab, majority);
  await lab.caption(
    `There are two leaders, because ${oldLeader} has not heard of the new term. But only ${leader} reaches a majority: it commits x=4, while x=3 is stuck.`,
  );
  await write(lab, majority, "4");
  await lab.caption(
    `We heal the network. ${oldLeader} sees the higher term and steps down. Its x=3 was never committed, and no client was told otherwise, so it is replaced.`,
    { title: "Tour 6/6: The repair" },
  );
  await lab.cutOff();
  await untilStableLeader(lab, ids);
  lab.check(
    "x=4 is in every log, and x=3 in none",
    lab.nodes.every((node) => logHasPut(node, "x=4") && !logHasPut(node, "x=3")),
  );
}

/** Waits until one of `ids` is the leader, and all of them have applied its whole log. */
async function untilStableLeader(lab: StoryRunner, ids: readonly NodeId[]): Promise<NodeId> {
  const nodes = (): ObservedNode[] => ids.map((id) => lab.node(id));
  const isStableLeader = ({ role, nodeId, lastLogIndex }: ObservedNode): boolean =>
    role === "leader" &&
    nodes().every((one) => one.leaderId === nodeId && one.lastApplied === lastLogIndex);
  await lab.until("a leader is elected", () => formatLeaderIds(nodes()) !== "");
  // `showLogs` adds the election to the animation now, so that it plays while we wait for the logs
  // to catch up.
  await lab.showLogs();
  await lab.until("the nodes follow one leader", () => nodes().some(isStableLeader));
  return formatLeaderIds(nodes());
}

/** Writes x without a client session, so that the write adds exactly one log entry. */
async function write(lab: StoryRunner, ids: readonly NodeId[], value: string): Promise<void> {
  const leader = await untilStableLeader(lab, ids);
  await Promise.all([
    lab.client(leader, false).put("x", value),
    lab.until(`x=${value} is applied`, () =>
      ids
        .map((id) => lab.node(id))
        .every((node) => logHasPut(node, `x=${value}`) && node.lastApplied === node.lastLogIndex),
    ),
  ]);
}
