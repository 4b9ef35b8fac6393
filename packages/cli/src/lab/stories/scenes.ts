/* What several stories have in common. */
import type { LogIndex, MembersChange, NodeId } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/wire/client";

import type { Cast } from "../daemons.ts";
import type { NodePicture } from "../log-picture.ts";
import type { Stage } from "../stage.ts";

/** How long a client waits for what the story knows will not come. */
export const IN_VAIN = { timeoutMs: 700 } as const;

/** For a request that stays open while somebody reads. */
export const UNHURRIED = { timeoutMs: 86_400_000 } as const;

export const NEWER =
  "Of two logs, the newer one ends in a later term, or in the same term at a higher index.";

/** `leader` leads, x is 1, and the log stands still. Resolves with the client that wrote it. */
export async function openCalmly(
  stage: Stage,
  cast: Cast,
  leader: NodeId = "n1",
): Promise<QuorateClient> {
  await stage.begin(cast);
  const first = leader === cast.patient ? "n2" : leader;
  await stage.elect(first);
  await stage.until("the cluster is founded", () =>
    stage.node(first).entries.some(({ kind }) => kind === "upgrade"),
  );
  if (first !== leader) await handOver(stage, first, leader);
  const client = stage.client(leader);
  await client.put("x", "1");
  // A leader follows writes with one entry of its own. Gates aim at indexes, so that must be over.
  await stage.poll("the log stands still", async () => {
    await stage.level(leader);
    return stage.node(leader).entries.at(-1)?.kind === "maintain";
  });
  stage.say(
    `${cast.voters} nodes vote; any ${Math.floor(cast.voters / 2) + 1} are a majority. ${leader} is the leader of term ${stage.node(leader).currentTerm} (terms number the elections), and a client has written x=1.`,
  );
  return client;
}

export async function handOver(stage: Stage, from: NodeId, to: NodeId): Promise<void> {
  const client = stage.client(from);
  await stage.poll(`${to} takes over`, async () => {
    await stage.look();
    return stage.node(to).role === "leader" || (await client.moveLeader(to)).leaderId === to;
  });
  await stage.gate(from, { message: "PreVote" });
  await stage.level(to);
}

/** What a client is told: `done`, `notApplied` or `unknown`. */
export function outcomeOf(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => "done",
    (error: unknown) => (error instanceof RequestError ? error.outcome : String(error)),
  );
}

/** Has n1 append a write that it cannot commit. Its client gives up then, and does not try elsewhere. */
export async function writeInVain(stage: Stage, value: string): Promise<void> {
  const patience = new AbortController();
  const told = outcomeOf(stage.client("n1", false).put("x", value, { signal: patience.signal }));
  await stage.until("n1 has stored the write", () => {
    const n1 = stage.node("n1");
    return holds(n1, `x=${value}`) && n1.durableIndex === n1.lastLogIndex;
  });
  patience.abort();
  stage.check(
    `the client of x=${value} was never told "done": its outcome is unknown`,
    (await told) === "unknown",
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

/** Where n1's next entry will stand. */
export async function nextIndex(stage: Stage): Promise<LogIndex> {
  await stage.look();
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

/** `id` has campaigned, and is refused by `voters` for its old log. */
export async function loseElection(
  stage: Stage,
  id: NodeId,
  voters: readonly NodeId[],
): Promise<void> {
  await stage.letCampaign(id);
  stage.say(
    `${id} times out and asks the others whether they would vote for it (a pre-vote). Each compares the last entries, written index@term.`,
  );
  stage.explain(NEWER);
  for (const voter of voters) await stage.quote(voter, "voteRefused", "its log ends");
  await stage.gate(id, { message: "PreVote" });
  await stage.look();
  stage.check(`${id} is not elected: too many have a newer log`, leadersIn(stage.nodes) === "");
}

export async function winElection(stage: Stage, id: NodeId): Promise<void> {
  await stage.elect(id);
  await stage.quote(id, "electionWon");
  stage.say(`${id} has won: its log is at least as new as those of its voters.`);
  stage.explain(NEWER);
}

export function adding(stage: Stage, id: NodeId, asLearner: boolean): MembersChange {
  return { kind: "add", id, address: stage.daemons.addressOf(id), asLearner };
}

/** The voters at `leader` are these, and all have committed that. */
export async function untilVoters(stage: Stage, leader: NodeId, voters: string): Promise<void> {
  await stage.until(`the voters are ${voters}`, () => votersAt(stage, leader) === voters);
  await stage.level(leader);
}

export function checkSameState(stage: Stage): void {
  stage.check(
    "all nodes that run have the same keys and values",
    new Set(stage.nodes.map(({ stateHash }) => stateHash)).size === 1,
  );
}
