import type { Configuration, NodeId } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { ConfigurationTarget } from "@quorate/node/internal/raft/index";
import { allMembers } from "@quorate/node/internal/raft/index";
import { exerciseMistakes } from "./calm-mistakes.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { addressesOf, without, withLearner } from "../clients/sim-operator.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/** Time limit for each step, in an otherwise idle cluster. */
const STEP_LIMIT_US = 30_000_000;
const RETRY_US = 1_000_000;
/** Twice the time that a leader with the slowest clock needs to give up on a silent server. */
const GIVE_UP_LIMIT_US = 15_000_000;
/** Time limit for notifying a reachable server of its removal. */
const NOTIFY_LIMIT_US = 3_000_000;

/** Probability that a run ends with a new server that never starts, which is slow to simulate. */
const SILENT_CHANCE = 0.4;

/**
 * Membership changes in a calm cluster (Diss. ch. 4). A new server is promoted automatically, and
 * is notified when it is removed. The leader gives up on a server that never responds.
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
    () => `${newcomer.id} was not promoted to voter in a calm cluster`,
  );
  cluster.coverage.add("newcomersPromoted");
  if (!plan.faults.has("clockDrift")) {
    await exerciseMistakes(cluster, newcomer);
    await retire(cluster, newcomer);
  }
  if (random.chance(SILENT_CHANCE)) await awaitSilent(cluster);
}

/** Adds a server that never starts, as with a wrong address. */
async function awaitSilent(cluster: SimCluster): Promise<void> {
  const { id } = cluster.addNode();
  await stage(cluster, id);
  requireInvariant(
    await cluster.runUntil(
      () => membersOf(cluster)?.staging.includes(id) === false,
      GIVE_UP_LIMIT_US,
    ),
    "Liveness",
    () => `the leader is still waiting for ${id}, which never started`,
  );
  cluster.coverage.add("silentNewcomersGivenUp");
}

/**
 * A running server must soon learn that it was removed, or it would request votes forever. The
 * check is skipped after a leader change, because a new leader does not know whom to notify.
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
  const isNotified = await cluster.runUntil(knows, NOTIFY_LIMIT_US);
  const after = leader.view();
  if (after?.role !== "leader" || after.currentTerm !== before.currentTerm) return;
  requireInvariant(isNotified, "Liveness", () => `${node.id} was not notified of its removal`);
  cluster.coverage.add("removedServersTold");
}

/** Adds a learner that is to be promoted automatically. */
async function stage(cluster: SimCluster, id: NodeId): Promise<void> {
  await changeCalmly(cluster, `${id} is not added`, (current, configuration) =>
    allMembers(configuration).includes(id)
      ? null
      : withLearner(current, { id, address: `${id}:7001` }, true),
  );
}

/**
 * Requests the change that `targetOf` returns, until it returns null. `failure` completes the
 * violation message "in a calm cluster …".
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
    nextUs = cluster.scheduler.nowUs + RETRY_US;
    leader.changeMembers(target, { expectedIndex: null, force: false }, () => undefined);
    return false;
  };
  requireInvariant(
    await cluster.runUntil(isDone, STEP_LIMIT_US),
    "Liveness",
    () => `in a calm cluster ${failure}`,
  );
}

/** Whether `id` is a voter and its promotion is complete. Until then the old voters still count. */
function isSettledWith(cluster: SimCluster, id: NodeId): boolean {
  const view = cluster.leader()?.view() ?? null;
  if (view === null || view.configurationIndex > view.commitIndex) return false;
  const { voters, votersOutgoing } = view.configuration;
  return voters.includes(id) && votersOutgoing.length === 0;
}

/** The leader's configuration, or null. */
function membersOf(cluster: SimCluster): Configuration | null {
  return cluster.leader()?.view()?.configuration ?? null;
}
