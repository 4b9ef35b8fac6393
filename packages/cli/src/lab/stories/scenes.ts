/* Steps shared by several stories. */
import type { LogIndex, MembersChange, NodeId } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import type { Cast } from "../daemons.ts";
import type { NodePicture } from "../log-picture.ts";
import type { Stage } from "../stage.ts";

/** Short timeout for a request that the story expects to fail. */
export const SHORT_TIMEOUT = { timeoutMs: 700 } as const;

/** Long timeout for a request that stays in flight while the user reads. */
export const LONG_TIMEOUT = { timeoutMs: 86_400_000 } as const;

export const UP_TO_DATE =
  "One log is more up to date than another if its last entry has a higher term, or the same term and a higher index.";

/**
 * Starts an idle cluster in which `leader` leads and x is 1. Resolves with the client that wrote x.
 */
export async function startIdleCluster(
  stage: Stage,
  cast: Cast,
  leader: NodeId = "n1",
): Promise<QuorateClient> {
  await stage.begin(cast);
  const first = leader === cast.longTimeoutNode && !stage.isPlain ? "n2" : leader;
  await stage.elect(first);
  await stage.until("the cluster is initialized", () =>
    stage.node(first).entries.some(({ kind }) => kind === "upgrade"),
  );
  if (first !== leader) await handOver(stage, first, leader);
  const client = stage.client(leader);
  await client.put("x", "1");
  // The leader appends a maintenance entry after writes. Gates match on indexes, so wait for it.
  await stage.poll("the log stops growing", async () => {
    await stage.untilCaughtUp(leader);
    return stage.node(leader).entries.at(-1)?.kind === "maintain";
  });
  stage.say(
    `The cluster has ${cast.voters} voters, so a majority is ${Math.floor(cast.voters / 2) + 1}. ${leader} is the leader in term ${stage.node(leader).currentTerm} (each election starts a new term), and a client has written x=1.`,
  );
  await stage.caption(
    `${leader} leads ${cast.voters} voters, so a majority is ${Math.floor(cast.voters / 2) + 1}. A client has written x=1. Each row of boxes is a node's log, and each entry shows its term. Entries with only a number are the cluster's own bookkeeping.`,
  );
  return client;
}

export async function handOver(stage: Stage, from: NodeId, to: NodeId): Promise<void> {
  const client = stage.client(from);
  await stage.poll(`${to} takes over`, async () => {
    await stage.refresh();
    return stage.node(to).role === "leader" || (await client.moveLeader(to)).leaderId === to;
  });
  await stage.gate(from, { message: "PreVote" });
  await stage.untilCaughtUp(to);
}

/** The outcome that the client sees: `done`, `notApplied` or `unknown`. */
export function outcomeOf(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => "done",
    (error: unknown) => (error instanceof RequestError ? error.outcome : String(error)),
  );
}

/** Makes n1 append a write that it cannot commit. The client then gives up without retrying. */
export async function writeWithoutCommit(stage: Stage, value: string): Promise<void> {
  const giveUp = new AbortController();
  const outcome = outcomeOf(stage.client("n1", false).put("x", value, { signal: giveUp.signal }));
  await stage.until("n1 has stored the write", () => {
    const n1 = stage.node("n1");
    return holds(n1, `x=${value}`) && n1.durableIndex === n1.lastLogIndex;
  });
  giveUp.abort();
  stage.check(
    `the write x=${value} was never acknowledged: its client does not know the outcome`,
    (await outcome) === "unknown",
  );
}

export function holds({ entries }: Pick<NodePicture, "entries">, assignment: string): boolean {
  return entries.some(({ text }) => text === `put ${assignment}`);
}

export function termAt(
  node: Pick<NodePicture, "entries"> | undefined,
  index: LogIndex,
): number | undefined {
  return node?.entries.find((entry) => entry.index === index)?.term;
}

export function leadersIn(nodes: readonly Pick<NodePicture, "role" | "nodeId">[]): string {
  return nodes
    .filter(({ role }) => role === "leader")
    .map(({ nodeId }) => nodeId)
    .join(" ");
}

export function votersAt(stage: Stage, id: NodeId): string {
  return stage
    .node(id)
    .members.filter(({ voter }) => voter)
    .map((member) => member.id)
    .join(" ");
}

/** The index of n1's next entry. */
export async function nextIndex(stage: Stage): Promise<LogIndex> {
  await stage.refresh();
  return stage.node("n1").lastLogIndex + 1;
}

export function untilStored(
  stage: Stage,
  index: LogIndex,
  ...ids: readonly NodeId[]
): Promise<void> {
  return stage.until(`${ids.join(" ")} have entry ${index}`, () =>
    ids.every((id) => stage.node(id).durableIndex >= index),
  );
}

export function untilCrashed(stage: Stage, id: NodeId): Promise<void> {
  return stage.until(`${id} crashes`, () => !stage.daemons.up.includes(id));
}

export async function readX(
  stage: Stage,
  id: NodeId,
  consistency: "stale" | "linearizable" = "linearizable",
): Promise<string | undefined> {
  const { found } = await stage
    .client(id)
    .get("x", { consistency, endpoint: stage.daemons.addressOf(id) });
  return found?.text();
}

/** Lets `id` campaign, and shows `voters` rejecting it because its log is out of date. */
export async function loseElection(
  stage: Stage,
  id: NodeId,
  voters: readonly NodeId[],
): Promise<void> {
  await stage.caption(
    `${id} times out first, but its log lacks x=2. A node refuses its vote to a candidate whose log is less up to date than its own, so ${id} cannot get a majority.`,
  );
  await stage.campaign(id);
  stage.say(
    `${id} times out and asks the others whether they would vote for it (a pre-vote). Each compares its own last entry with that of ${id}, shown as index@term.`,
  );
  stage.explain(UP_TO_DATE);
  for (const voter of voters) await stage.quote(voter, "voteRefused", "its log ends");
  await stage.gate(id, { message: "PreVote" });
  await stage.refresh();
  stage.check(
    `${id} is not elected: too many voters have a more up-to-date log`,
    leadersIn(stage.nodes) === "",
  );
}

export async function winElection(stage: Stage, id: NodeId): Promise<void> {
  await stage.elect(id);
  await stage.quote(id, "electionWon");
  stage.say(
    `${id} wins: its log is at least as up to date as that of every node that voted for it.`,
  );
  stage.explain(UP_TO_DATE);
}

export function adding(stage: Stage, id: NodeId, asLearner: boolean): MembersChange {
  return { kind: "add", id, address: stage.daemons.addressOf(id), asLearner };
}

/**
 * Waits until `leader` has exactly these voters and the running members have applied that change.
 */
export async function untilVoters(stage: Stage, leader: NodeId, voters: string): Promise<void> {
  await stage.until(`the voters are ${voters}`, () => votersAt(stage, leader) === voters);
  await stage.untilCaughtUp(leader);
}

export function checkSameState(stage: Stage): void {
  stage.check(
    "all running nodes have the same keys and values",
    new Set(stage.nodes.map(({ stateHash }) => stateHash)).size === 1,
  );
}
