import type { NodeId } from "@quorate/wire";
import { majorityOf } from "../../raft/index.ts";
import type { ChangeOutcome } from "../../driver/driver-outcomes.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";
import type { ChangeWish } from "../clients/sim-administrator.ts";
import { SimAdministrator } from "../clients/sim-administrator.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { addressesOf, without } from "../clients/sim-operator.ts";

/** Any step of what follows, where nothing else goes on. */
const STEP_LIMIT_US = 30_000_000;

/** Nobody listens there, and nobody else was given it: one that is taken is refused for that. */
const NOWHERE = "nowhere.calm:7001";

/**
 * An operator errs in a calm cluster of which a bare majority answers: what would cost the quorum is
 * refused, nobody gets the address of another, and a wrong address that was forced neither stops
 * the cluster, after a restart of those that it concerns, nor keeps itself from being corrected.
 */
export async function exerciseMistakes(cluster: SimCluster, newcomer: SimNode): Promise<void> {
  // A majority of the new voters alone is none while their joint configuration lasts.
  await cluster.runUntil(() => isSettled(cluster), STEP_LIMIT_US);
  const leader = cluster.leader();
  const voters = leader?.view()?.configuration.voters ?? [];
  if (leader === null || leader === newcomer || !voters.includes(newcomer.id)) return;
  const { streams } = cluster;
  const administrator = streams === null ? null : new SimAdministrator(cluster, streams);
  if (administrator !== null) await tryAddresses(administrator, newcomer, leader);
  const silent = await silence(cluster, leader, newcomer);
  // Of an even number one may go: a smaller majority is left.
  if (voters.length % 2 === 1) await tryRemoval(cluster, administrator, leader, newcomer.id);
  if (administrator !== null) {
    await tryWrongAddress(administrator, newcomer, leader);
    cluster.coverage.add("wrongAddressesCorrected");
  }
  for (const node of silent) node.resume();
}

function isSettled(cluster: SimCluster): boolean {
  const view = cluster.leader()?.view() ?? null;
  if (view === null || view.configuration.votersOutgoing.length > 0) return false;
  return view.configurationIndex <= view.commitIndex;
}

/** Pauses as many voters as can be spared, but not these two, until the leader misses them. */
async function silence(
  cluster: SimCluster,
  leader: SimNode,
  newcomer: SimNode,
): Promise<readonly SimNode[]> {
  const voters = leader.view()?.configuration.voters ?? [];
  const spare = cluster.nodes.filter(
    (node) => voters.includes(node.id) && node !== leader && node !== newcomer,
  );
  const silent = spare.slice(0, voters.length - majorityOf(voters.length));
  for (const node of silent) node.pause();
  const isMissed = (id: NodeId): boolean =>
    leader.view()?.peers.find((peer) => peer.id === id)?.recentlyActive === false;
  requireInvariant(
    await cluster.runUntil(() => silent.every(({ id }) => isMissed(id)), STEP_LIMIT_US),
    "Liveness",
    () => `${leader.id} does not miss ${silent.map(({ id }) => id).join(", ")}`,
  );
  return silent;
}

async function requireAnswer(
  administrator: SimAdministrator,
  wish: ChangeWish,
  expected: string,
): Promise<void> {
  const answer = await administrator.ask(wish, STEP_LIMIT_US);
  requireInvariant(
    answer === expected,
    answer === null ? "Liveness" : "Configuration Safety",
    () => `${JSON.stringify(wish)} is answered with ${answer ?? "nothing"}, not with ${expected}`,
  );
}

function moveTo(id: NodeId, address: string): ChangeWish["change"] {
  return { kind: "updateAddress", id, address };
}

async function tryAddresses(
  administrator: SimAdministrator,
  { id }: SimNode,
  leader: SimNode,
): Promise<void> {
  // One mistake at a time: of two servers that start anew, one has to know the other.
  const own = moveTo(leader.id, simAddress(leader.id));
  await requireAnswer(administrator, { change: own }, "done");
  const ofAnother = moveTo(id, `${leader.id}.other:7001`);
  await requireAnswer(administrator, { change: ofAnother, force: true }, "invalid");
  await requireAnswer(administrator, { change: moveTo(id, NOWHERE) }, "quorumAtRisk");
  await requireAnswer(administrator, { change: moveTo(id, `${id}.other:7001`) }, "done");
}

/** Those who are left would be too few. */
async function tryRemoval(
  cluster: SimCluster,
  administrator: SimAdministrator | null,
  leader: SimNode,
  id: NodeId,
): Promise<void> {
  const wish = { change: { kind: "remove", id }, dryRun: true } as const;
  if (administrator !== null) await requireAnswer(administrator, wish, "quorumAtRisk");
  const configuration = leader.view()?.configuration;
  if (configuration === undefined) return;
  const { voters, learners, staging } = configuration;
  const target = without({ voters, learners, staging, addresses: addressesOf(configuration) }, id);
  const told: ChangeOutcome[] = [];
  leader.changeMembers(target, { expectedIndex: null, force: false }, (outcome) => {
    told.push(outcome);
  });
  await cluster.runUntil(() => told.length > 0, STEP_LIMIT_US);
  requireInvariant(
    told.some(({ kind }) => kind === "refused" || kind === "notApplied"),
    "Configuration Safety",
    () => `${id} is removed, though too few of the others answer`,
  );
  cluster.coverage.add("quorumsKept");
}

async function tryWrongAddress(
  administrator: SimAdministrator,
  wrong: SimNode,
  leader: SimNode,
): Promise<void> {
  await requireAnswer(administrator, { change: moveTo(wrong.id, NOWHERE), force: true }, "done");
  // Whoever starts anew has only the wrong address, and the one who has it knows the others.
  for (const node of [leader, wrong]) node.crash(node.disk.unsyncedBatches, true);
  for (const node of [leader, wrong]) node.start();
  await requireAnswer(administrator, { change: moveTo(wrong.id, simAddress(wrong.id)) }, "done");
}
