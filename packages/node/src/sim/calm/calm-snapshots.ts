import { encodeCommand } from "../../kv/commands/command-codec.ts";
import { hasQuorum } from "../../raft/index.ts";
import { dueBytes } from "../../driver/snapshot-taker.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { addressesOf, withLearner } from "../clients/sim-operator.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/** Entries of a leader that is cut off, beyond those that the others keep behind a snapshot. */
const TAIL_ENTRIES = 12;
/** No entry of a simulation is larger. */
const VALUE_MAX_BYTES = 3900;
/** Any step of what follows, where nothing else goes on. */
const STEP_LIMIT_US = 10_000_000;
const LIVENESS_LIMIT_US = 30_000_000;
const ROUNDS_MAX = 40;

/**
 * Lets meet what else does so once in a thousand runs, in a calm cluster (Raft §7). A leader is cut
 * off with entries that nobody else has, a change of members behind them. Its successor writes until
 * its log begins behind the place where theirs part, and changes the members while it writes a
 * snapshot. Then the first one is back: it is sent a snapshot that its own log contradicts, and the
 * other change behind it.
 */
export async function meetSnapshot(cluster: SimCluster, plan: SimulationPlan): Promise<void> {
  if (!plan.meetsSnapshots || plan.snapshots.logBytes === Number.MAX_SAFE_INTEGER) return;
  const former = cluster.leader();
  const before = former?.view() ?? null;
  if (former === null || before === null) return;
  if (!hasQuorum(before.configuration, (id) => id !== former.id)) return;
  const others = cluster.nodes.filter((node) => node !== former);
  cluster.trace.record("cut off", former.id, 0);
  cluster.block([former], others);
  cluster.block(others, [former]);
  const writer = new Writer(cluster, plan);
  writer.write(former, plan.raft.trailingEntries + TAIL_ENTRIES, 0);
  if (plan.changeGapMeanUs !== null) addLearner(former, cluster.addNode());
  const successor = (): SimNode | null => {
    const leader = cluster.leader();
    return leader === former ? null : leader;
  };
  await cluster.runUntil(() => successor() !== null, STEP_LIMIT_US);
  const leader = successor();
  if (leader !== null) await writer.compactBehind(leader, before.lastLogIndex);
  cluster.unblock([former], others);
  cluster.unblock(others, [former]);
  cluster.trace.record("back", former.id, 0);
  requireInvariant(
    await cluster.runUntilCaughtUp(() => isLevel(former, cluster.leader()), LIVENESS_LIMIT_US),
    "Liveness",
    () => `${former.id}, which was cut off, does not get level by a snapshot`,
  );
}

/** Whether `node` has applied all that `leader` has, to the same state. */
function isLevel(node: SimNode, leader: SimNode | null): boolean {
  const [own, goal] = [node.appliedState(), leader?.appliedState() ?? null];
  if (own === null || goal === null) return false;
  const hasAll = own.lastApplied === leader?.view()?.lastLogIndex;
  return hasAll && own.lastApplied === goal.lastApplied && own.stateHash === goal.stateHash;
}

class Writer {
  readonly #cluster: SimCluster;
  readonly #plan: SimulationPlan;
  #written = 0;
  #isChanged: boolean;

  constructor(cluster: SimCluster, plan: SimulationPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#isChanged = plan.changeGapMeanUs === null;
  }

  /** So many entries, of values of this size. Calls `applied` after each that is. */
  write(node: SimNode, count: number, valueBytes: number, applied = (): void => undefined): void {
    const key = Buffer.from("snapshot check");
    for (let left = count; left > 0; left--) {
      const name = Buffer.from(`${++this.#written} `);
      const value = Buffer.concat([name, Buffer.alloc(valueBytes, "-")]);
      node.propose(encodeCommand({ kind: "put", key, value }), ({ kind }) => {
        if (kind === "applied") applied();
      });
    }
  }

  /** Writes until the log of `leader` begins behind the entry that follows `index`. */
  async compactBehind(leader: SimNode, index: number): Promise<void> {
    const { raft, snapshots } = this.#plan;
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const view = leader.view();
      if (view?.role !== "leader" || view.firstLogIndex > index + 1) return;
      const missing = index + 1 + raft.trailingEntries - view.lastLogIndex;
      if (missing > 0) {
        this.write(leader, missing, 0);
      } else {
        const bytes = Math.ceil(dueBytes(snapshots.logBytes, leader.snapshotBytes()));
        this.write(leader, 1, Math.min(bytes, VALUE_MAX_BYTES), () => this.#changeSoon(leader));
      }
      await this.#cluster.runUntil(() => isAtRest(leader), STEP_LIMIT_US);
    }
  }

  /** In this moment the snapshot begins that an entry made due: the disk takes longer to end it. */
  #changeSoon(leader: SimNode): void {
    this.#cluster.scheduler.schedule(0, () => {
      if (this.#isChanged || !leader.takesSnapshot) return;
      this.#isChanged = true;
      const newcomer = this.#cluster.addNode();
      newcomer.start();
      addLearner(leader, newcomer);
    });
  }
}

function addLearner(leader: SimNode, { id }: SimNode): void {
  const configuration = leader.view()?.configuration;
  if (configuration === undefined) return;
  const { voters, learners, staging } = configuration;
  const current = { voters, learners, staging, addresses: addressesOf(configuration) };
  const target = withLearner(current, { id, address: `${id}:7001` }, false);
  if (target === null) return;
  leader.changeMembers(target, { expectedIndex: null, force: false }, () => undefined);
}

/** All that it has is applied, and it writes no snapshot. */
function isAtRest(node: SimNode): boolean {
  const view = node.view();
  return view === null || (view.lastApplied === view.lastLogIndex && !node.takesSnapshot);
}
