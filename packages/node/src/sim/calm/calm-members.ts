import type { Configuration, NodeId } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { ConfigurationTarget } from "../../raft/index.ts";
import { allMembers } from "../../raft/index.ts";
import { exerciseMistakes } from "./calm-mistakes.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { addressesOf, without, withLearner } from "../clients/sim-operator.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/** Any step of what follows, where nothing else goes on. */
const STEP_LIMIT_US = 30_000_000;
const PATIENCE_US = 1_000_000;
/** Twice as long as the slowest clock takes until it gives a silent server up. */
const GIVE_UP_LIMIT_US = 15_000_000;
/** A removed server that can be told is told by then. */
const TELL_LIMIT_US = 3_000_000;

/** How likely a run ends with a newcomer that never comes: waiting for it takes long. */
const SILENT_CHANCE = 0.4;

/**
 * Members that come and go in a calm cluster (Diss. ch. 4): a new server becomes a voter by itself,
 * and learns of it when it is removed; one that is never heard is given up.
 */
export async function exerciseMembers(
  cluster: SimCluster,
  plan: SimulationPlan,
  random: SeededRandom,
): Promise<void> {
  if (plan.changeGapMeanUs === null) return;
  const newcomer = cluster.addNode();
  newcomer.start();
  await stage(cluster, newcomer.id);
  requireInvariant(
    await cluster.runUntilCaughtUp(() => isSettledWith(cluster, newcomer.id), STEP_LIMIT_US),
    "Liveness",
    () => `${newcomer.id}, which catches up in a calm cluster, is not made a voter`,
  );
  cluster.coverage.add("newcomersPromoted");
  if (!plan.faults.has("clockDrift")) {
    await exerciseMistakes(cluster, newcomer);
    await retire(cluster, newcomer);
  }
  if (random.chance(SILENT_CHANCE)) await awaitSilent(cluster);
}

/** A server that is named and never started: a wrong address, perhaps. */
async function awaitSilent(cluster: SimCluster): Promise<void> {
  const { id } = cluster.addNode();
  await stage(cluster, id);
  requireInvariant(
    await cluster.runUntil(
      () => membersOf(cluster)?.staging.includes(id) === false,
      GIVE_UP_LIMIT_US,
    ),
    "Liveness",
    () => `${id}, which never started, is waited for`,
  );
  cluster.coverage.add("silentNewcomersGivenUp");
}

/**
 * A running server soon learns that it was removed. Nobody would tell it later, and it would ask for
 * votes for ever. A new leader does not know who is to be told.
 */
async function retire(cluster: SimCluster, node: SimNode): Promise<void> {
  const leader = cluster.leader();
  const before = leader?.view() ?? null;
  if (leader === null || before === null || leader === node) return;
  await changeCalmly(cluster, `${node.id} is not removed`, (current, configuration) =>
    allMembers(configuration).includes(node.id) ? without(current, node.id) : null,
  );
  const knows = (): boolean => {
    const view = node.view();
    return view !== null && !allMembers(view.configuration).includes(node.id);
  };
  const isTold = await cluster.runUntil(knows, TELL_LIMIT_US);
  const after = leader.view();
  if (after?.role !== "leader" || after.currentTerm !== before.currentTerm) return;
  requireInvariant(isTold, "Liveness", () => `${node.id}, which was removed, is not told`);
  cluster.coverage.add("removedServersTold");
}

/** A learner that is to become a voter. */
async function stage(cluster: SimCluster, id: NodeId): Promise<void> {
  await changeCalmly(cluster, `${id} is not added`, (current, configuration) =>
    allMembers(configuration).includes(id)
      ? null
      : withLearner(current, { id, address: `${id}:7001` }, true),
  );
}

/**
 * Asks for what `targetOf` makes of the members until that is null. `failure` says, after "in a calm
 * cluster", what it is like if that does not come about.
 */
export async function changeCalmly(
  cluster: SimCluster,
  failure: string,
  targetOf: (
    current: ConfigurationTarget,
    configuration: Configuration,
  ) => ConfigurationTarget | null,
): Promise<void> {
  let nextUs = 0;
  const isDone = (): boolean => {
    const leader = cluster.leader();
    const configuration = leader?.view()?.configuration;
    if (leader === null || configuration === undefined) return false;
    const { voters, learners, staging } = configuration;
    const addresses = addressesOf(configuration);
    const target = targetOf({ voters, learners, staging, addresses }, configuration);
    if (target === null) return true;
    if (cluster.scheduler.nowUs < nextUs) return false;
    nextUs = cluster.scheduler.nowUs + PATIENCE_US;
    leader.changeMembers(target, { expectedIndex: null, force: false }, () => undefined);
    return false;
  };
  requireInvariant(
    await cluster.runUntil(isDone, STEP_LIMIT_US),
    "Liveness",
    () => `in a calm cluster ${failure}`,
  );
}

/** Whether `id` votes, and the change that made it a voter is over: its old half counts until then. */
function isSettledWith(cluster: SimCluster, id: NodeId): boolean {
  const view = cluster.leader()?.view() ?? null;
  if (view === null || view.configurationIndex > view.commitIndex) return false;
  const { voters, votersOutgoing } = view.configuration;
  return voters.includes(id) && votersOutgoing.length === 0;
}

/** Of the one who leads, or null. */
function membersOf(cluster: SimCluster): Configuration | null {
  return cluster.leader()?.view()?.configuration ?? null;
}
