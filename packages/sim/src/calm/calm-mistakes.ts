import type { NodeId } from "@quorate/wire";
import { majorityOf } from "@quorate/node/internal/raft/index";
import type { ChangeOutcome } from "@quorate/node/internal/driver/driver-outcomes";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { ChangeAttempt } from "../clients/sim-administrator.ts";
import { SimAdministrator } from "../clients/sim-administrator.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { addressesOf, without } from "../clients/sim-operator.ts";

/** Time limit for each step, in an otherwise idle cluster. */
const STEP_LIMIT_US = 30_000_000;

/** An address with no listener and no owner. One that is in use would be refused as a duplicate. */
const NOWHERE = "nowhere.calm:7001";

/**
 * Operator mistakes in a calm cluster with only a bare majority responding. A change that would
 * lose the quorum is refused, and so is another member's address. A wrong address that was forced
 * does not stop the cluster, even after the affected nodes restart, and can be corrected.
 */
export async function exerciseMistakes(cluster: SimCluster, newcomer: SimNode): Promise<void> {
  // During a joint configuration, a majority of the new voters is not a quorum.
  await cluster.runUntil(() => isSettled(cluster), STEP_LIMIT_US);
  const leader = cluster.leader();
  const voters = leader?.view()?.configuration.voters ?? [];
  if (leader === null || leader === newcomer || !voters.includes(newcomer.id)) return;
  const { streams } = cluster;
  const administrator = streams === null ? null : new SimAdministrator(cluster, streams);
  if (administrator !== null) await tryAddresses(administrator, newcomer, leader);
  const silent = await silence(cluster, leader, newcomer);
  // With an even number of voters the removal is safe, because the majority shrinks.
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

/**
 * Pauses as many voters as can be spared, except these two, until the leader finds them inactive.
 */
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
    () => `${leader.id} has not noticed the silence of ${silent.map(({ id }) => id).join(", ")}`,
  );
  return silent;
}

async function requireAnswer(
  administrator: SimAdministrator,
  wish: ChangeAttempt,
  expected: string,
): Promise<void> {
  const answer = await administrator.ask(wish, STEP_LIMIT_US);
  requireInvariant(
    answer === expected,
    answer === null ? "Liveness" : "Configuration Safety",
    () => `${JSON.stringify(wish)} returned ${answer ?? "nothing"}; expected ${expected}`,
  );
}

function moveTo(id: NodeId, address: string): ChangeAttempt["change"] {
  return { kind: "updateAddress", id, address };
}

async function tryAddresses(
  administrator: SimAdministrator,
  { id }: SimNode,
  leader: SimNode,
): Promise<void> {
  // One mistake at a time: when two servers restart, one must know the other's address.
  const own = moveTo(leader.id, simAddress(leader.id));
  await requireAnswer(administrator, { change: own }, "done");
  const ofAnother = moveTo(id, `${leader.id}.other:7001`);
  await requireAnswer(administrator, { change: ofAnother, force: true }, "invalid");
  await requireAnswer(administrator, { change: moveTo(id, NOWHERE) }, "quorumAtRisk");
  await requireAnswer(administrator, { change: moveTo(id, `${id}.other:7001`) }, "done");
}

/** A removal that would leave too few responding voters must be refused. */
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
  const outcomes: ChangeOutcome[] = [];
  leader.changeMembers(target, { expectedIndex: null, force: false }, (outcome) => {
    outcomes.push(outcome);
  });
  await cluster.runUntil(() => outcomes.length > 0, STEP_LIMIT_US);
  requireInvariant(
    outcomes.some(({ kind }) => kind === "refused" || kind === "notApplied"),
    "Configuration Safety",
    () => `${id} was removed, although too few of the other voters respond`,
  );
  cluster.coverage.add("quorumsKept");
}

async function tryWrongAddress(
  administrator: SimAdministrator,
  wrong: SimNode,
  leader: SimNode,
): Promise<void> {
  await requireAnswer(administrator, { change: moveTo(wrong.id, NOWHERE), force: true }, "done");
  // After the restart the leader has only the wrong address, but that member can still dial it.
  for (const node of [leader, wrong]) node.crash(true, node.disk.unsyncedBatches);
  for (const node of [leader, wrong]) node.start();
  await requireAnswer(administrator, { change: moveTo(wrong.id, simAddress(wrong.id)) }, "done");
}
