import type { ByteStream } from "@quorate/wire/net";
import type { SeededRandom } from "@quorate/wire/random";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { silenceClient, hasShortSessions } from "../calm/session-silence.ts";
import { SIM_CONNECTIONS_MAX, SIM_PORT } from "../network/sim-fabric.ts";
import type { SimLibraryClient } from "../clients/sim-library-client.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { SimProcess } from "../machine/sim-process.ts";
import type { SimStreams } from "../network/sim-streams.ts";
import type { Fault, SimulationPlan } from "./simulation-plan.ts";

const PAUSE_MEAN_US = 400_000;
const PARTITION_MEAN_US = 400_000;
/**
 * Number of sockets in a connection flood. It is twice the connection limit, because a node
 * tolerates some excess before it closes sockets that have not sent a handshake.
 */
const FLOOD_SOCKETS = 2 * SIM_CONNECTIONS_MAX;

/**
 * To make sessions expire, simulations with a short session TTL repeatedly silence a client: they
 * pause it, or cut it off from all nodes. This is the mean time from the end of one silence to the
 * start of the next.
 */
const SILENCE_INTERVAL_MEAN_US = 400_000;

/**
 * Injects the faults that exist only when the simulator models connections as byte streams: broken
 * connections, connection floods, and paused or partitioned clients.
 */
export class StreamFaultInjector {
  readonly #cluster: SimCluster;
  readonly #streams: SimStreams;
  readonly #clients: readonly SimLibraryClient[];
  readonly #random: SeededRandom;
  readonly #faultIntervalMeanUs: number;
  readonly #faultActions: readonly (() => void)[];
  readonly #plan: SimulationPlan;
  readonly #silenceRandom: SeededRandom;
  readonly #floodStreams = new Set<ByteStream>();
  #isActive = true;

  constructor(
    cluster: SimCluster,
    streams: SimStreams,
    clients: readonly SimLibraryClient[],
    { plan, random }: { readonly plan: SimulationPlan; readonly random: SeededRandom },
  ) {
    this.#cluster = cluster;
    this.#streams = streams;
    this.#clients = clients;
    this.#random = random;
    this.#faultIntervalMeanUs = plan.faultGapMeanUs;
    this.#plan = plan;
    this.#silenceRandom = random.fork("silence");
    /**
     * The action for each fault name. `strangers` is a connection flood, and `clientCut` partitions
     * a client from some nodes.
     */
    const actions: readonly (readonly [Fault, () => void])[] = [
      ["streamReset", () => streams.resetRandomConnection()],
      ["halfOpen", () => streams.blackholeRandomConnection()],
      ["clientPause", () => this.#pause(random.pick(clients))],
      ["strangers", () => this.#floodConnections(random.pick(cluster.nodes))],
      ["clientCut", () => this.#partitionClient(random.pick(clients))],
    ];
    this.#faultActions = actions
      .filter(([fault]) => plan.faults.has(fault))
      .map(([, action]) => action);
  }

  start(): void {
    this.#scheduleNextFault();
    if (!hasShortSessions(this.#plan)) return;
    for (const client of this.#clients) if (client.hasSessions) this.#scheduleNextSilence(client);
  }

  #scheduleNextFault(): void {
    if (this.#faultActions.length === 0 || this.#clients.length === 0) return;
    this.#afterRandomDelay(this.#faultIntervalMeanUs, () => {
      this.#random.pick(this.#faultActions)();
      this.#scheduleNextFault();
    });
  }

  /**
   * Resumes the clients and closes the connections that floods have opened. Half-open connections
   * remain.
   */
  stop(): void {
    this.#isActive = false;
    for (const stream of this.#floodStreams) stream.destroy();
    for (const { process } of this.#clients) process.resume();
  }

  /** Repeatedly pauses or partitions the client for longer than its session's TTL. */
  #scheduleNextSilence(client: SimLibraryClient): void {
    const random = this.#silenceRandom;
    const action = (): void => {
      silenceClient(client, {
        cluster: this.#cluster,
        plan: this.#plan,
        random,
        begin: () =>
          random.chance(0.5)
            ? client.pause()
            : client.blockTraffic(this.#streams, this.#cluster.nodes, "both"),
        onEnded: () => this.#scheduleNextSilence(client),
        haveFaultsEnded: () => !this.#isActive,
      });
    };
    this.#afterRandomDelay(SILENCE_INTERVAL_MEAN_US, action, random);
  }

  #afterRandomDelay(meanUs: number, action: () => void, random: SeededRandom = this.#random): void {
    this.#cluster.scheduler.schedule(1 + random.exponential(meanUs), () => {
      if (this.#isActive) action();
    });
  }

  #pause(client: SimLibraryClient): void {
    if (client.process.isPaused) return;
    this.#cluster.coverage.add("clientPauses");
    this.#afterRandomDelay(PAUSE_MEAN_US, client.pause());
  }

  /**
   * Opens more connections than the node accepts, and sends no handshake on any of them. They come
   * from a simulated host named `crowd`.
   */
  #floodConnections({ id }: SimNode): void {
    const { scheduler, trace } = this.#cluster;
    trace.record("crowd", id, 0);
    const process = new SimProcess(scheduler, 1, () => undefined);
    for (let count = 0; count < FLOOD_SOCKETS; count++) {
      const stream = this.#streams.connect("crowd", process, { host: id, port: SIM_PORT });
      // Consume the data, because an unread stream does not report that it has closed.
      stream.on("data", () => undefined);
      stream.once("close", () => this.#floodStreams.delete(stream));
      this.#floodStreams.add(stream);
    }
  }

  /** Drops a client's requests to some nodes, their replies, or both. */
  #partitionClient(client: SimLibraryClient): void {
    const { nodes, coverage } = this.#cluster;
    const targets = this.#random.shuffle(nodes).slice(0, this.#random.between(1, nodes.length));
    const direction = this.#random.pick(["requests", "answers", "both"] as const);
    coverage.add("clientCuts");
    this.#afterRandomDelay(
      PARTITION_MEAN_US,
      client.blockTraffic(this.#streams, targets, direction),
    );
  }
}
