import type { SeededRandom } from "@quorate/wire/random";
import type { KvCommand } from "../../kv/commands/kv-command.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { StoreDice } from "./store-dice.ts";

const TO_NODE_MEAN_US = 200;

/**
 * A client that does with the store what etcd's clients do, without a session: transactions, ranges at
 * revisions old and new, leases that it keeps alive. It waits for no answer, and sends nothing twice.
 */
export class SimStoreUser {
  readonly #name: string;
  readonly #cluster: SimCluster;
  readonly #plan: SimulationPlan;
  readonly #random: SeededRandom;
  readonly #dice: StoreDice;
  #isActive = true;
  #target: SimNode;

  constructor(name: string, cluster: SimCluster, plan: SimulationPlan, random: SeededRandom) {
    this.#name = name;
    this.#cluster = cluster;
    this.#plan = plan;
    this.#random = random;
    const { model } = cluster.checker.history.store;
    this.#dice = new StoreDice(name, random.fork("store"), { model, keyCount: plan.keyCount });
    this.#target = random.pick(cluster.nodes);
  }

  start(): void {
    this.#after(this.#plan.thinkMeanUs, () => {
      if (!this.#isActive) return;
      // Writes are for the leader; ranges are answered by anybody.
      const leader = this.#cluster.leader();
      const isLoyal = leader !== null && this.#random.chance(0.7);
      this.#target = isLoyal ? leader : this.#random.pick(this.#cluster.nodes);
      const dice = this.#random.below(10);
      if (dice < 5) this.#read();
      else if (dice < 8) this.#change(this.#dice.change());
      else this.#change({ kind: "leaseKeepAlive", leaseIds: [this.#dice.lease()] });
      this.start();
    });
  }

  stop(): void {
    this.#isActive = false;
  }

  #change(command: KvCommand): void {
    const { checker, coverage, trace } = this.#cluster;
    const { floor } = checker.history;
    trace.record(command.kind, this.#target.id, this.#name);
    this.#after(TO_NODE_MEAN_US, () => {
      this.#target.proposeInSession(command, null, (outcome) => {
        if (outcome.kind !== "applied") return;
        const { result, index } = outcome;
        coverage.add("storeChangesAcknowledged");
        if (result.kind === "refusal") coverage.add("storeChangesRefused");
        const isUnmet = result.kind === "txnAnswer" && !result.answer.succeeded;
        if (isUnmet) coverage.add("transactionsUnmet");
        checker.history.reached(this.#name, floor, index);
      });
    });
  }

  #read(): void {
    const { checker, coverage, trace } = this.#cluster;
    const { floor, store } = checker.history;
    // Clients sort by themselves what comes in parts.
    const inOrder = { sortOrder: "none", sortTarget: "key", limit: 0 } as const;
    const selection = { ...this.#dice.selection(), ...inOrder };
    trace.record("range", this.#target.id, this.#name);
    this.#after(TO_NODE_MEAN_US, () => {
      this.#target.readRange(selection, (answer, appliedIndex) => {
        checker.history.reached(this.#name, floor, appliedIndex);
        const { revision, compactRevision } = store.model.pointAt(appliedIndex);
        const wanted = selection.revision === 0 ? revision : selection.revision;
        store.refusedRightly(this.#name, wanted, { revision, compactRevision }, answer);
        if ("code" in answer) {
          if (answer.code === "compacted") coverage.add("rangesCompacted");
          return;
        }
        if (wanted < revision) coverage.add("rangesOfThePast");
        const { kvs, count } = answer;
        store.rangeAnswered(this.#name, selection, wanted, { kvs, count });
      });
    });
  }

  #after(meanUs: number, act: () => void): void {
    this.#cluster.scheduler.schedule(1 + this.#random.exponential(meanUs), act);
  }
}
