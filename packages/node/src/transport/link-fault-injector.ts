import type { LinkFault, NodeId } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";

type Direction = LinkFault["direction"];

/** Resolution of the random numbers for drop rates and jitter. */
const RANDOM_RESOLUTION = 1_000_000;

/** The delayed messages of one link, in the order in which they were sent. */
interface DelayQueue {
  readonly waiting: { dueMs: number; readonly deliver: () => void }[];
  timer: Timer | null;
  isDelivering: boolean;
}

/** Injected faults: drops and delays outgoing and incoming messages, per peer and direction. */
export class LinkFaultInjector {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #defaultDelayMs: number;
  #rules: readonly LinkFault[] = [];
  readonly #rulesByLink = new Map<string, LinkFault & { readonly jitterMs?: number }>();
  /** The delayed messages, by link. A link without delayed messages has no entry. */
  readonly #queues = new Map<string, DelayQueue>();

  /** @param delayMs the delay of the links that have no rule. */
  constructor(clock: Clock, random: Random, delayMs = 0) {
    this.#defaultDelayMs = delayMs;
    this.#clock = clock;
    this.#random = random;
  }

  get rules(): readonly LinkFault[] {
    return this.#rules;
  }

  /** Whether every message passes immediately, as it does without fault injection. */
  get isPassThrough(): boolean {
    return this.#rules.length === 0 && this.#queues.size === 0;
  }

  /** Replaces all rules. Messages delayed by the old rules are delivered by {@link flushDelayed}. */
  setRules(rules: readonly LinkFault[]): void {
    this.#rules = rules;
    this.#rulesByLink.clear();
    for (const rule of rules) this.#rulesByLink.set(linkKey(rule.peer, rule.direction), rule);
    const nowMs = this.#clock.nowMs();
    for (const { waiting } of this.#queues.values()) {
      for (const message of waiting) message.dueMs = nowMs;
    }
  }

  /** Delivers the messages delayed by the old rules, or drops them if their link is now cut. */
  flushDelayed(): void {
    const nowMs = this.#clock.nowMs();
    for (const [link, queue] of this.#queues) this.#deliverUntil(link, queue, nowMs);
  }

  /** Discards all delayed messages. */
  stop(): void {
    for (const { timer } of this.#queues.values()) timer?.cancel();
    this.#queues.clear();
  }

  /** Whether everything in that direction is dropped, including keep-alives. */
  isCut(peer: NodeId, direction: Direction): boolean {
    return this.#rulesByLink.get(linkKey(peer, direction))?.dropRate === 1;
  }

  /** Calls `deliver` now, later or never. Messages on one link keep their order. */
  apply(peer: NodeId, direction: Direction, deliver: () => void): void {
    const link = linkKey(peer, direction);
    const {
      dropRate = 0,
      delayMs = this.#defaultDelayMs,
      jitterMs = 0,
    } = this.#rulesByLink.get(link) ?? {};
    if (dropRate > 0 && this.#random.below(RANDOM_RESOLUTION) < dropRate * RANDOM_RESOLUTION) {
      return;
    }
    const queue = this.#queues.get(link);
    const jitterOffsetMs =
      jitterMs === 0
        ? 0
        : jitterMs * ((2 * this.#random.below(RANDOM_RESOLUTION)) / RANDOM_RESOLUTION - 1);
    if (queue === undefined && delayMs === 0) deliver();
    else {
      this.#enqueue(link, queue, {
        dueMs: this.#clock.nowMs() + delayMs + jitterOffsetMs,
        deliver,
      });
    }
  }

  #enqueue(
    link: string,
    existingQueue: DelayQueue | undefined,
    message: DelayQueue["waiting"][number],
  ): void {
    const queue = existingQueue ?? { waiting: [], timer: null, isDelivering: false };
    this.#queues.set(link, queue);
    queue.waiting.push(message);
    if (queue.timer === null && !queue.isDelivering) this.#schedule(link, queue);
  }

  #schedule(link: string, queue: DelayQueue): void {
    const first = queue.waiting[0];
    if (first === undefined) {
      this.#queues.delete(link);
      return;
    }
    const { dueMs } = first;
    queue.timer = this.#clock.after(Math.max(0, dueMs - this.#clock.nowMs()), () => {
      queue.timer = null;
      // Deliver all that are due. With one timer per message, a busy link would fall further and
      // further behind.
      this.#deliverUntil(link, queue, Math.max(dueMs, this.#clock.nowMs()));
    });
  }

  /**
   * Delivers the messages that are due by `untilMs`. Checks before each message whether the link is
   * cut, because delivering the previous one may have changed the rules.
   */
  #deliverUntil(link: string, queue: DelayQueue, untilMs: number): void {
    if (queue.isDelivering) return;
    queue.timer?.cancel();
    queue.timer = null;
    queue.isDelivering = true;
    for (let first = queue.waiting[0]; first !== undefined; first = queue.waiting[0]) {
      if (first.dueMs > untilMs) break;
      queue.waiting.shift();
      if (this.#rulesByLink.get(link)?.dropRate !== 1) first.deliver();
    }
    queue.isDelivering = false;
    if (this.#queues.get(link) === queue) this.#schedule(link, queue);
  }
}

function linkKey(peer: NodeId, direction: Direction): string {
  return `${direction} ${peer}`;
}
