import type { WatchEvents } from "../../protocol/client-messages.ts";
import type { WatchEvent } from "../../protocol/store.ts";
import { storedRecord } from "./stored-record.ts";
import type { KeyEvent, WatchChange } from "./watch-options.ts";

/** Approximate memory overhead of an event, in addition to its keys and values. */
const EVENT_BYTES = 400;

/** Groups the events of each revision into one change. They may arrive in several messages. */
export class ChangeCollector {
  /** The first revision that has not been delivered completely, or 0 if it is not known yet. */
  nextRevision: number;
  readonly #deliver: (change: WatchChange, bytes: number) => void;
  #events: KeyEvent[] = [];
  #bytes = 0;

  constructor(startRevision: number, deliver: (change: WatchChange, bytes: number) => void) {
    this.nextRevision = startRevision;
    this.#deliver = deliver;
  }

  /** Size of the buffered events of an incomplete revision. */
  get bytes(): number {
    return this.#bytes;
  }

  add({ revision, isPart, events }: WatchEvents): void {
    for (const event of events) this.#add(event);
    if (isPart) return;
    this.#complete();
    this.nextRevision = Math.max(this.nextRevision, revision + 1);
  }

  /** Discards an incomplete revision. The next stream sends it again from its start. */
  drop(): void {
    this.#events = [];
    this.#bytes = 0;
  }

  #add({ type, kv, prevKv }: WatchEvent): void {
    const { modRevision } = kv;
    if (modRevision < this.nextRevision) return;
    if (modRevision > this.nextRevision) this.#complete();
    this.nextRevision = modRevision;
    const before = prevKv === null ? null : storedRecord(prevKv);
    this.#events.push({ type, kv: storedRecord(kv), prevKv: before });
    const valueBytes = kv.value.byteLength + (prevKv?.value.byteLength ?? 0);
    this.#bytes += EVENT_BYTES + 2 * kv.key.byteLength + valueBytes;
  }

  #complete(): void {
    if (this.#events.length === 0) return;
    const change = { revision: this.nextRevision, events: this.#events };
    const bytes = this.#bytes;
    this.drop();
    this.nextRevision += 1;
    this.#deliver(change, bytes);
  }
}
