import type { WatchEvent, WatchRequest } from "@quorate/wire";
import { endOf, isOneKey, keyAfter } from "./key-range.ts";
import type { VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** The work of one step of the scan. */
const STEP_WORK = 20_000;
/** Limits of the events that are rebuilt, which make one message. */
const EVENTS_MAX = 1000;
const EVENT_BYTES_MAX: number = 2 * 1024 * 1024;

export type WatchedRange = Pick<WatchRequest, "key" | "rangeEnd" | "noPut" | "noDelete">;

/**
 * Proves, in steps, that a watch whose start revision was compacted automatically has missed nothing
 * up to {@link provenRevision} (decision 44). The start revision itself may have events, which are
 * rebuilt: etcd's clients resume a watch that never had an event from the last write before it began.
 */
export class IdleRange {
  readonly provenRevision: number;
  readonly #versions: VersionStore;
  readonly #watched: WatchedRange;
  readonly #start: number;
  readonly #end: Uint8Array | null;
  #nextKey: Uint8Array;
  /** The versions that the start revision put. */
  readonly #puts: number[] = [];
  /** Whether a watch of one key needs the summary of deletes, which is less exact than the key. */
  #mayBeDeleted = true;

  constructor(versions: VersionStore, watched: WatchedRange, start: number) {
    this.provenRevision = versions.compactRevision;
    this.#versions = versions;
    this.#watched = watched;
    this.#start = start;
    this.#end = isOneKey(watched) ? keyAfter(watched.key) : endOf(watched);
    this.#nextKey = watched.key;
  }

  /** Returns the events of the start revision once the proof is complete, and null until then. */
  step(): WatchEvent[] | "changed" | null {
    const versions = this.#versions;
    if (this.#start < versions.compactedDeletes.since) return "changed";
    // A later compaction may have freed the versions that were found.
    if (this.#puts.length > 0 && versions.compactRevision > this.provenRevision) return "changed";
    const endWork = versions.work + STEP_WORK;
    let stop = "end" as "end" | "changed" | "pause";
    versions.visitFrom(this.#nextKey, (slot) => {
      if (this.#end !== null && !versions.isBelow(slot, this.#end)) return false;
      if (!this.#isIdle(slot)) stop = "changed";
      else if (versions.work >= endWork) stop = "pause";
      if (stop === "pause") this.#nextKey = keyAfter(versions.keyOf(versions.newestOf(slot)));
      return stop === "end";
    });
    if (stop === "pause") return null;
    return stop === "changed" ? stop : this.#events();
  }

  #isIdle(slot: number): boolean {
    const versions = this.#versions;
    const version = versions.changeAt(slot, { revision: versions.compactRevision, sub: Infinity });
    if (version === NONE) return true;
    const { createRevision, modRevision, sub } = versions.fieldsOf(version);
    const isDeletion = versions.isDeletion(version);
    if (isOneKey(this.#watched) && !isDeletion) {
      this.#mayBeDeleted = createRevision >= this.#start && sub > 0;
    }
    if (this.#watched.noPut && !isDeletion && createRevision < this.#start) return true;
    if (modRevision !== this.#start) return modRevision < this.#start;
    versions.summarize(version, versions.compactedDeletes);
    if (!isDeletion && !this.#watched.noPut) this.#puts.push(version);
    return this.#puts.length <= EVENTS_MAX;
  }

  /** Call after the scan, because a sweep meanwhile moves deletes from the keys into the summary. */
  #events(): WatchEvent[] | "changed" {
    const versions = this.#versions;
    const bytes = this.#puts.reduce((sum, version) => sum + versions.bytesOf(version), 0);
    if (bytes > EVENT_BYTES_MAX) return "changed";
    const changes = this.#puts.map((version) => ({
      sub: versions.fieldsOf(version).sub,
      event: { type: "put", kv: versions.recordOf(version), prevKv: null } as WatchEvent,
    }));
    const spans = this.#mayBeDeleted
      ? versions.compactedDeletes.within(this.#watched.key, this.#end)
      : [];
    versions.work += spans.length;
    for (const { first, revision, sub } of spans) {
      if (revision < this.#start) continue;
      if (revision > this.#start || sub === null) return "changed";
      if (!this.#watched.noDelete) changes.push({ sub, event: deletionOf(first, revision) });
    }
    return changes.toSorted((one, other) => one.sub - other.sub).map(({ event }) => event);
  }
}

function deletionOf(text: string, modRevision: number): WatchEvent {
  const [key, value] = [Uint8Array.from(Buffer.from(text, "latin1")), new Uint8Array(0)];
  const kv = { key, value, createRevision: 0, modRevision, version: 0, lease: null };
  return { type: "delete", kv, prevKv: null };
}
