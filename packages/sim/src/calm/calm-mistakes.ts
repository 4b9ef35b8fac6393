import type { NodeId } from "@quorate/wire";
import { majorityOf } from "@quorate/node/internal/raft/index";
import type { ChangeOutcome } from "@quorate/node/internal/driver/driver-outcomes";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { ChangeAttempt } from "../clients/sim-administrator.ts";
import { SimAdministrator } from "../clients/sim-administrator.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { memberAddresses, withoutMember } from "../clients/sim-operator.ts";

/** The time limit for each request or wait in this file. The cluster is otherwise idle. */
const STEP_LIMIT_US = 30_000_000;

/**
 * An address at which nothing listens. It belongs to no member, because a member's address would be
 * refused as a duplicate.
 */
const UNREACHABLE_ADDRESS = "nowhere.calm:7001";

/**
 * Checks how a cluster handles an operator's mistakes in membership changes. No random faults are
 * injected, but some checks pause voters until only a bare majority responds. The changes target
 * `newNode`, a voter that has just joined.
 * - A change that would lose the quorum must be refused.
 * - Giving a member another member's address must be refused.
 * - If the operator forces a wrong address, the cluster must keep working, even after the affected
 * nodes restart. The operator must also be able to correct the address.
 */
export async function checkOperatorMistakes(cluster: SimCluster, newNode: SimNode): Promise<void> {
  // Let the previous membership change finish before pausing any voter. A joint configuration also
  // needs a majority of the old voters, so the pauses could cost it the quorum.
  await cluster.runUntil(() => isChangeComplete(cluster), STEP_LIMIT_US);
  const leader = cluster.leader();
  const voters = leader?.view()?.configuration.voters ?? [];
  if (leader === null || leader === newNode || !voters.includes(newNode.id)) return;
  const { streams } = cluster;
  const administrator = streams === null ? null : new SimAdministrator(cluster, streams);
  if (administrator !== null) await checkAddressChanges(administrator, newNode, leader);
  const paused = await pauseMinority(cluster, leader, newNode);
  // Removing `newNode` now loses the quorum only if the number of voters is odd. With an even
  // number, the removal also lowers the quorum: 4 voters need 3, but 3 voters need only 2.
  if (voters.length % 2 === 1) {
    await checkRemovalIsRefused(cluster, administrator, leader, newNode.id);
  }
  if (administrator !== null) {
    await checkForcedWrongAddress(administrator, newNode, leader);
    cluster.coverage.add("wrongAddressesCorrected");
  }
  for (const node of paused) node.resume();
}

function isChangeComplete(cluster: SimCluster): boolean {
  const view = cluster.leader()?.view() ?? null;
  if (view === null || view.configuration.votersOutgoing.length > 0) return false;
  return view.configurationIndex <= view.commitIndex;
}

/**
 * Pauses voters until only a bare majority still runs, then waits until the leader marks the paused
 * voters as inactive. Never pauses `leader` or `newNode`.
 */
async function pauseMinority(
  cluster: SimCluster,
  leader: SimNode,
  newNode: SimNode,
): Promise<readonly SimNode[]> {
  const voters = leader.view()?.configuration.voters ?? [];
  const pausableVoters = cluster.nodes.filter(
    (node) => voters.includes(node.id) && node !== leader && node !== newNode,
  );
  const paused = pausableVoters.slice(0, voters.length - majorityOf(voters.length));
  for (const node of paused) node.pause();
  const isInactive = (id: NodeId): boolean =>
    leader.view()?.peers.find((peer) => peer.id === id)?.recentlyActive === false;
  requireInvariant(
    await cluster.runUntil(() => paused.every(({ id }) => isInactive(id)), STEP_LIMIT_US),
    "Liveness",
    () => `${leader.id} has not noticed the silence of ${paused.map(({ id }) => id).join(", ")}`,
  );
  return paused;
}

async function sendAndRequireReply(
  administrator: SimAdministrator,
  attempt: ChangeAttempt,
  expected: string,
): Promise<void> {
  const answer = await administrator.request(attempt, STEP_LIMIT_US);
  requireInvariant(
    answer === expected,
    answer === null ? "Liveness" : "Configuration Safety",
    () => `${JSON.stringify(attempt)} returned ${answer ?? "nothing"}; expected ${expected}`,
  );
}

function addressChange(id: NodeId, address: string): ChangeAttempt["change"] {
  return { kind: "updateAddress", id, address };
}

/**
 * Checks which new addresses a member may be given. In the simulated network, the host name
 * `n1.other` is an alias of `n1`.
 */
async function checkAddressChanges(
  administrator: SimAdministrator,
  { id }: SimNode,
  leader: SimNode,
): Promise<void> {
  // First make sure that the leader's recorded address is right. `checkForcedWrongAddress` later
  // gives the member a wrong address and restarts both nodes. They can reconnect only if the member
  // knows the leader's address.
  const correctLeaderAddress = addressChange(leader.id, simAddress(leader.id));
  await sendAndRequireReply(administrator, { change: correctLeaderAddress }, "done");
  const duplicateLeaderAddress = addressChange(id, `${leader.id}.other:7001`);
  await sendAndRequireReply(
    administrator,
    { change: duplicateLeaderAddress, force: true },
    "invalid",
  );
  await sendAndRequireReply(
    administrator,
    { change: addressChange(id, UNREACHABLE_ADDRESS) },
    "quorumAtRisk",
  );
  await sendAndRequireReply(
    administrator,
    { change: addressChange(id, `${id}.other:7001`) },
    "done",
  );
}

/** A removal that would leave too few responding voters must be refused. */
async function checkRemovalIsRefused(
  cluster: SimCluster,
  administrator: SimAdministrator | null,
  leader: SimNode,
  id: NodeId,
): Promise<void> {
  const attempt = { change: { kind: "remove", id }, dryRun: true } as const;
  if (administrator !== null) await sendAndRequireReply(administrator, attempt, "quorumAtRisk");
  const configuration = leader.view()?.configuration;
  if (configuration === undefined) return;
  const { voters, learners, staging } = configuration;
  const target = withoutMember(
    { voters, learners, staging, addresses: memberAddresses(configuration) },
    id,
  );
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

async function checkForcedWrongAddress(
  administrator: SimAdministrator,
  member: SimNode,
  leader: SimNode,
): Promise<void> {
  await sendAndRequireReply(
    administrator,
    { change: addressChange(member.id, UNREACHABLE_ADDRESS), force: true },
    "done",
  );
  // After the restart, the leader knows only the member's wrong address. The two still reconnect,
  // because the member dials the leader.
  for (const node of [leader, member]) node.crash(true, node.disk.unsyncedBatches);
  for (const node of [leader, member]) node.start();
  await sendAndRequireReply(
    administrator,
    { change: addressChange(member.id, simAddress(member.id)) },
    "done",
  );
}
