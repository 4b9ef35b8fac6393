import type { Watch } from "@quorate/client/lib";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { WatchDeliveryChecker } from "../checkers/watch-delivery-checker.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { SimStreams } from "../network/sim-streams.ts";

const WATCHED_RANGE = { key: Buffer.from("key-"), rangeEnd: Buffer.from("key.") };
/**
 * The client opens several identical watches, to test the case in which one message from a node
 * serves several watches.
 */
const WATCH_COUNT = 3;

/**
 * A simulated process that watches the keys that the simulated clients share (`key-…`). It uses the
 * real client library, so the library chooses which nodes to connect to.
 */
export class SimLibraryWatcher {
  readonly #name: string;
  readonly #cluster: SimCluster;
  readonly #streams: SimStreams;
  readonly #plan: SimulationPlan;
  readonly #random: SeededRandom;
  /**
   * One checker per watch. Each verifies that its watch receives every change exactly once, in
   * order.
   */
  readonly #checkers: readonly WatchDeliveryChecker[];
  #clientCount = 0;
  readonly #watchesByChecker = new Map<WatchDeliveryChecker, Watch>();
  #client: QuorateClient | null = null;

  constructor(name: string, { cluster, streams, plan }: WatcherContext, random: SeededRandom) {
    this.#name = name;
    this.#cluster = cluster;
    this.#streams = streams;
    this.#plan = plan;
    this.#random = random;
    const { store } = cluster.checker.history;
    const options = { prevKv: false, noPut: false, noDelete: false };
    this.#checkers = Array.from(
      { length: WATCH_COUNT },
      () => new WatchDeliveryChecker(name, store, { ...WATCHED_RANGE, ...options }),
    );
  }

  start(): void {
    this.#startClientAndWatches(this.#plan.configuration.voters);
  }

  /**
   * Lets the watches catch up at the end of a run, by resuming them on a new client that connects
   * to the running nodes. The old client may be stuck, because all of its endpoints may have left
   * the cluster.
   */
  resumeOnNewClient(): void {
    this.stop();
    this.#startClientAndWatches(
      this.#cluster.nodes.filter(({ isRunning }) => isRunning).map(({ id }) => id),
    );
  }

  stop(): void {
    for (const watch of this.#watchesByChecker.values()) void watch.return();
    void this.#client?.close();
    this.#watchesByChecker.clear();
  }

  get isCaughtUp(): boolean {
    const { revision } = this.#cluster.checker.history.store.model;
    return this.#checkers.every((checker) => checker.hasDeliveredUpTo(revision));
  }

  #startClientAndWatches(nodes: readonly string[]): void {
    this.#clientCount += 1;
    const name = `${this.#name}-${this.#clientCount}`;
    const process = new SimProcess(this.#cluster.scheduler, 1, () => undefined);
    const libraryRandom = this.#random.fork(name);
    this.#client = new QuorateClient(
      { endpoints: nodes.map(simAddress), clientName: name },
      {
        stack: new SimStack(this.#streams, name, process),
        random: () => libraryRandom.below(2 ** 32) / 2 ** 32,
        newBootId: () => name,
      },
    );
    const client = this.#client;
    process.deliver(() => {
      for (const checker of this.#checkers) {
        this.#runWatch(client, checker).catch((error: unknown) =>
          this.#cluster.promiseLoop.fail(error),
        );
      }
    });
  }

  async #runWatch(client: QuorateClient, checker: WatchDeliveryChecker): Promise<void> {
    const { coverage, trace } = this.#cluster;
    const startRevision = checker.nextRevision;
    const watch = client.watch({ prefix: WATCHED_RANGE.key }, { startRevision });
    this.#watchesByChecker.set(checker, watch);
    try {
      checker.onWatchOpened(await watch.opened, 0);
      trace.record("watches", this.#name, checker.nextRevision);
      for await (const { revision, events } of watch) {
        trace.record("watched", this.#name, revision);
        checker.onMessage({ revision, events, isPart: false }, 0);
        coverage.add("changesWatchedInLibrary", events.length);
      }
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      trace.record("unwatched", this.#name, error.code);
      if (error.code !== "compacted") return;
      checker.onCompacted(error.compactRevision ?? 0);
      await this.#runWatch(client, checker);
    }
  }
}

interface WatcherContext {
  readonly cluster: SimCluster;
  readonly streams: SimStreams;
  readonly plan: SimulationPlan;
}
