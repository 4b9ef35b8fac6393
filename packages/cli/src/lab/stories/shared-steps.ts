/*
 * Steps shared by several stories (scripted Raft lessons). `lab.gate(id, { message })` intercepts
 * the messages of that type that node `id` sends. Stories intercept `PreVote` to keep a node from
 * starting an election.
 */
import type { LogIndex, MembersChange, NodeId } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import type { ClusterSetup } from "../daemons.ts";
import type { NodeLogView } from "../log-picture.ts";
import type { StoryRunner } from "../story-runner.ts";

/** Short timeout for a request that the story expects to fail. */
export const SHORT_TIMEOUT = { timeoutMs: 700 } as const;

/** Long timeout for a request that stays in flight while the user reads. */
export const LONG_TIMEOUT = { timeoutMs: 86_400_000 } as const;

/** For a story in which n1 loses its majority, and does not stay leader as it does in the others. */
export const WHY_LEADER_GIVES_UP =
  "In the paper, n1 would go on leading. This story uses a rule of production clusters: a leader that hears from no majority steps down, so that clients can look elsewhere.";

export const UP_TO_DATE_DEFINITION =
  "One log is more up to date than another if its last entry has a higher term, or the same term and a higher index.";

/**
 * Starts an idle cluster in which `leader` leads and x is 1. Resolves with the client that wrote x.
 */
export async function startIdleCluster(
  lab: StoryRunner,
  setup: ClusterSetup,
  leader: NodeId = "n1",
): Promise<QuorateClient> {
  await lab.begin(setup);
  const initialLeader = leader === setup.longTimeoutNode && !lab.isBasicRaft ? "n2" : leader;
  await lab.elect(initialLeader);
  await lab.until("the cluster is initialized", () =>
    lab.node(initialLeader).entries.some(({ kind }) => kind === "upgrade"),
  );
  if (initialLeader !== leader) await transferLeadership(lab, initialLeader, leader);
  const client = lab.client(leader);
  await client.put("x", "1");
  // After client writes, the leader appends a bookkeeping entry of its own (kind `maintain`). Wait
  // for that entry, so that the index of the next write is predictable. Stories need that index to
  // intercept the right messages.
  await lab.poll("the log stops growing", async () => {
    await lab.untilCaughtUp(leader);
    return lab.node(leader).entries.at(-1)?.kind === "maintain";
  });
  lab.say(
    `The cluster has ${setup.voters} voters, so a majority is ${Math.floor(setup.voters / 2) + 1}. ${leader} is the leader in term ${lab.node(leader).currentTerm} (each election starts a new term), and a client has written x=1.`,
  );
  await lab.caption(
    `${leader} leads ${setup.voters} voters, so a majority is ${Math.floor(setup.voters / 2) + 1}. A client has written x=1. Each row of boxes is a node's log, and each entry shows its term. The cluster's own bookkeeping is folded away.`,
  );
  return client;
}

export async function transferLeadership(
  lab: StoryRunner,
  from: NodeId,
  to: NodeId,
): Promise<void> {
  const client = lab.client(from);
  await lab.poll(`${to} takes over`, async () => {
    await lab.refresh();
    return lab.node(to).role === "leader" || (await client.moveLeader(to)).leaderId === to;
  });
  await lab.gate(from, { message: "PreVote" });
  await lab.untilCaughtUp(to);
}

/** The outcome that the client sees: `done`, `notApplied` or `unknown`. */
export function outcomeOf(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => "done",
    (error: unknown) => (error instanceof RequestError ? error.outcome : String(error)),
  );
}

/** Makes n1 append a write that it cannot commit. The client then gives up without retrying. */
export async function writeWithoutCommit(lab: StoryRunner, value: string): Promise<void> {
  const abortController = new AbortController();
  const outcome = outcomeOf(
    lab.client("n1", false).put("x", value, { signal: abortController.signal }),
  );
  await lab.until("n1 has stored the write", () => {
    const n1 = lab.node("n1");
    return logHasPut(n1, `x=${value}`) && n1.durableIndex === n1.lastLogIndex;
  });
  abortController.abort();
  lab.check(
    `the write x=${value} was never acknowledged: its client does not know the outcome`,
    (await outcome) === "unknown",
  );
}

export function logHasPut({ entries }: Pick<NodeLogView, "entries">, assignment: string): boolean {
  return entries.some(({ text }) => text === `put ${assignment}`);
}

export function termAt(
  node: Pick<NodeLogView, "entries"> | undefined,
  index: LogIndex,
): number | undefined {
  return node?.entries.find((entry) => entry.index === index)?.term;
}

export function formatLeaderIds(nodes: readonly Pick<NodeLogView, "role" | "nodeId">[]): string {
  return nodes
    .filter(({ role }) => role === "leader")
    .map(({ nodeId }) => nodeId)
    .join(" ");
}

/** The voters in the configuration that node `id` has, separated by spaces. */
export function votersSeenBy(lab: StoryRunner, id: NodeId): string {
  return lab
    .node(id)
    .members.filter(({ voter }) => voter)
    .map((member) => member.id)
    .join(" ");
}

/** The index of n1's next entry. */
export async function nextLogIndex(lab: StoryRunner): Promise<LogIndex> {
  await lab.refresh();
  return lab.node("n1").lastLogIndex + 1;
}

export function untilStored(
  lab: StoryRunner,
  index: LogIndex,
  ...ids: readonly NodeId[]
): Promise<void> {
  return lab.until(`${ids.join(" ")} have entry ${index}`, () =>
    ids.every((id) => lab.node(id).durableIndex >= index),
  );
}

export function untilCrashed(lab: StoryRunner, id: NodeId): Promise<void> {
  return lab.until(`${id} crashes`, () => !lab.daemons.runningIds.includes(id));
}

export async function readX(
  lab: StoryRunner,
  id: NodeId,
  consistency: "stale" | "linearizable" = "linearizable",
): Promise<string | undefined> {
  const { found } = await lab
    .client(id)
    .get("x", { consistency, endpoint: lab.daemons.addressOf(id) });
  return found?.text();
}

/** Lets `id` campaign, and shows `voters` rejecting it because its log is out of date. */
export async function loseElection(
  lab: StoryRunner,
  id: NodeId,
  voters: readonly NodeId[],
): Promise<void> {
  await lab.caption(
    `${id} times out first, but its log lacks x=2. A node refuses its vote to a candidate whose log is less up to date than its own, so ${id} cannot get a majority.`,
  );
  await lab.campaign(id);
  lab.say(
    `${id} times out and asks the others whether they would vote for it (a pre-vote). Each compares its own last entry with that of ${id}, shown as index@term.`,
  );
  lab.addLegend(UP_TO_DATE_DEFINITION);
  for (const voter of voters) await lab.quoteNodeEvent(voter, "voteRefused", "its log ends");
  await lab.gate(id, { message: "PreVote" });
  await lab.refresh();
  lab.check(
    `${id} is not elected: too many voters have a more up-to-date log`,
    formatLeaderIds(lab.nodes) === "",
  );
}

export async function winElection(lab: StoryRunner, id: NodeId): Promise<void> {
  await lab.elect(id);
  await lab.quoteNodeEvent(id, "electionWon");
  lab.say(`${id} wins: its log is at least as up to date as that of every node that voted for it.`);
  lab.addLegend(UP_TO_DATE_DEFINITION);
}

export function createAddMemberChange(
  lab: StoryRunner,
  id: NodeId,
  asLearner: boolean,
): MembersChange {
  return { kind: "add", id, address: lab.daemons.addressOf(id), asLearner };
}

/**
 * Waits until `leader` has exactly these voters and the running members have applied that change.
 */
export async function untilVoters(lab: StoryRunner, leader: NodeId, voters: string): Promise<void> {
  await lab.until(`the voters are ${voters}`, () => votersSeenBy(lab, leader) === voters);
  await lab.untilCaughtUp(leader);
}

export function checkSameState(lab: StoryRunner): void {
  lab.check(
    "all running nodes have the same keys and values",
    new Set(lab.nodes.map(({ stateHash }) => stateHash)).size === 1,
  );
}
