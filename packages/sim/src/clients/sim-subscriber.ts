import type { NodeEvent, NodeStatus } from "@quorate/wire";
import type { Subscription } from "@quorate/client/lib";
import { QuorateClient } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import { encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { SimStreams } from "../network/sim-streams.ts";

const RESUBSCRIBE_DELAY_MEAN_US = 100_000;
/** Mean time until the subscriber cancels its subscription. */
const SUBSCRIPTION_LIFETIME_MEAN_US = 700_000;
/** Choices for the number of past events that a subscription requests. */
const EVENT_BACKLOG_SIZES = [0, 0, 5] as const;
const APPLY_TIMEOUT_US = 2_000_000;
const LIVENESS_LIMIT_US = 30_000_000;

/**
 * A simulated client that subscribes to one node's status and events, as the dashboard does, and
 * resubscribes whenever the stream ends. Checks that the events have consecutive sequence numbers,
 * except where the stream reports a gap.
 */
export class SimSubscriber {
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #node: SimNode;
  readonly #process: SimProcess;
  readonly #client: QuorateClient;
  #subscription: Subscription | null = null;
  #isActive = true;
  /** Set for the final check: the subscription is no longer cancelled at random. */
  #staysSubscribed = false;
  /**
   * The subscriber's copy of the node's status. The stream sends a complete status (`onState`), and
   * then the changed fields (`onDelta`). Null until the first complete status arrives.
   */
  #status: NodeStatus | null = null;
  /**
   * Sequence number of the last event that was received or reported lost. Null if unknown, as after
   * the node restarts.
   */
  #lastEventSequence: number | null = null;
  /** True until the stream delivers its first message, which must be a complete status. */
  #awaitsInitialState = true;

  constructor(cluster: SimCluster, streams: SimStreams, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#node = random.pick(cluster.nodes);
    this.#process = new SimProcess(cluster.scheduler, 1, () => undefined);
    const clientRandom = random.fork("library");
    let nextBootNumber = 0;
    this.#client = new QuorateClient(
      { endpoints: [simAddress(this.#node.id)], clientName: "watcher" },
      {
        stack: new SimStack(streams, "watcher", this.#process),
        random: () => clientRandom.below(2 ** 32) / 2 ** 32,
        newBootId: () => `watcher-${nextBootNumber++}`,
      },
    );
  }

  start(): void {
    this.#process.deliver(() => this.#subscribe());
  }

  /**
   * Checks that the subscriber's copy of the status converges to the node's real status, both now
   * and after one more write. Passes if the node is down.
   */
  async requireConvergence(): Promise<void> {
    this.#staysSubscribed = true;
    await this.#waitForMatch();
    const appliedBefore = this.#node.appliedState()?.lastApplied ?? 0;
    const command = { kind: "put", key: Buffer.from("watched"), value: Buffer.from("1") } as const;
    this.#cluster.leader()?.propose(encodeCommand(command), () => undefined);
    // A timeout here is not a failure, because a removed node never receives the write.
    const isApplied = (): boolean => (this.#node.appliedState()?.lastApplied ?? 0) > appliedBefore;
    await this.#cluster.runUntil(isApplied, APPLY_TIMEOUT_US);
    await this.#waitForMatch();
    this.#isActive = false;
    this.#process.deliver(() => {
      this.#subscription?.cancel();
      void this.#client.close();
    });
  }

  async #waitForMatch(): Promise<void> {
    requireInvariant(
      await this.#cluster.runUntil(() => this.#matchesNode(), LIVENESS_LIMIT_US),
      "Liveness",
      () => `a subscriber of ${this.#node.id} still shows ${describe(this.#status)}`,
    );
  }

  #matchesNode(): boolean {
    const view = this.#node.view();
    const applied = this.#node.appliedState();
    // A node that stays down has no status to compare.
    if (view === null || applied === null) return true;
    const status = this.#status;
    return (
      status?.role === view.role &&
      status.currentTerm === view.currentTerm &&
      status.leaderId === view.leaderId &&
      status.commitIndex === view.commitIndex &&
      status.lastLogIndex === view.lastLogIndex &&
      status.lastApplied === applied.lastApplied &&
      status.stateHash === applied.stateHash
    );
  }

  #subscribe(): void {
    const resumePosition = this.#subscription?.resume ?? null;
    this.#awaitsInitialState = true;
    // Without a resume position, the stream starts with the next event.
    this.#lastEventSequence = resumePosition?.sequence ?? null;
    let hasStreamEnded = false;
    const assertOpenAndRun = (handle: () => void): void => {
      requireInvariant(
        !hasStreamEnded,
        "Wire Sanity",
        () => "a stream delivered a message after it had ended",
      );
      handle();
    };
    this.#subscription = this.#client.subscribe(
      simAddress(this.#node.id),
      {
        onState: (status) =>
          assertOpenAndRun(() => this.#onState(status, resumePosition?.bootId ?? null)),
        onDelta: (changed) => assertOpenAndRun(() => this.#onDelta(changed)),
        onEvents: (events) => assertOpenAndRun(() => this.#onEvents(events)),
        onTick: () => assertOpenAndRun(() => undefined),
        onGap: (lost) => {
          assertOpenAndRun(() => {
            if (this.#lastEventSequence !== null) this.#lastEventSequence += lost;
          });
        },
        onDisconnect: () => {
          assertOpenAndRun(() => {
            hasStreamEnded = true;
            this.#subscribeLater();
          });
        },
      },
      { resume: resumePosition, eventBacklogMax: this.#random.pick(EVENT_BACKLOG_SIZES) },
    );
    const subscription = this.#subscription;
    this.#process.after(this.#random.exponential(SUBSCRIPTION_LIFETIME_MEAN_US) / 1000, () => {
      if (hasStreamEnded || this.#staysSubscribed) return;
      hasStreamEnded = true;
      subscription.cancel();
      this.#subscribeLater();
    });
  }

  #subscribeLater(): void {
    const afterMs = (1 + this.#random.exponential(RESUBSCRIBE_DELAY_MEAN_US)) / 1000;
    this.#process.after(afterMs, () => {
      if (this.#isActive) this.#subscribe();
    });
  }

  #onState(status: NodeStatus, resumedBootId: string | null): void {
    // A restarted node numbers its events from the beginning.
    if (this.#awaitsInitialState && status.bootId !== resumedBootId) this.#lastEventSequence = null;
    if (this.#awaitsInitialState && this.#lastEventSequence !== null) {
      this.#cluster.coverage.add("streamsFollowedOn");
    }
    this.#awaitsInitialState = false;
    this.#status = status;
  }

  #onDelta(changed: Partial<NodeStatus>): void {
    this.#requireInitialStateReceived();
    if (this.#status !== null) this.#status = { ...this.#status, ...changed };
  }

  #onEvents(events: readonly NodeEvent[]): void {
    this.#requireInitialStateReceived();
    for (const { sequence } of events) {
      const previousSequence = this.#lastEventSequence;
      requireInvariant(
        previousSequence === null || sequence === previousSequence + 1,
        "Wire Sanity",
        () =>
          `a subscriber of ${this.#node.id} got event ${sequence} after ${previousSequence ?? 0}`,
      );
      this.#lastEventSequence = sequence;
    }
    this.#cluster.coverage.add("eventsFollowed", events.length);
  }

  #requireInitialStateReceived(): void {
    requireInvariant(
      !this.#awaitsInitialState,
      "Wire Sanity",
      () => `the stream of ${this.#node.id} did not begin with a state`,
    );
  }
}

function describe(status: NodeStatus | null): string {
  if (status === null) return "nothing";
  const { role, currentTerm, commitIndex, lastApplied } = status;
  return `a ${role} of term ${currentTerm} at ${commitIndex}, with ${lastApplied} applied`;
}
