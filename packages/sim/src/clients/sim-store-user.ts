import type { SeededRandom } from "@quorate/wire/random";
import type { KvCommand } from "@quorate/node/internal/kv/commands/kv-command";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { StoreWorkload } from "./store-workload.ts";

const LATENCY_MEAN_US = 200;

/**
 * A client without a session that uses the store as etcd's clients do: transactions, ranges at old
 * and new revisions, and leases with keep-alives. It never waits for a reply or retries.
 */
export class SimStoreUser {
  readonly #name: string;
  readonly #cluster: SimCluster;
  readonly #plan: SimulationPlan;
  readonly #random: SeededRandom;
  readonly #workload: StoreWorkload;
  #isActive = true;
  #target: SimNode;

  constructor(name: string, cluster: SimCluster, plan: SimulationPlan, random: SeededRandom) {
    this.#name = name;
    this.#cluster = cluster;
    this.#plan = plan;
    this.#random = random;
    const { model } = cluster.checker.history.store;
    this.#workload = new StoreWorkload(random.fork("store"), model, plan);
    this.#target = random.pick(cluster.nodes);
  }

  start(): void {
    this.#afterRandomDelay(this.#plan.thinkTimeMeanUs, () => {
      if (!this.#isActive) return;
      // Prefer the leader, because only the leader accepts writes. Any node can serve range reads.
      const leader = this.#cluster.leader();
      const usesLeader = leader !== null && this.#random.chance(0.7);
      this.#target = usesLeader ? leader : this.#random.pick(this.#cluster.nodes);
      const roll = this.#random.below(10);
      if (roll < 5) this.#read();
      else if (roll < 8) this.#proposeChange(this.#workload.randomSessionlessWrite());
      else this.#proposeChange(this.#workload.randomKeepAlive());
      this.start();
    });
  }

  stop(): void {
    this.#isActive = false;
  }

  #proposeChange(command: KvCommand): void {
    const { checker, coverage, trace } = this.#cluster;
    const { highestSeenIndex } = checker.history;
    trace.record(command.kind, this.#target.id, this.#name);
    this.#afterRandomDelay(LATENCY_MEAN_US, () => {
      this.#target.proposeInSession(command, null, (outcome) => {
        if (outcome.kind !== "applied") return;
        const { result, index } = outcome;
        coverage.add("storeChangesAcknowledged");
        if (result.kind === "refusal") coverage.add("storeChangesRefused");
        const hasFailedCompare = result.kind === "txnAnswer" && !result.answer.succeeded;
        if (hasFailedCompare) coverage.add("transactionsUnmet");
        checker.history.replyReceived(this.#name, highestSeenIndex, index);
      });
    });
  }

  #read(): void {
    const { checker, coverage, trace } = this.#cluster;
    const { highestSeenIndex, store } = checker.history;
    // Request no sorting or limit. Real clients fetch a range in pages, and sort the result
    // themselves.
    const noSortOrLimit = { sortOrder: "none", sortTarget: "key", limit: 0 } as const;
    const selection = { ...this.#workload.randomRangeSelection(), ...noSortOrLimit };
    trace.record("range", this.#target.id, this.#name);
    this.#afterRandomDelay(LATENCY_MEAN_US, () => {
      this.#target.readRange(selection, (answer, appliedIndex) => {
        checker.history.replyReceived(this.#name, highestSeenIndex, appliedIndex);
        const { revision, compactRevision } = store.model.stateAt(appliedIndex);
        const readRevision = selection.revision === 0 ? revision : selection.revision;
        store.checkRangeRefusal(this.#name, readRevision, { revision, compactRevision }, answer);
        if ("code" in answer) {
          if (answer.code === "compacted") coverage.add("rangesCompacted");
          return;
        }
        if (readRevision < revision) coverage.add("rangesOfThePast");
        const { kvs, count } = answer;
        store.checkRangeReply(this.#name, selection, readRevision, { kvs, count });
      });
    });
  }

  #afterRandomDelay(meanUs: number, action: () => void): void {
    this.#cluster.scheduler.schedule(1 + this.#random.exponential(meanUs), action);
  }
}
