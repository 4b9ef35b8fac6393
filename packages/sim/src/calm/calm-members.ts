import type { Configuration, NodeId } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { ConfigurationTarget } from "@quorate/node/internal/raft/index";
import { allMembers } from "@quorate/node/internal/raft/index";
import { checkOperatorMistakes } from "./calm-mistakes.ts";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { memberAddresses, withoutMember, withLearner } from "../clients/sim-operator.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/** Time limit for adding, promoting or removing one server, in an otherwise idle cluster. */
const STEP_LIMIT_US = 30_000_000;
const RETRY_INTERVAL_US = 1_000_000;
/**
 * Time limit for the leader to give up promoting a new server that never replies. It is twice what
 * a leader with the slowest simulated clock needs.
 */
const ABANDON_PROMOTION_LIMIT_US = 15_000_000;
/** Time limit for notifying a reachable server of its removal. */
const REMOVAL_NOTICE_LIMIT_US = 3_000_000;

/**
 * The probability that a simulation run also adds a server that never starts, to check that the
 * leader gives up promoting it. Only some runs do so, because that check is slow to simulate.
 */
const UNRESPONSIVE_LEARNER_CHANCE = 0.4;

/**
 * Checks membership changes in a calm cluster, that is, after all faults have ended (Raft
 * dissertation, ch. 4). A new server must be promoted automatically, and must be notified when it
 * is removed. The leader must give up on a server that never responds.
 */
export async function checkMembershipChanges(
  cluster: SimCluster,
  plan: SimulationPlan,
  random: SeededRandom,
): Promise<void> {
  if (plan.membershipChangeGapMeanUs === null) return;
  const newNode = cluster.addNode();
  newNode.start();
  await addStagingLearner(cluster, newNode.id);
  requireInvariant(
    await cluster.runUntilCaughtUp(() => isPromoted(cluster, newNode.id), STEP_LIMIT_US),
    "Liveness",
    () => `${newNode.id} was not promoted to voter in a calm cluster`,
  );
  cluster.coverage.add("newcomersPromoted");
  if (!plan.faults.has("clockDrift")) {
    await checkOperatorMistakes(cluster, newNode);
    await checkRemoval(cluster, newNode);
  }
  if (random.chance(UNRESPONSIVE_LEARNER_CHANCE)) await checkUnresponsiveLearner(cluster);
}

/** Adds a server that never starts, as with a wrong address. */
async function checkUnresponsiveLearner(cluster: SimCluster): Promise<void> {
  const { id } = cluster.addNode();
  await addStagingLearner(cluster, id);
  requireInvariant(
    await cluster.runUntil(
      () => leaderConfiguration(cluster)?.staging.includes(id) === false,
      ABANDON_PROMOTION_LIMIT_US,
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
async function checkRemoval(cluster: SimCluster, node: SimNode): Promise<void> {
  const leader = cluster.leader();
  const before = leader?.view() ?? null;
  if (leader === null || before === null || leader === node) return;
  await changeMembership(cluster, `${node.id} is not removed`, (current, configuration) =>
    allMembers(configuration).includes(node.id) ? withoutMember(current, node.id) : null,
  );
  const knowsOfRemoval = (): boolean => {
    const view = node.view();
    return view !== null && !allMembers(view.configuration).includes(node.id);
  };
  const isNotified = await cluster.runUntil(knowsOfRemoval, REMOVAL_NOTICE_LIMIT_US);
  const after = leader.view();
  if (after?.role !== "leader" || after.currentTerm !== before.currentTerm) return;
  requireInvariant(isNotified, "Liveness", () => `${node.id} was not notified of its removal`);
  cluster.coverage.add("removedServersTold");
}

/**
 * Adds a learner that the leader will promote automatically once it has caught up. The
 * configuration lists such learners in `staging`.
 */
export async function addStagingLearner(cluster: SimCluster, id: NodeId): Promise<void> {
  await changeMembership(cluster, `${id} is not added`, (current, configuration) =>
    allMembers(configuration).includes(id)
      ? null
      : withLearner(current, { id, address: `${id}:7001` }, true),
  );
}

/**
 * Keeps asking the leader for the configuration that `nextTarget` returns, until `nextTarget`
 * returns null.
 * @param timeoutMessage what to report if that takes too long, such as "n4 is not added".
 */
export async function changeMembership(
  cluster: SimCluster,
  timeoutMessage: string,
  nextTarget: (
    current: ConfigurationTarget,
    configuration: Configuration,
  ) => ConfigurationTarget | null,
): Promise<void> {
  let nextAttemptUs = 0;
  const checkDoneOrRequestChange = (): boolean => {
    const leader = cluster.leader();
    const configuration = leader?.view()?.configuration;
    if (leader === null || configuration === undefined) return false;
    const { voters, learners, staging } = configuration;
    const addresses = memberAddresses(configuration);
    const target = nextTarget({ voters, learners, staging, addresses }, configuration);
    if (target === null) return true;
    if (cluster.scheduler.nowUs < nextAttemptUs) return false;
    nextAttemptUs = cluster.scheduler.nowUs + RETRY_INTERVAL_US;
    leader.changeMembers(target, { expectedIndex: null, force: false }, () => undefined);
    return false;
  };
  requireInvariant(
    await cluster.runUntil(checkDoneOrRequestChange, STEP_LIMIT_US),
    "Liveness",
    () => `in a calm cluster ${timeoutMessage}`,
  );
}

/** Whether `id` is a voter in a committed configuration, and joint consensus has ended. */
export function isPromoted(cluster: SimCluster, id: NodeId): boolean {
  const view = cluster.leader()?.view() ?? null;
  if (view === null || view.configurationIndex > view.commitIndex) return false;
  const { voters, votersOutgoing } = view.configuration;
  return voters.includes(id) && votersOutgoing.length === 0;
}

/** The leader's configuration, or null. */
function leaderConfiguration(cluster: SimCluster): Configuration | null {
  return cluster.leader()?.view()?.configuration ?? null;
}
