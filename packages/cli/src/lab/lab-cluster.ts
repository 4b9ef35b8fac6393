import { setTimeout as sleep } from "node:timers/promises";
import type { AimedFault, DescribedEntry, Gate, NodeId, NodeStatus } from "@quorate/wire";
import { FAULTS_TTL_MAX_MS } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { connect } from "../connection/connect.ts";
import { CommandError } from "../shell/errors.ts";
import { cutsBetween, type LinkCut, linkFaultsForNode } from "../cluster/health/link-cuts.ts";
import type { ClusterSetup, Daemons } from "./daemons.ts";
import type { NodeLogView } from "./log-picture.ts";

/**
 * A gate is an injected fault that filters messages. By default, it drops every message of the
 * given type that the node sends.
 */
export type GateOptions = Partial<Gate> & Pick<Gate, "message">;

export type ObservedNode = NodeStatus & { readonly entries: readonly DescribedEntry[] };

interface Polling {
  readonly timeoutMs: number;
  readonly intervalMs: number;
}

/** Timeout for a step that normally takes a second or two. */
const STEP_TIMEOUT_MS = 30_000;
const POLLING: Polling = { timeoutMs: STEP_TIMEOUT_MS, intervalMs: 40 };
/**
 * Used when the nodes run slowed down (`isSlow`). Election timers then expire on their own at
 * random times, so an election may take many rounds.
 */
const SLOW_POLLING: Polling = { timeoutMs: 180_000, intervalMs: 200 };
const LOG_TAIL_ENTRIES = 16;

/**
 * Observes and controls the cluster of a scripted Raft lesson. The script decides which node starts
 * an election: each node's outgoing pre-votes are dropped until the script lets that node campaign.
 * With `isBasicRaft`, pre-voting is disabled, so the script instead forces the chosen node's
 * election timer to expire.
 */
export class LabCluster {
  readonly daemons: Daemons;
  readonly #signal: AbortSignal;
  readonly #observed = new Map<NodeId, ObservedNode>();
  #cutLinks: readonly LinkCut[] = [];
  #delayMs = 0;
  #clients: QuorateClient[] = [];

  constructor(daemons: Daemons, signal: AbortSignal) {
    this.daemons = daemons;
    this.#signal = signal;
  }

  get isBasicRaft(): boolean {
    return this.daemons.setup.isBasicRaft === true;
  }

  get isSlow(): boolean {
    return this.daemons.setup.isSlow === true;
  }

  get #polling(): Polling {
    return this.isSlow ? SLOW_POLLING : POLLING;
  }

  /** The running nodes, as of the last refresh. */
  get nodes(): ObservedNode[] {
    return this.daemons.runningIds.map((id) => this.node(id));
  }

  get logViews(): NodeLogView[] {
    const { ids, runningIds } = this.daemons;
    return ids.map((id) => ({ ...this.node(id), isUp: runningIds.includes(id) }));
  }

  /** The client used for requests to a specific node. */
  get inspectionClient(): QuorateClient {
    return this.#clients[0] ?? this.client("n1");
  }

  node(id: NodeId): ObservedNode {
    const seen = this.#observed.get(id);
    if (seen === undefined) throw new Error(`${id} has not reported its status yet`);
    return seen;
  }

  /** Creates a client whose first endpoint is `id`. */
  client(id: NodeId, sessions = true): QuorateClient {
    const client = connect({
      endpoints: [this.daemons.addressOf(id)],
      timeoutMs: STEP_TIMEOUT_MS,
      clientName: "quorate-lab",
      sessions,
    });
    this.#clients.push(client);
    return client;
  }

  /** Starts a new cluster, without a leader. */
  async begin(setup: ClusterSetup): Promise<void> {
    this.#cutLinks = [];
    this.#delayMs = 0;
    // On a very busy machine, a node may start an election before its pre-votes are blocked. If so,
    // start over.
    await this.poll("all nodes start without an election", async () => {
      await this.close();
      await this.daemons.reset(setup);
      this.#signal.throwIfAborted();
      await Promise.all(this.daemons.ids.map((id) => this.start(id)));
      await this.refresh();
      return this.nodes.every(
        ({ currentTerm }) => currentTerm === (setup.initialState?.currentTerm ?? 0),
      );
    });
  }

  /** Starts a node with its existing data. */
  async start(id: NodeId): Promise<void> {
    this.daemons.start(id);
    await this.poll(`${id} starts`, async () => {
      if (!this.isBasicRaft) await this.gate(id, { message: "PreVote" });
      await this.#refreshNode(id);
      return true;
    });
  }

  async kill(id: NodeId): Promise<void> {
    await this.#refreshNode(id);
    await this.daemons.kill(id);
  }

  /**
   * Injects a fault into node `id`, and resolves with a function that removes the fault. `aim`
   * activates a fault for the given number of milliseconds, and 0 removes the fault.
   */
  async injectFault(id: NodeId, fault: AimedFault): Promise<() => Promise<void>> {
    const node = this.inspectionClient.inspect(this.daemons.addressOf(id));
    await node.aim(fault, FAULTS_TTL_MAX_MS);
    return () => node.aim(fault, 0);
  }

  /** Installs a gate on node `id`. Resolves with a function that removes it. */
  gate(id: NodeId, options: GateOptions): Promise<() => Promise<void>> {
    if (options.action === "crash") this.daemons.processOf(id).treatExitAsExpected();
    const matchAll = { peer: null, index: null, commit: null, term: null };
    return this.injectFault(id, {
      kind: "gate",
      action: "drop",
      direction: "to",
      ...matchAll,
      ...options,
    });
  }

  /** Removes the gates that drop these nodes' pre-votes, so that the nodes can start elections. */
  async letCampaign(...ids: readonly NodeId[]): Promise<void> {
    for (const id of ids) await (await this.gate(id, { message: "PreVote" }))();
  }

  /**
   * Lets `id` start an election, by removing the gate that drops its pre-votes. A subclass
   * overrides this method to support basic Raft, which has no pre-votes.
   */
  campaign(id: NodeId): Promise<void> {
    return this.letCampaign(id);
  }

  /**
   * Expires the election timer of `id`. Waits for its peer connections first, because it sends its
   * vote requests only once.
   */
  async forceElectionTimeout(id: NodeId): Promise<void> {
    await this.until(`${id} is connected`, () =>
      this.nodes.every(({ nodeId, peers }) =>
        peers.every(
          (peer) =>
            peer.connected ||
            ![nodeId, peer.id].includes(id) ||
            !this.daemons.runningIds.includes(peer.id),
        ),
      ),
    );
    await this.inspectionClient.inspect(this.daemons.addressOf(id)).expireTimer();
  }

  /** Lets `id` campaign until it has won. */
  async elect(id: NodeId): Promise<void> {
    await this.campaign(id);
    await this.until(`${id} is elected`, () => this.node(id).role === "leader");
  }

  /** Partitions these nodes from all others. With no arguments, heals the partition. */
  cutOff(...isolatedIds: readonly NodeId[]): Promise<void> {
    this.#cutLinks = cutsBetween([
      isolatedIds,
      this.daemons.ids.filter((id) => !isolatedIds.includes(id)),
    ]);
    return this.applyLinkFaults();
  }

  /**
   * Tells the running nodes which peer connections to block for the current partition, and to delay
   * messages on all other peer connections by `delayMs`.
   */
  protected async applyLinkFaults(delayMs: number = this.#delayMs): Promise<void> {
    const { daemons } = this;
    this.#delayMs = delayMs;
    await Promise.all(
      daemons.runningIds.map((id) => {
        const cuts = linkFaultsForNode(id, this.#cutLinks);
        const delays = daemons.ids
          .filter((peer) => delayMs > 0 && peer !== id && !cuts.some((cut) => cut.peer === peer))
          .map((peer) => ({ peer, direction: "to", dropRate: 0, delayMs }) as const);
        return this.inspectionClient.setFaults(
          daemons.addressOf(id),
          [...cuts, ...delays],
          FAULTS_TTL_MAX_MS,
        );
      }),
    );
  }

  /**
   * Waits until the nodes in `ids` have applied the whole log of `leader`, and the leader knows
   * that they have stored that log. `ids` defaults to all running members.
   */
  untilCaughtUp(leader: NodeId, ids?: readonly NodeId[]): Promise<void> {
    return this.until(`the nodes catch up with ${leader}`, () => {
      const { lastLogIndex, members, peers } = this.node(leader);
      const awaitedIds = ids ?? members.map(({ id }) => id);
      return this.nodes.every(
        ({ nodeId, lastApplied }) =>
          !awaitedIds.includes(nodeId) ||
          (lastApplied === lastLogIndex &&
            peers.every(({ id, matchIndex }) => id !== nodeId || matchIndex === lastLogIndex)),
      );
    });
  }

  /** Polls all nodes until `condition` returns true. */
  until(description: string, condition: () => boolean): Promise<void> {
    return this.poll(description, async () => {
      await Promise.all(this.daemons.runningIds.map((id) => this.#refreshNode(id)));
      return condition();
    });
  }

  refresh(): Promise<void> {
    return this.until("all nodes reply", () => true);
  }

  /**
   * Retries until `attempt` returns true, ignoring request errors: a node may be starting or
   * exiting.
   */
  async poll(description: string, attempt: () => Promise<boolean>): Promise<void> {
    let lastRequestError = "";
    const endMs = performance.now() + this.#polling.timeoutMs;
    for (let isLastAttempt = false; !isLastAttempt;) {
      // Always try once more after the deadline, because it may have passed while this process was
      // suspended with Ctrl-Z.
      isLastAttempt = performance.now() >= endMs;
      this.#signal.throwIfAborted();
      try {
        if (await attempt()) return;
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        lastRequestError = error.message;
      }
      await sleep(this.#polling.intervalMs);
    }
    const why = [this.daemons.lastError, lastRequestError].filter((text) => text !== "");
    throw new CommandError("checkFailed", `timed out waiting until ${description}`, { why });
  }

  async close(): Promise<void> {
    const clients = this.#clients;
    this.#clients = [];
    await Promise.all(clients.map((client) => client.close()));
  }

  async #refreshNode(id: NodeId): Promise<void> {
    const address = this.daemons.addressOf(id);
    const status = await this.inspectionClient.status(address);
    const entries = await this.inspectionClient
      .inspect(address)
      .log(LOG_TAIL_ENTRIES, status.lastLogIndex);
    this.#observed.set(id, { ...status, entries });
  }
}
