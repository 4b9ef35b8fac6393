import type { WatchEvents } from "../../protocol/client-messages.ts";
import type { WatchEvent } from "../../protocol/store.ts";
import { storedRecord } from "./stored-record.ts";
import type { KeyEvent, WatchChange } from "./watch-options.ts";

/** What an event takes in memory beside its bytes, roughly. */
const EVENT_BYTES = 400;

/** Makes one value of all events of a revision, which may come in several messages. */
export class ChangeCollector {
  /** The first revision that was not handed over as a whole; 0: none was told yet. */
  nextRevision: number;
  readonly #hand: (change: WatchChange, bytes: number) => void;
  #events: KeyEvent[] = [];
  #bytes = 0;

  constructor(startRevision: number, hand: (change: WatchChange, bytes: number) => void) {
    this.nextRevision = startRevision;
    this.#hand = hand;
  }

  /** Of the events that still wait for others of their revision. */
  get bytes(): number {
    return this.#bytes;
  }

  add({ revision, isPart, events }: WatchEvents): void {
    for (const event of events) this.#add(event);
    if (isPart) return;
    this.#complete();
    this.nextRevision = Math.max(this.nextRevision, revision + 1);
  }

  /** What is left of a revision will be told again from its beginning. */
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
    this.#hand(change, bytes);
  }
}
