import { isDeepStrictEqual } from "node:util";
import type { KeyRange } from "@quorate/wire";
import type { WatchMessage } from "../../service/watch/watch-hub.ts";
import type { ModelChange } from "../store/model-store.ts";
import { isIn } from "../store/model-store.ts";
import { requireInvariant } from "./invariant-violation.ts";
import type { StoreChecker } from "./store-checker.ts";
import { plain } from "./store-checker.ts";

/** Which changes are watched. */
export interface WatchedPart extends KeyRange {
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/**
 * What a client is told that watches some keys, at one node after the other: every change that the log
 * makes of them, once, in order, and each revision as a whole.
 */
export class WatchedChanges {
  readonly #client: string;
  readonly #store: StoreChecker;
  readonly #part: WatchedPart;
  /** Everything before this revision was told; 0: it has not begun. */
  #nextRevision = 0;
  /** Changes of the next revision that were told already. */
  #toldOfNext = 0;

  constructor(client: string, store: StoreChecker, part: WatchedPart) {
    this.#client = client;
    this.#store = store;
    this.#part = part;
  }

  /** Where another node has to go on. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /** A node tells changes from `startRevision` on, to a client that had seen `seenRevision`. */
  opened(startRevision: number, seenRevision: number): void {
    const isFirst = this.#nextRevision === 0;
    this.#require(
      isFirst ? startRevision > seenRevision : startRevision === this.#nextRevision,
      () => `begins at ${startRevision} after revision ${seenRevision}, not ${this.#nextRevision}`,
    );
    this.#nextRevision = startRevision;
    // What was not told whole is told from its beginning.
    this.#toldOfNext = 0;
  }

  /** `compactRevision` is the oldest revision that the node could read when it told this. */
  told({ revision, isPart, events }: WatchMessage, compactRevision: number): void {
    this.#require(
      revision >= this.#nextRevision - 1 && revision <= this.#store.model.revision,
      () => `was told of revision ${revision}, and had been told all before ${this.#nextRevision}`,
    );
    const due = this.#dueUntil(revision).slice(this.#toldOfNext);
    const expected = (isPart ? due.slice(0, events.length) : due).map(({ record }) => {
      const event = this.#store.model.eventOf(record, compactRevision);
      return this.#part.prevKv ? event : { ...event, prevKv: null };
    });
    const found = plain(events);
    this.#require(
      isDeepStrictEqual(found, expected),
      () =>
        `was told ${JSON.stringify(found)} up to revision ${revision}; the log makes it ` +
        JSON.stringify(expected),
    );
    const isSameRevision = this.#nextRevision === revision;
    this.#nextRevision = isPart ? revision : revision + 1;
    const toldOfRevision = events.filter(({ kv }) => kv.modRevision === revision).length;
    if (isPart) this.#toldOfNext = (isSameRevision ? this.#toldOfNext : 0) + toldOfRevision;
    else this.#toldOfNext = 0;
  }

  /** A node has forgotten what would come next. The client goes on where it can. */
  compacted(compactRevision: number): void {
    this.#require(
      this.#nextRevision < compactRevision && compactRevision <= this.#store.model.compactRevision,
      () => `was refused ${this.#nextRevision} by a node that knows ${compactRevision}`,
    );
    this.#nextRevision = compactRevision;
    this.#toldOfNext = 0;
  }

  /** Whether it was told everything up to `revision` that it is to be told. */
  hasAll(revision: number): boolean {
    return this.#dueUntil(revision).length <= this.#toldOfNext;
  }

  #dueUntil(revision: number): readonly ModelChange[] {
    const { noPut, noDelete } = this.#part;
    return this.#store.model
      .changesFrom(this.#nextRevision)
      .filter(
        ({ record }) =>
          record.modRevision <= revision &&
          isIn(this.#part, record.key) &&
          !(record.version === 0 ? noDelete : noPut),
      );
  }

  #require(condition: boolean, describe: () => string): void {
    requireInvariant(condition, "Watches Tell All", () => `${this.#client} ${describe()}`);
  }
}
