import type { WatchRequest } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { WatchDeliveryChecker } from "../checkers/watch-delivery-checker.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { SimWatch } from "./sim-watch.ts";
import { StoreWorkload } from "./store-workload.ts";

/** Mean time until the watcher moves to another node, as if it had lost its connection. */
const MEAN_TIME_PER_NODE_US = 300_000;
/**
 * Choices for the mean time that the watcher takes to read a message. Most watchers are fast, and
 * some are slow.
 */
const MEAN_READ_TIMES_US = [200, 200, 20_000] as const;

/**
 * A client that watches some keys, and repeatedly moves its watch to a random node. It resumes the
 * watch by the same rules as the client library.
 */
export class SimWatcher {
  readonly #name: string;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #filter: Omit<WatchRequest, "type" | "requestId" | "startRevision" | "minRevision">;
  readonly #meanReadTimeUs: number;
  readonly #deliveryChecker: WatchDeliveryChecker;
  #isSwitchingNodes = true;
  #watch: SimWatch | null = null;
  /** The latest revision that this watcher has received. */
  #seenRevision = 0;

  constructor(name: string, cluster: SimCluster, plan: SimulationPlan, random: SeededRandom) {
    this.#name = name;
    this.#cluster = cluster;
    this.#random = random;
    const { store } = cluster.checker.history;
    this.#filter = new StoreWorkload(random.fork("store"), store.model, plan).randomWatchFilter();
    this.#meanReadTimeUs = random.pick(MEAN_READ_TIMES_US);
    this.#deliveryChecker = new WatchDeliveryChecker(name, store, this.#filter);
  }

  start(): void {
    // Any node, even one that is down or cut off.
    this.#open(this.#random.pick(this.#cluster.nodes));
    this.#cluster.scheduler.schedule(1 + this.#random.exponential(MEAN_TIME_PER_NODE_US), () => {
      if (this.#isSwitchingNodes) this.start();
    });
  }

  /**
   * Moves the watch to the leader and stops switching nodes, so that the watcher can catch up. No
   * client is created here. The method shares its name with that of the simulator's other watcher,
   * which does need a new client to catch up.
   */
  resumeOnNewClient(): void {
    this.#isSwitchingNodes = false;
    const leader = this.#cluster.leader();
    if (leader !== null) this.#open(leader);
  }

  stop(): void {
    this.#isSwitchingNodes = false;
    this.#watch?.close();
    this.#watch = null;
  }

  /** Whether it has received every matching change. */
  get isCaughtUp(): boolean {
    return this.#deliveryChecker.hasDeliveredUpTo(
      this.#cluster.checker.history.store.model.revision,
    );
  }

  #open(target: SimNode): void {
    this.#watch?.close();
    const { trace, coverage } = this.#cluster;
    const startRevision = this.#deliveryChecker.nextRevision;
    const minRevision = this.#seenRevision;
    trace.record("watch", target.id, this.#name, startRevision);
    const request = { type: "Watch", requestId: 1, startRevision, minRevision } as const;
    const watch = target.watch({ ...request, ...this.#filter }, () =>
      this.#random.exponential(this.#meanReadTimeUs),
    );
    this.#watch = watch;
    if (watch === null) return;
    watch.onOpened = (firstRevision) => {
      this.#deliveryChecker.onWatchOpened(firstRevision, minRevision);
      if (startRevision > 0) coverage.add("watchesResumed");
    };
    watch.onMessage = (message, compactRevision) => {
      this.#deliveryChecker.onMessage(message, compactRevision);
      this.#seenRevision = Math.max(this.#seenRevision, message.revision);
      coverage.add("changesWatched", message.events.length);
    };
    watch.onCompacted = (compactRevision) => {
      coverage.add("watchesCompacted");
      this.#deliveryChecker.onCompacted(compactRevision);
      this.#open(target);
    };
  }
}
