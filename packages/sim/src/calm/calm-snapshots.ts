import { encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import { hasQuorum } from "@quorate/node/internal/raft/index";
import { snapshotThresholdBytes } from "@quorate/node/internal/driver/snapshot-taker";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { memberAddresses, withLearner } from "../clients/sim-operator.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/**
 * In {@link forceSnapshotConflict}, the leader that is cut off appends `trailingEntries` entries
 * plus this many. `trailingEntries` is the number of entries that a log keeps after a snapshot.
 */
const EXTRA_UNREPLICATED_ENTRIES = 12;
/** The largest value written here, which keeps entries within the size that simulations allow. */
const VALUE_MAX_BYTES = 3900;
/**
 * The time limit for each wait in the scenario: for a new leader, or for writes to be applied. The
 * cluster has no other load.
 */
const WAIT_LIMIT_US = 10_000_000;
const CATCH_UP_LIMIT_US = 30_000_000;
const WRITE_ROUNDS_MAX = 40;

/**
 * Makes a former leader install a snapshot that conflicts with its log (Raft §7). Random faults
 * produce this sequence only once in a thousand runs:
 * 1. The leader is cut off. It appends entries and a membership change, which it cannot replicate.
 * 2. A new leader writes until it has compacted past the point where the two logs diverge. While it
 * writes a snapshot, it makes a different membership change.
 * 3. The old leader rejoins. It receives the snapshot, and then the new leader's membership change.
 */
export async function forceSnapshotConflict(
  cluster: SimCluster,
  plan: SimulationPlan,
): Promise<void> {
  if (!plan.hasSnapshotConflict || plan.snapshots.logBytes === Number.MAX_SAFE_INTEGER) return;
  const oldLeader = cluster.leader();
  const oldLeaderView = oldLeader?.view() ?? null;
  if (oldLeader === null || oldLeaderView === null) return;
  if (!hasQuorum(oldLeaderView.configuration, (id) => id !== oldLeader.id)) return;
  const otherNodes = cluster.nodes.filter((node) => node !== oldLeader);
  cluster.trace.record("cut off", oldLeader.id, 0);
  cluster.block([oldLeader], otherNodes);
  cluster.block(otherNodes, [oldLeader]);
  const writer = new LogFiller(cluster, plan);
  writer.write(oldLeader, plan.raft.trailingEntries + EXTRA_UNREPLICATED_ENTRIES, 0);
  if (plan.membershipChangeGapMeanUs !== null) addLearner(oldLeader, cluster.addNode());
  const successor = (): SimNode | null => {
    const leader = cluster.leader();
    return leader === oldLeader ? null : leader;
  };
  await cluster.runUntil(() => successor() !== null, WAIT_LIMIT_US);
  const leader = successor();
  if (leader !== null) await writer.writeUntilCompacted(leader, oldLeaderView.lastLogIndex);
  cluster.unblock([oldLeader], otherNodes);
  cluster.unblock(otherNodes, [oldLeader]);
  cluster.trace.record("back", oldLeader.id, 0);
  requireInvariant(
    await cluster.runUntilCaughtUp(
      () => isCaughtUp(oldLeader, cluster.leader()),
      CATCH_UP_LIMIT_US,
    ),
    "Liveness",
    () => `${oldLeader.id}, which was cut off, did not catch up from a snapshot`,
  );
}

/** Whether `node` has applied the leader's whole log and reached the same state. */
export function isCaughtUp(node: SimNode, leader: SimNode | null): boolean {
  const [nodeState, leaderState] = [node.appliedState(), leader?.appliedState() ?? null];
  if (nodeState === null || leaderState === null) return false;
  const hasAppliedWholeLog = nodeState.lastApplied === leader?.view()?.lastLogIndex;
  return (
    hasAppliedWholeLog &&
    nodeState.lastApplied === leaderState.lastApplied &&
    nodeState.stateHash === leaderState.stateHash
  );
}

export class LogFiller {
  readonly #cluster: SimCluster;
  readonly #plan: SimulationPlan;
  #writeCount = 0;
  #isMembershipChangeDone: boolean;

  constructor(cluster: SimCluster, plan: SimulationPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#isMembershipChangeDone = plan.membershipChangeGapMeanUs === null;
  }

  /** Proposes `count` values of this size. Calls `onApplied` for each one that is applied. */
  write(node: SimNode, count: number, valueBytes: number, onApplied = (): void => undefined): void {
    const key = Buffer.from("snapshot check");
    for (let left = count; left > 0; left--) {
      const uniquePrefix = Buffer.from(`${this.#cluster.scheduler.nowUs} ${++this.#writeCount} `);
      const value = Buffer.concat([uniquePrefix, Buffer.alloc(valueBytes, "-")]);
      node.propose(encodeCommand({ kind: "put", key, value }), ({ kind }) => {
        if (kind === "applied") onApplied();
      });
    }
  }

  /** Writes until `leader` has compacted the entry that follows `index`. */
  async writeUntilCompacted(leader: SimNode, index: number): Promise<void> {
    const { raft, snapshots } = this.#plan;
    for (let round = 0; round < WRITE_ROUNDS_MAX; round++) {
      const view = leader.view();
      if (view?.role !== "leader" || view.firstLogIndex > index + 1) return;
      const entriesNeeded = index + 1 + raft.trailingEntries - view.lastLogIndex;
      if (entriesNeeded > 0) {
        this.write(leader, entriesNeeded, 0);
      } else {
        const bytes = Math.ceil(snapshotThresholdBytes(snapshots.logBytes, leader.snapshotBytes()));
        this.write(leader, 1, Math.min(bytes, VALUE_MAX_BYTES), () =>
          this.#scheduleMembershipChange(leader),
        );
      }
      await this.#cluster.runUntil(() => isIdle(leader), WAIT_LIMIT_US);
    }
  }

  /**
   * Changes the membership after an entry has triggered a snapshot, but before that snapshot is on
   * disk.
   */
  #scheduleMembershipChange(leader: SimNode): void {
    this.#cluster.scheduler.schedule(0, () => {
      if (this.#isMembershipChangeDone || !leader.isTakingSnapshot) return;
      this.#isMembershipChangeDone = true;
      const newNode = this.#cluster.addNode();
      newNode.start();
      addLearner(leader, newNode);
    });
  }
}

export function addLearner(leader: SimNode, { id }: SimNode): void {
  const configuration = leader.view()?.configuration;
  if (configuration === undefined) return;
  const { voters, learners, staging } = configuration;
  const current = { voters, learners, staging, addresses: memberAddresses(configuration) };
  const target = withLearner(current, { id, address: `${id}:7001` }, false);
  if (target === null) return;
  leader.changeMembers(target, { expectedIndex: null, force: false }, () => undefined);
}

/** Whether the node has applied its whole log and is not writing a snapshot. */
function isIdle(node: SimNode): boolean {
  const view = node.view();
  return view === null || (view.lastApplied === view.lastLogIndex && !node.isTakingSnapshot);
}
