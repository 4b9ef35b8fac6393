/** The sequences of `STAGED_FAULTS` that chance rarely completes. They need a healthy cluster. */
import type { SeededRandom } from "@quorate/wire/random";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { hasQuorum } from "@quorate/node/internal/raft/index";
import { addStagingLearner, isPromoted } from "../calm/calm-members.ts";
import { addLearner, isCaughtUp, LogFiller } from "../calm/calm-snapshots.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { SimulationPlan } from "./simulation-plan.ts";

const STEP_LIMIT_US = 10_000_000;
const CATCH_UP_LIMIT_US = 30_000_000;
/** More entries than the next leader needs to add a voter. */
const LOST_ENTRIES = 30;

/**
 * A leader is cut off with writes and a membership change that only it has. The others add a voter
 * at a lower index, and make it their leader. The old leader must follow that stranger.
 */
export async function checkLostChange(
  cluster: SimCluster,
  plan: SimulationPlan,
  random: SeededRandom,
): Promise<void> {
  if (!plan.faults.has("memberChurn") || plan.membershipChangeGapMeanUs === null) return;
  const oldLeader = cluster.leader();
  if (oldLeader === null || !canSpare(cluster, oldLeader)) return;
  const [newcomer, neverAdded] = [cluster.addNode(), cluster.addNode()];
  const reconnect = cutOff(cluster, oldLeader);
  new LogFiller(cluster, plan).write(oldLeader, LOST_ENTRIES, 0);
  addLearner(oldLeader, neverAdded);
  await cluster.runUntil(() => ![null, oldLeader].includes(cluster.leader()), STEP_LIMIT_US);
  if (random.chance(0.5)) oldLeader.crash(true, oldLeader.disk.unsyncedBatches);
  newcomer.start();
  await addStagingLearner(cluster, newcomer.id);
  await cluster.runUntilCaughtUp(() => isPromoted(cluster, newcomer.id), STEP_LIMIT_US);
  cluster.leader()?.transferLeadership(newcomer.id, () => undefined);
  await cluster.runUntil(() => newcomer.isLeader, STEP_LIMIT_US);
  reconnect();
  oldLeader.start();
  await requireCatchUp(cluster, oldLeader, "after its membership change was lost");
}

/** The leader's snapshot rots while a follower that needs it is away. No write may be needed. */
export async function checkRottenSnapshot(
  cluster: SimCluster,
  plan: SimulationPlan,
  random: SeededRandom,
): Promise<void> {
  const leader = cluster.leader();
  const view = leader?.view() ?? null;
  if (!plan.faults.has("snapshotRot") || leader === null || view === null) return;
  if (leader.settings.snapshots.logBytes === Number.MAX_SAFE_INTEGER) return;
  const follower = random
    .shuffle(cluster.nodes)
    .find((node) => node !== leader && isCaughtUp(node, leader) && canSpare(cluster, node));
  if (follower === undefined || !view.configuration.voters.includes(follower.id)) return;
  const reconnect = cutOff(cluster, follower);
  const writer = new LogFiller(cluster, plan);
  await writer.writeUntilCompacted(leader, view.lastLogIndex);
  const isStored = (): boolean =>
    leader.disk.snapshot.lastIncludedIndex === leader.view()?.snapshotIndex;
  await cluster.runUntil(isStored, STEP_LIMIT_US);
  cluster.trace.record("rot", leader.id, leader.disk.snapshot.lastIncludedIndex);
  leader.corruptSnapshot((sizeBytes) => random.below(sizeBytes));
  reconnect();
  await requireCatchUp(cluster, follower, `after the snapshot of ${leader.id} had rotted`);
}

function canSpare(cluster: SimCluster, node: SimNode): boolean {
  const configuration = cluster.leader()?.view()?.configuration;
  const isOtherUp = (id: string): boolean =>
    id !== node.id && cluster.node(id)?.hasAllAckedEntries === true;
  return configuration !== undefined && hasQuorum(configuration, isOtherUp);
}

/** Cuts `node` off until the returned function is called. */
function cutOff(cluster: SimCluster, node: SimNode): () => void {
  const others = cluster.nodes.filter((other) => other !== node);
  cluster.trace.record("cut off", node.id, 0);
  cluster.block([node], others);
  cluster.block(others, [node]);
  return () => {
    cluster.trace.record("back", node.id, 0);
    cluster.unblock([node], others);
    cluster.unblock(others, [node]);
  };
}

async function requireCatchUp(cluster: SimCluster, node: SimNode, when: string): Promise<void> {
  requireInvariant(
    await cluster.runUntilCaughtUp(() => isCaughtUp(node, cluster.leader()), CATCH_UP_LIMIT_US),
    "Liveness",
    () => `${node.id} did not catch up ${when}`,
  );
}
