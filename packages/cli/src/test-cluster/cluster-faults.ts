import { setTimeout as sleep } from "node:timers/promises";
import { FAULTS_TTL_MAX_MS, type NodeStatus } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";
import type { QuorateClient } from "@quorate/client/lib";

import { cutsBetween, setCuts } from "../cluster/health/link-cuts.ts";
import { POLL_MS, ENABLE_LOGS_HINT, START_TIMEOUT_MS, type TestDaemon } from "./test-daemon.ts";

const LEADER_TIMEOUT_MS = 30_000;
const STATUS_TIMEOUT_MS = 1000;
const ROLES = ["leader", "follower"];

/**
 * Injects faults into a test's cluster. The methods are documented on `DaemonCluster`, which
 * exposes them to tests.
 */
export class ClusterFaults {
  readonly #daemons: readonly TestDaemon[];
  readonly #client: QuorateClient;
  /** The nodes on one side of the partition. Empty if there is no partition. */
  #partitionSide: readonly string[] = [];

  constructor(daemons: readonly TestDaemon[], client: QuorateClient) {
    this.#daemons = daemons;
    this.#client = client;
  }

  /**
   * Waits for an active leader, and resolves with its id. `timeout` is a number of ms as a string,
   * or "" for the default. A string is used because calls arrive from the test's process as JSON,
   * which cannot represent Infinity.
   */
  async leader(timeout = ""): Promise<string> {
    const timeoutMs = timeout === "" ? LEADER_TIMEOUT_MS : Number(timeout);
    if (!(timeoutMs >= 0)) throw new Error(`timeoutMs must be a number of ms, not ${timeout}`);
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const replies = await Promise.all(
        this.#runningDaemons().map(({ address }) =>
          this.#client.status(address, { timeoutMs: STATUS_TIMEOUT_MS }).catch(() => []),
        ),
      );
      const statuses = replies.flat();
      const leader = statuses.find((status) => this.#isActiveLeader(status, statuses));
      if (leader !== undefined) return leader.nodeId;
      if (performance.now() >= deadlineMs) {
        throw new Error(`no leader after ${timeoutMs} ms. ${this.#noLeaderAdvice()}`);
      }
      await sleep(POLL_MS);
    }
  }

  async kill(idOrRole: string): Promise<string> {
    const daemon = await this.#resolveDaemon(idOrRole);
    await daemon.terminate("SIGKILL");
    return daemon.id;
  }

  async restart(idOrRole: string): Promise<string> {
    const daemon = await this.#resolveDaemon(idOrRole);
    await daemon.shutDown();
    await daemon.start(this.#client);
    await this.#applyPartition([daemon]);
    return daemon.id;
  }

  async pause(idOrRole: string): Promise<string> {
    const daemon = await this.#resolveDaemon(idOrRole);
    daemon.setPaused(true);
    return daemon.id;
  }

  async resume(idOrRole: string): Promise<string> {
    if (ROLES.includes(idOrRole)) {
      const paused = this.#daemons.filter(({ state }) => state === "paused").map(({ id }) => id);
      throw new Error(
        `a paused node has no role: pass resume() the id that pause() resolved with (paused: ${paused.length > 0 ? paused.join(", ") : "none"})`,
      );
    }
    const daemon = await this.#resolveDaemon(idOrRole);
    daemon.setPaused(false);
    // Tell the node again which links to block, because the partition may have changed while it was
    // paused.
    await this.#applyPartition([daemon]);
    return daemon.id;
  }

  async partition(...nodes: readonly string[]): Promise<string[]> {
    const side = [...nodes];
    // Followers are chosen last, from the nodes that no other argument names.
    for (const isFollowerPass of [false, true]) {
      for (const [at, idOrRole] of nodes.entries()) {
        if ((idOrRole === "follower") === isFollowerPass) {
          side[at] = (await this.#resolveDaemon(idOrRole, side)).id;
        }
      }
    }
    if (side.length === 0 || new Set(side).size === this.#daemons.length) {
      throw new Error(
        'a partition needs two sides: name some of the nodes, as in partition("leader")',
      );
    }
    this.#partitionSide = [...new Set(side)];
    await this.#applyPartition(this.#runningDaemons());
    return side;
  }

  async heal(): Promise<void> {
    this.#partitionSide = [];
    await this.#applyPartition(this.#runningDaemons());
  }

  #runningDaemons(): TestDaemon[] {
    return this.#daemons.filter(({ state }) => state === "running");
  }

  /**
   * Whether a connected majority follows this leader. Reported roles alone are not enough: a
   * deposed leader still claims to lead for a moment, and followers that are cut off still report
   * their old leader.
   */
  #isActiveLeader(
    { nodeId, role, currentTerm, members }: NodeStatus,
    statuses: readonly NodeStatus[],
  ): boolean {
    const voters = members.filter(({ voter }) => voter).map(({ id }) => id);
    const following = statuses.filter(
      (other) =>
        other.leaderId === nodeId &&
        other.currentTerm === currentTerm &&
        voters.includes(other.nodeId) &&
        this.#areConnected(other.nodeId, nodeId),
    );
    return role === "leader" && following.length > voters.length / 2;
  }

  #areConnected(one: string, other: string): boolean {
    return this.#partitionSide.includes(one) === this.#partitionSide.includes(other);
  }

  /**
   * Resolves a node id, `leader` or `follower` to its daemon. `follower` picks a running node that
   * is on the leader's side of any partition and is not in `excludedIds`.
   */
  async #resolveDaemon(idOrRole: string, excludedIds: readonly string[] = []): Promise<TestDaemon> {
    const id = ROLES.includes(idOrRole) ? await this.leader() : idOrRole;
    const found =
      idOrRole === "follower"
        ? this.#runningDaemons().find(
            (one) =>
              one.id !== id && !excludedIds.includes(one.id) && this.#areConnected(one.id, id),
          )
        : this.#daemons.find((one) => one.id === id);
    if (found !== undefined) return found;
    const ids = this.#daemons.map((one) => one.id).join(", ");
    throw new Error(
      idOrRole === "follower"
        ? `no follower is left to choose: name one of ${ids}`
        : `${JSON.stringify(idOrRole)} is not a node: name one of ${ids}, or leader or follower`,
    );
  }

  async #applyPartition(daemons: readonly TestDaemon[]): Promise<void> {
    const otherSide = this.#daemons
      .map(({ id }) => id)
      .filter((id) => !this.#partitionSide.includes(id));
    const blockedLinks = cutsBetween([this.#partitionSide, otherSide]);
    const deadlineMs = performance.now() + START_TIMEOUT_MS;
    const send = async (daemon: TestDaemon): Promise<void> => {
      for (;;) {
        const [outcome] = await setCuts(this.#client, [daemon], blockedLinks, FAULTS_TTL_MAX_MS);
        const error = outcome?.error ?? null;
        if (error === null) return;
        // Retry on connection errors. For a request to one specific node, the client makes only one
        // connection attempt, and on a busy machine that attempt can time out.
        const isConnectionFailure = error.attempts.every(
          (one) => one.error instanceof ConnectionError,
        );
        if (!isConnectionFailure || daemon.state !== "running" || performance.now() > deadlineMs) {
          throw new Error(
            `${daemon.id} did not confirm the state of its links (${error.message}). ${ENABLE_LOGS_HINT}`,
          );
        }
        await sleep(POLL_MS);
      }
    };
    // Wait for every node even if one fails, so that a late retry cannot overwrite the next
    // partition or heal.
    const results = await Promise.allSettled(daemons.map((daemon) => send(daemon)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  #noLeaderAdvice(): string {
    const remedies = this.#daemons.flatMap(({ id, state }) =>
      state === "running" ? [] : [`${state === "down" ? "restart" : "resume"}("${id}")`],
    );
    if (this.#partitionSide.length > 0) remedies.push("heal()");
    if (remedies.length === 0) return ENABLE_LOGS_HINT;
    return `A majority must be running and connected. Try ${remedies.join(", ")}`;
  }
}
