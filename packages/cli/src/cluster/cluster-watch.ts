import type { NodeId, NodeStatus } from "@quorate/wire";
import type { Subscription } from "@quorate/wire/client";
import type { QuorateClient } from "@quorate/wire/client";

import { connect } from "../connect.ts";
import type { ClusterReport } from "./cluster-report.ts";
import type { NodeAnswer, NodeObservation } from "./node-health.ts";
import { followNode } from "./follow-member.ts";
import { movesOf } from "./cluster-progress.ts";
import { reportCluster } from "./cluster-report.ts";
import type { Target } from "../shell/context.ts";
import type { KnownNode } from "./observe.ts";
import { answerOfFailure, observeNode } from "./node-answer.ts";
import { knownNodes, membersNotAsked, startOf } from "./observe.ts";
import type { PatienceLimits, Verdict } from "./patience.ts";
import { Patience } from "./patience.ts";

const RECONNECT_MS = 50;
const CONNECT_TIMEOUT_MS = 1_000;
const STATE_RATE_HZ = 50;
const MOVES_INTERVAL_MS = 250;

/**
 * Follows the state of every node over streams that stay open. So a change is seen at once, and not
 * only when somebody asks again.
 */
export class ClusterWatch {
  readonly #target: Target;
  readonly #client: QuorateClient;
  readonly #stateRateHz: number;
  readonly #answers: Map<string, NodeAnswer> = new Map();
  readonly #subscriptions: Map<string, Pick<Subscription, "cancel">> = new Map();
  readonly #reconnects: Map<string, NodeJS.Timeout> = new Map();
  readonly #listeners: Set<() => void> = new Set();
  /**
   * Once for all that came in a turn of the loop. A look takes a while on a busy machine: with one for each
   * state, the nodes that talk would keep this from hearing the others.
   */
  #tellSoon: NodeJS.Immediate | null = null;
  #isClosed = false;

  /** At most `stateRateHz` states of a node a second are told. */
  constructor(target: Target, stateRateHz: number = STATE_RATE_HZ) {
    this.#target = target;
    this.#stateRateHz = stateRateHz;
    const addresses = knownNodes(target).map((node) => node.address);
    this.#client = connect({
      endpoints: addresses,
      timeoutMs: CONNECT_TIMEOUT_MS,
      clientName: "quorate-watch",
    });
    for (const address of addresses) this.#subscribe(address, null);
  }

  /** The cluster as the newest state of each node tells it. */
  report(): ClusterReport {
    const known = knownNodes(this.#target).map((node) => this.#observe(node));
    const more = membersNotAsked(known).map((node) => this.#observe(node));
    return reportCluster([...known, ...more]);
  }

  /**
   * Whether every node has answered, or is known to be silent. Only then are the counts no guess.
   */
  hasHeardAll(): boolean {
    const mute = knownNodes(this.#target).filter(
      ({ local }) => local !== null && local.state !== "running",
    );
    const asked = [...this.#subscriptions.keys()];
    return asked.every(
      (address) => this.#answers.has(address) || mute.some((node) => node.address === address),
    );
  }

  #observe(node: KnownNode): NodeObservation {
    const answer = this.#answers.get(node.address) ?? { kind: "silent" };
    return observeNode(node, answer, answer.kind === "answered" ? null : startOf(node));
  }

  /**
   * Resolves with what `look` finds, as soon as it is not null; with null after `timeoutMs`.
   * `look` is called at once and after every change.
   */
  until<T>(
    look: (report: ClusterReport) => T | null,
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
        const found = look(this.report());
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
   * Like {@link until}, but waits as long as the nodes that are behind make progress. If nothing
   * was found, `verdict` says why it ended.
   */
  async whileMoving<T>(
    look: (report: ClusterReport) => T | null,
    limits: PatienceLimits,
    signal: AbortSignal | null,
  ): Promise<{ readonly found: T | null; readonly verdict: Verdict }> {
    const patience = new Patience(limits);
    for (;;) {
      const verdict = patience.judge(movesOf(this.report()));
      const leftMs =
        verdict === "wait" ? Math.min(MOVES_INTERVAL_MS, limits.longestMs ?? Infinity) : 0;
      const found = await this.until(look, leftMs, signal);
      if (found !== null || verdict !== "wait") return { found, verdict };
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#tellSoon !== null) clearImmediate(this.#tellSoon);
    for (const timer of this.#reconnects.values()) clearTimeout(timer);
    for (const subscription of this.#subscriptions.values()) subscription.cancel();
    await this.#client.close();
  }

  #subscribe(address: string, member: NodeId | null): void {
    const { cluster, endpoints } = this.#target;
    const options = {
      client: this.#client,
      address,
      member,
      endpoints: cluster === null ? endpoints : [],
      stream: { stateRateMaxHz: this.#stateRateHz },
    };
    const subscription = followNode(options, {
      onState: (status) => this.#learn(address, { kind: "answered", status }),
      onForwardedState: (forwarded) => this.#learn(address, { kind: "answered", ...forwarded }),
      onDelta: (changed) => this.#change(address, changed),
      onEvents: () => undefined,
      onTick: () => undefined,
      onGap: () => undefined,
      onDisconnect: (error) => this.#lose(address, member, error),
    });
    this.#subscriptions.set(address, subscription);
  }

  #learn(address: string, answer: NodeAnswer): void {
    this.#answers.set(address, answer);
    const members = answer.kind === "answered" ? answer.status.members : [];
    for (const member of members) {
      if (!this.#subscriptions.has(member.address)) this.#subscribe(member.address, member.id);
    }
    this.#tellSoon ??= setImmediate(() => {
      this.#tellSoon = null;
      for (const listener of this.#listeners) listener();
    });
  }

  #change(address: string, changed: Partial<NodeStatus>): void {
    const before = this.#answers.get(address);
    if (before?.kind !== "answered") return;
    this.#learn(address, { kind: "answered", status: { ...before.status, ...changed } });
  }

  #lose(address: string, member: NodeId | null, error: unknown): void {
    if (this.#isClosed) return;
    this.#learn(address, answerOfFailure(error));
    this.#reconnects.set(
      address,
      setTimeout(() => this.#subscribe(address, member), RECONNECT_MS),
    );
  }
}
