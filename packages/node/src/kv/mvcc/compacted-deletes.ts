import { countWhile } from "../primitives/binary-search.ts";
import { keyText } from "../primitives/compare-bytes.ts";

/** These two limits bound the summary of compacted deletes to about 1 MiB. */
export const SPANS_MAX = 4096;
export const SPAN_KEY_BYTES = 128;
/**
 * The CPU cost, in work units (ports/work.ts), of recording one delete, including the amortized
 * cost of merging spans.
 */
export const SPAN_WORK = 30;

/** Keys from `first` to `last`, as {@link keyText} of their first {@link SPAN_KEY_BYTES}. */
export interface DeletedSpan {
  readonly first: string;
  readonly last: string;
  /** An upper bound on the revision of any compacted delete of these keys. */
  readonly revision: number;
  /** If the span stands for exactly one delete in that revision, its position there. */
  readonly sub: number | null;
}

/**
 * Summarizes the deletes that automatic compaction has discarded. A compacted put leaves its revision
 * in the key, but a delete leaves nothing, so this is needed to prove that a range did not change.
 * It may report a delete that never happened, but misses none. It affects no write, so it may differ
 * between members and is not part of the state hash.
 */
export class CompactedDeletes {
  #since: number;
  /** Sorted and disjoint. */
  #spans: DeletedSpan[];

  constructor(since = -1, spans: readonly DeletedSpan[] = []) {
    this.#since = since;
    this.#spans = [...spans];
  }

  /**
   * The summary covers the deletes from this revision on. It is the revision of the last
   * non-automatic compaction.
   */
  get since(): number {
    return this.#since;
  }

  get spans(): readonly DeletedSpan[] {
    return this.#spans;
  }

  forgetBefore(revision: number): void {
    if (revision <= this.#since) return;
    this.#since = revision;
    if (this.#spans.length > 0) this.#spans = this.#spans.filter((one) => one.revision >= revision);
  }

  /** Deletes may be added repeatedly, and in any order. */
  add(key: Uint8Array, revision: number, sub: number | null): void {
    const text = keyText(key.subarray(0, SPAN_KEY_BYTES));
    const spans = this.#spans;
    const at = countWhile(spans, ({ last }) => last < text);
    const span = spans[at];
    const added = {
      first: text,
      last: text,
      revision,
      sub: key.length < SPAN_KEY_BYTES ? sub : null,
    };
    if (span === undefined || span.first > text) spans.splice(at, 0, added);
    else if (revision > span.revision && span.first === span.last) spans[at] = added;
    else if (revision > span.revision || (revision === span.revision && sub !== span.sub)) {
      spans[at] = { ...span, revision, sub: null };
    }
    if (spans.length > SPANS_MAX) this.#spans = mergeSpans(spans);
  }

  /** The spans that may contain a key from `key` up to `end` (null: all). */
  within(key: Uint8Array, end: Uint8Array | null): readonly DeletedSpan[] {
    const start = keyText(key.subarray(0, SPAN_KEY_BYTES));
    const endText = end === null ? null : keyText(end);
    return this.#spans.slice(
      countWhile(this.#spans, ({ last }) => last < start),
      countWhile(this.#spans, ({ first }) => endText === null || first < endText),
    );
  }
}

interface Gap {
  /** The index of the span after the gap. */
  readonly next: number;
  /** The length of the prefix that the keys on its two sides share. */
  readonly shared: number;
}

/**
 * Chooses `count` of these consecutive gaps that will not be merged away, and removes them from
 * `closed`. Viewing the keys as a prefix tree, it first takes the gaps between subtrees, and then
 * an equal share within each subtree. A small subtree keeps all of its gaps, so the churn under one
 * prefix costs other prefixes no precision, whichever separator the keys use.
 */
function keepOpen(gaps: readonly Gap[], count: number, closed: Set<number>): void {
  if (count === 0) return;
  const depth = gaps.reduce((least, { shared }) => Math.min(least, shared), Infinity);
  const branches: Gap[][] = [[]];
  let left = count;
  for (const gap of gaps) {
    if (gap.shared > depth && count < gaps.length) branches.at(-1)?.push(gap);
    else if (left > 0) {
      closed.delete(gap.next);
      left -= 1;
      branches.push([]);
    }
  }
  for (const [at, branch] of branches.toSorted((a, b) => a.length - b.length).entries()) {
    const share = Math.min(branch.length, Math.floor(left / (branches.length - at)));
    keepOpen(branch, share, closed);
    left -= share;
  }
}

/** Closes half of the gaps between the spans. */
function mergeSpans(spans: readonly DeletedSpan[]): DeletedSpan[] {
  const gaps = spans.slice(1).map(({ first }, at) => {
    const previous = spans[at]?.last ?? "";
    let shared = 0;
    while (shared < previous.length && previous[shared] === first[shared]) shared += 1;
    return { next: at + 1, shared };
  });
  const closed = new Set(gaps.map(({ next }) => next));
  keepOpen(gaps, SPANS_MAX / 2, closed);
  const result: DeletedSpan[] = [];
  for (const [at, span] of spans.entries()) {
    const previous = closed.has(at) ? result.pop() : undefined;
    const revision = Math.max(previous?.revision ?? 0, span.revision);
    result.push(
      previous === undefined ? span : { ...previous, last: span.last, revision, sub: null },
    );
  }
  return result;
}
