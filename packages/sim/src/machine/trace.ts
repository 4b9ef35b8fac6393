import type { NodeId } from "@quorate/wire";
import { RunningHash } from "@quorate/wire/random";
import type { SimScheduler } from "./sim-scheduler.ts";

/** The number of events that a failure report shows. */
const RECENT_EVENTS_MAX = 50;

interface TraceEvent {
  readonly atUs: number;
  readonly kind: string;
  readonly nodeId: NodeId | null;
  readonly displayValue: unknown;
}

/**
 * Hashes every event of a simulation, so that tests can check that the same seed gives the same
 * run. Keeps the last events for failure reports.
 */
export class Trace {
  readonly #scheduler: SimScheduler;
  readonly #onEvent: ((line: string) => void) | null;
  readonly #hash = new RunningHash();
  readonly #recentEvents: TraceEvent[] = [];
  readonly #kindNumbers = new Map<string, number>();
  #count = 0;

  /** `onEvent`, unless null, is called with each event as one line. */
  constructor(scheduler: SimScheduler, onEvent: ((line: string) => void) | null) {
    this.#scheduler = scheduler;
    this.#onEvent = onEvent;
  }

  /** Events recorded so far. */
  get count(): number {
    return this.#count;
  }

  /**
   * Records an event. `content` is hashed. `displayValue` is only displayed, and must not be mutated
   * afterwards, because it may be formatted later.
   */
  record(
    kind: string,
    nodeId: NodeId | null,
    content: Uint8Array | string | number,
    displayValue: unknown = content,
  ): void {
    const atUs = this.#scheduler.nowUs;
    this.#hash.number(atUs);
    this.#hash.number(this.#kindNumber(kind));
    if (nodeId !== null) this.#hash.text(nodeId);
    if (typeof content === "number") this.#hash.number(content);
    else if (typeof content === "string") this.#hash.text(content);
    else this.#hash.bytes(content);
    const event = { atUs, kind, nodeId, displayValue };
    this.#recentEvents[this.#count % RECENT_EVENTS_MAX] = event;
    this.#count++;
    if (this.#onEvent !== null) this.#onEvent(formatEvent(event));
  }

  digest(): string {
    return this.#hash.digest();
  }

  /** The last events, oldest first, one line each. */
  lastEvents(): string[] {
    const oldestIndex = this.#count % RECENT_EVENTS_MAX;
    const ordered =
      this.#count <= RECENT_EVENTS_MAX
        ? this.#recentEvents
        : [...this.#recentEvents.slice(oldestIndex), ...this.#recentEvents.slice(0, oldestIndex)];
    return ordered.map(formatEvent);
  }

  #kindNumber(kind: string): number {
    const known = this.#kindNumbers.get(kind);
    if (known !== undefined) return known;
    const number = this.#kindNumbers.size;
    this.#kindNumbers.set(kind, number);
    return number;
  }
}

function formatEvent({ atUs, kind, nodeId, displayValue }: TraceEvent): string {
  const atMs = (atUs / 1000).toFixed(3).padStart(10);
  const text =
    typeof displayValue === "string"
      ? displayValue
      : JSON.stringify(displayValue, abbreviatingReplacer);
  return `${atMs} ms  ${(nodeId ?? "-").padEnd(3)} ${kind.padEnd(12)} ${text}`;
}

/** A JSON replacer that prints log entries as `index@term`, and byte arrays as their length. */
function abbreviatingReplacer(key: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (key === "entries" && Array.isArray(value)) {
    return value.map((entry: { index: number; term: number }) => `${entry.index}@${entry.term}`);
  }
  return value;
}
