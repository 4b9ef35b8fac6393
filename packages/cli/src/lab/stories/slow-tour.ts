import { type NodeId, SLOW } from "@quorate/wire";
import type { SeenNode } from "../lab-cluster.ts";
import type { Stage, Story } from "../stage.ts";
import { tour } from "./partitions.ts";
import { holds, leadersIn, outcomeOf } from "./scenes.ts";

/** The tour for a terminal. Its nodes are slow, and nobody scripts their elections. */
export const slowTour: Story = {
  ...tour,
  async play(stage) {
    await stage.begin({ voters: 5, isSlow: true });
    await firstWrite(stage);
    await failover(stage);
    await splitBrain(stage);
  },
};

/** The last one leaves no majority, so that no leader can repair the old log before it is refused. */
export function thingsToTry(ids: readonly NodeId[], leader: NodeId): string[] {
  // The rivals are neighbours, so that one key moves from the first to the second.
  const rivals = ids.indexOf(leader) < 2 ? ids.slice(-2) : ids.slice(0, 2);
  const [first, second] = ids.filter((id) => id !== leader && !rivals.includes(id));
  return [
    `1. Kill ${first} (x), then write (w): a majority still commits.`,
    `2. Kill ${second} too. Time out ${rivals.join(" and ")} at once (o ↓ o): a split vote.`,
    `3. Kill all but one follower. Start ${first} (r). Repeat o: its old log loses.`,
  ];
}

async function firstWrite(stage: Stage): Promise<void> {
  await stage.caption(
    "Five real processes, slowed down. Each waits for a random time. The first to time out starts a new term, and needs 3 of the 5 votes to become the leader.",
    { title: "Tour 1/6: An election" },
  );
  const leader = await untilLed(stage, stage.daemons.ids);
  await stage.caption(
    `${leader} sends heartbeats. Each one resets a follower's election timer, so nobody starts another election.`,
    { showsHeartbeats: true },
  );
  const endMs = performance.now() + SLOW.heartbeatIntervalMs + SLOW.messageDelayMs;
  await stage.until("a heartbeat has arrived", () => performance.now() >= endMs);
  await stage.caption(
    `A client sends x=1 to the leader, ${leader}, which copies it to every log. Once 3 of the 5 nodes have it, it is committed and can never be lost.`,
    { title: "Tour 2/6: A write" },
  );
  await write(stage, stage.daemons.ids, "1");
}

async function failover(stage: Stage): Promise<void> {
  const { daemons } = stage;
  const old = await untilLed(stage, daemons.ids);
  await stage.caption(
    `We kill ${old} with kill -9. Nobody tells the others: they notice only that its heartbeats no longer reset their timers. Watch the shortest one.`,
    { title: "Tour 3/6: The leader dies" },
  );
  await stage.kill(old);
  const leader = await untilLed(stage, daemons.up);
  await stage.caption(
    `Four nodes are still a majority, so x=2 commits without ${old}. Then we start ${old} again: it returns as a follower, and ${leader} sends it what it has missed.`,
    { title: "Tour 4/6: Catching up" },
  );
  await write(stage, daemons.up, "2");
  await stage.show();
  await stage.start(old);
}

async function splitBrain(stage: Stage): Promise<void> {
  const { ids } = stage.daemons;
  const old = await untilLed(stage, ids);
  const [ally = old, ...majority] = ids.filter((id) => id !== old);
  await stage.caption(
    `We cut ${old} and ${ally} off. The leader ${old} still accepts x=3, but 2 of 5 nodes cannot commit it. The other three hear no heartbeats, and elect their own leader.`,
    { title: "Tour 5/6: A split brain" },
  );
  await stage.cutOff(old, ally);
  // This client must give up, or it would retry at the next leader.
  const giveUp = new AbortController();
  const lost = outcomeOf(stage.client(old, false).put("x", "3", { signal: giveUp.signal }));
  const hasIt = (): boolean => holds(stage.node(old), "x=3");
  await stage.until(`${old} has x=3`, () => hasIt() || stage.node(old).leaderId !== old);
  giveUp.abort();
  await lost;
  if (!hasIt()) {
    // It stopped taking writes first, on a busy machine or during a Ctrl-Z.
    await stage.cutOff();
    return await splitBrain(stage);
  }
  const leader = await untilLed(stage, majority);
  await stage.caption(
    `There are two leaders, because ${old} has not heard of the new term. But only ${leader} reaches a majority: it commits x=4, while x=3 is stuck.`,
  );
  await write(stage, majority, "4");
  await stage.caption(
    `We heal the network. ${old} sees the higher term and steps down. Its x=3 was never committed, and no client was told otherwise, so it is replaced.`,
    { title: "Tour 6/6: The repair" },
  );
  await stage.cutOff();
  await untilLed(stage, ids);
  stage.check(
    "x=4 is in every log, and x=3 in none",
    stage.nodes.every((node) => holds(node, "x=4") && !holds(node, "x=3")),
  );
}

/** Waits until one of `ids` is the leader, and all of them have applied its whole log. */
async function untilLed(stage: Stage, ids: readonly NodeId[]): Promise<NodeId> {
  const nodes = (): SeenNode[] => ids.map((id) => stage.node(id));
  const leadsAll = ({ role, nodeId, lastLogIndex }: SeenNode): boolean =>
    role === "leader" &&
    nodes().every((one) => one.leaderId === nodeId && one.lastApplied === lastLogIndex);
  await stage.until("a leader is elected", () => leadersIn(nodes()) !== "");
  // The viewer can watch the election while the logs catch up.
  await stage.show();
  await stage.until("the nodes follow one leader", () => nodes().some(leadsAll));
  return leadersIn(nodes());
}

/** Without a session, a write is one entry. */
async function write(stage: Stage, ids: readonly NodeId[], value: string): Promise<void> {
  const leader = await untilLed(stage, ids);
  await Promise.all([
    stage.client(leader, false).put("x", value),
    stage.until(`x=${value} is applied`, () =>
      ids
        .map((id) => stage.node(id))
        .every((node) => holds(node, `x=${value}`) && node.lastApplied === node.lastLogIndex),
    ),
  ]);
}
