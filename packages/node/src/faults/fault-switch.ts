import type { LinkFault, NodeId } from "@quorate/wire";
import { FAULTS_TTL_MAX_MS, LIMITS } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";

export type FaultsOutcome =
  | { readonly kind: "set"; readonly ttlMs: number }
  | { readonly kind: "refused"; readonly message: string };

export interface FaultSwitchOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly log: Log;
  readonly apply: (rules: readonly LinkFault[]) => void;
}

/** Maximum rules per request: more than both directions to every member of the largest cluster. */
const RULES_MAX_COUNT = LIMITS.faultRules.value;
const DELAY_MAX_MS = LIMITS.faultDelayMs.value;
/** After the machine resumes from suspension, expired faults last at most this much longer. */
const CHECK_INTERVAL_MS = 1000;

/** Injects faults into a node's links, and clears them when their TTL expires. */
export class FaultSwitch {
  readonly #options: FaultSwitchOptions;
  #expiry: Timer | null = null;
  #isStopped = false;
  #rules: readonly LinkFault[] = [];
  #aimed: readonly LinkFault[] = [];

  constructor(options: FaultSwitchOptions) {
    this.#options = options;
  }

  /** Replaces the current rules with `rules`, for `ttlMs`. */
  set(rules: readonly LinkFault[], ttlMs: number): FaultsOutcome {
    // No timer would clear them.
    if (this.#isStopped) return { kind: "refused", message: "the node is stopping" };
    const problem = this.#validate(rules, ttlMs);
    if (problem !== null) return { kind: "refused", message: problem };
    const { clock, log } = this.#options;
    this.#expiry?.cancel();
    this.#expiry = null;
    this.#apply(rules);
    if (rules.length === 0) {
      log.warn("link faults cleared by a client");
      return { kind: "set", ttlMs: 0 };
    }
    log.warn({ rules, ttlMs }, "link faults injected by a client");
    this.#waitUntil(clock.nowMs() + ttlMs);
    return { kind: "set", ttlMs };
  }

  /**
   * Sets link faults that have their own TTLs. A rule from {@link set} for the same link takes
   * precedence.
   */
  setAimed(links: readonly LinkFault[]): void {
    this.#aimed = links;
    this.#apply(this.#rules);
  }

  #apply(rules: readonly LinkFault[]): void {
    this.#rules = rules;
    const isFree = ({ peer, direction }: LinkFault): boolean =>
      !rules.some((rule) => rule.peer === peer && rule.direction === direction);
    this.#options.apply([...rules, ...this.#aimed.filter(isFree)]);
  }

  /** Waits in steps, because timers pause while the machine is suspended, but the TTL does not. */
  #waitUntil(endMs: number): void {
    const { clock, log } = this.#options;
    this.#expiry = clock.after(Math.min(endMs - clock.nowMs(), CHECK_INTERVAL_MS), () => {
      this.#expiry = null;
      if (clock.nowMs() < endMs) {
        this.#waitUntil(endMs);
        return;
      }
      log.warn("link faults expired");
      this.#apply([]);
    });
  }

  /** Rejects all further requests. The current faults stay in effect. */
  stop(): void {
    this.#isStopped = true;
    this.#expiry?.cancel();
  }

  #validate(rules: readonly LinkFault[], ttlMs: number): string | null {
    const { nodeId } = this.#options;
    if (rules.length > RULES_MAX_COUNT) {
      return `a request can have at most ${RULES_MAX_COUNT} rules`;
    }
    if (rules.length > 0 && (ttlMs <= 0 || ttlMs > FAULTS_TTL_MAX_MS)) {
      return `faults must last more than 0 and at most ${FAULTS_TTL_MAX_MS} ms`;
    }
    const links = rules.map(({ peer, direction }) => `${direction} ${peer}`);
    const twice = links.find((link, at) => links.indexOf(link) !== at);
    if (twice !== undefined) return `there are two rules for the link ${twice}`;
    if (rules.some(({ peer }) => peer === nodeId)) return `${nodeId} has no link to itself`;
    const isTooSlow = rules.some(({ delayMs }) => delayMs > DELAY_MAX_MS);
    return isTooSlow ? `a delay can be at most ${DELAY_MAX_MS} ms` : null;
  }
}
