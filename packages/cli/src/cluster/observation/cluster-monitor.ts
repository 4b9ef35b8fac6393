import type { QuorateClient } from "@quorate/client/lib";
import { denialCode } from "@quorate/client/credentials";

import { connect } from "../../connection/connect.ts";
import { permittedEndpoints } from "../../connection/connection-settings.ts";
import type { ClusterReport } from "../health/report-types.ts";
import type { NodeAnswer, NodeObservation } from "../health/node-health.ts";
import { replaceDirectConnectionErrors } from "./balanced-endpoint.ts";
import { ClusterSubscriber, type NodeUpdate } from "./cluster-subscriber.ts";
import { progressFingerprint } from "../health/cluster-progress.ts";
import { reportCluster } from "../health/cluster-report.ts";
import { type KnownNode, knownNodes, unqueriedMembers, localStartProgress } from "./observe.ts";
import { classifyFailure, observeNode } from "./node-answer.ts";
import {
  type ProgressLimits,
  type ProgressState,
  ProgressTimeout,
} from "../../connection/progress-timeout.ts";
import type { Target } from "../target.ts";

const RECONNECT_MS = 50;
/** Reconnect more slowly after a refused login, because each attempt makes the node hash a password. */
const DENIED_RECONNECT_MS = 1_000;
const POLL_MS = 200;
const CONNECT_TIMEOUT_MS = 1_000;
const STATE_RATE_HZ = 50;
const PROGRESS_CHECK_INTERVAL_MS = 250;

/** Subscribes to the status of every node, so that changes are seen at once, without polling. */
export class ClusterMonitor {
  readonly #target: Target;
  readonly #client: QuorateClient;
  readonly #subscriber: ClusterSubscriber;
  readonly #latestAnswerByAddress: Map<string, NodeAnswer> = new Map();
  readonly #pollTimers: Map<string, NodeJS.Timeout> = new Map();
  readonly #listeners: Set<() => void> = new Set();
  /**
   * Set while a notification is scheduled. Listeners are notified at most once per turn of the
   * event loop, because each listener builds a report, which is slow on a busy machine. If every
   * update caused a report, one node's flood of updates would leave no time to read the other
   * nodes' updates.
   */
  #pendingNotification: NodeJS.Immediate | null = null;
  #isClosed = false;

  /** Each node sends at most `stateRateHz` updates per second. */
  constructor(target: Target, stateRateHz: number = STATE_RATE_HZ) {
    this.#target = { ...target, endpoints: permittedEndpoints(target.endpoints) };
    const addresses = knownNodes(this.#target).map((node) => node.address);
    this.#client = connect({
      endpoints: addresses,
      timeoutMs: CONNECT_TIMEOUT_MS,
      clientName: "quorate-watch",
    });
    this.#subscriber = new ClusterSubscriber({
      client: this.#client,
      endpoints: target.cluster === null ? this.#target.endpoints : [],
      stateRateMaxHz: stateRateHz,
      onUpdate: (address, update) => this.#onUpdate(address, update),
      onDisconnect: (address, error) => this.#onDisconnect(address, error),
    });
    for (const address of addresses) this.#subscriber.follow(address, null);
  }

  /** A report built from each node's latest status. */
  report(): ClusterReport {
    const observations = this.observations();
    const report = reportCluster(observations);
    const reachesMembersDirectly =
      this.#target.cluster !== null ||
      report.members.some(({ address }) => this.repliesDirectly(address));
    return reachesMembersDirectly
      ? report
      : reportCluster(replaceDirectConnectionErrors(observations));
  }

  /** Each node's latest answer, including those of nodes that belong to another cluster. */
  observations(): NodeObservation[] {
    const known = knownNodes(this.#target).map((node) => this.#observe(node));
    return [...known, ...unqueriedMembers(known).map((node) => this.#observe(node))];
  }

  /**
   * Whether the node at `address` replies over a direct connection. False if its status was only
   * relayed by another node.
   */
  repliesDirectly(address: string): boolean {
    const answer = this.#latestAnswerByAddress.get(address);
    return answer?.kind === "answered" && answer.via === undefined;
  }

  /**
   * Whether every node has replied or is known to be unavailable. Until then, the report may count
   * too few nodes as up.
   */
  hasObservedAll(): boolean {
    const stopped = knownNodes(this.#target).filter(
      ({ localProcess }) => localProcess !== null && localProcess.state !== "running",
    );
    return this.#subscriber.addresses.every(
      (address) =>
        this.#latestAnswerByAddress.has(address) ||
        stopped.some((node) => node.address === address),
    );
  }

  #observe(node: KnownNode): NodeObservation {
    const answer = this.#latestAnswerByAddress.get(node.address) ?? { kind: "silent" };
    return observeNode(node, answer, answer.kind === "answered" ? null : localStartProgress(node));
  }

  /**
   * Resolves with the first non-null result of `check`, or with null after `timeoutMs`. Calls
   * `check` at once and after every change.
   */
  until<T>(
    check: (report: ClusterReport) => T | null,
    timeoutMs: number,
    signal: AbortSignal | null,
  ): Promise<T | null> {
    return new Promise((resolve, reject) => {
      const finish = (settle: () => void): void => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", onAbort);
        this.#listeners.delete(onChange);
        settle();
      };
      const onChange = (): void => {
        const found = check(this.report());
        if (found !== null) finish(() => resolve(found));
      };
      const onAbort = (): void => finish(() => reject(signal?.reason as Error));
      const timer = setTimeout(() => finish(() => resolve(null)), timeoutMs);
      if (signal?.aborted === true) {
        onAbort();
        return;
      }
      signal?.addEventListener("abort", onAbort);
      this.#listeners.add(onChange);
      onChange();
    });
  }

  /**
   * Like {@link until}, but keeps waiting as long as lagging nodes are catching up. If the wait
   * gives up, `result` is null and `state` gives the reason.
   */
  async untilOrStalled<T>(
    check: (report: ClusterReport) => T | null,
    limits: ProgressLimits,
    signal: AbortSignal | null,
  ): Promise<{ readonly result: T | null; readonly state: ProgressState }> {
    const timeout = new ProgressTimeout(limits);
    for (;;) {
      const state = timeout.check(progressFingerprint(this.report()));
      const waitMs =
        state === "wait" ? Math.min(PROGRESS_CHECK_INTERVAL_MS, limits.totalMs ?? Infinity) : 0;
      const result = await this.until(check, waitMs, signal);
      if (result !== null || state !== "wait") return { result, state };
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#pendingNotification !== null) clearImmediate(this.#pendingNotification);
    for (const timer of this.#pollTimers.values()) clearTimeout(timer);
    this.#subscriber.stop();
    await this.#client.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #onUpdate(address: string, update: NodeUpdate): void {
    const previousAnswer = this.#latestAnswerByAddress.get(address);
    if (update.kind === "state") {
      this.#record(address, { ...update, kind: "answered" });
    } else if (update.kind === "delta" && previousAnswer?.kind === "answered") {
      this.#record(address, {
        kind: "answered",
        status: { ...previousAnswer.status, ...update.changed },
      });
    }
  }

  #record(address: string, answer: NodeAnswer): void {
    this.#latestAnswerByAddress.set(address, answer);
    // The subscriber may not know every member in a status that was polled, or relayed by another
    // node. Subscribe to those members too.
    const members = answer.kind === "answered" ? answer.status.members : [];
    for (const member of members) this.#subscriber.follow(member.address, member.id, true);
    this.#pendingNotification ??= setImmediate(() => {
      this.#pendingNotification = null;
      for (const listener of this.#listeners) listener();
    });
  }

  /** Returns the delay in milliseconds before subscribing again, or null to stop subscribing. */
  #onDisconnect(address: string, error: Error): number | null {
    const denial = denialCode(error);
    if (denial === "permissionDenied") {
      void this.#poll(address);
      return null;
    }
    this.#record(address, classifyFailure(error));
    return denial === null ? RECONNECT_MS : DENIED_RECONNECT_MS;
  }

  /** Polls as a fallback: subscribing needs the `monitor` role, but every user may request a status. */
  async #poll(address: string): Promise<void> {
    const answer = await this.#client
      .status(address)
      .then((status): NodeAnswer => ({ kind: "answered", status }), classifyFailure);
    if (this.#isClosed) return;
    this.#record(address, answer);
    const timer = setTimeout(() => void this.#poll(address), POLL_MS);
    this.#pollTimers.set(address, timer);
  }
}
