/**
 * The searches represent each operation as a table row with a list of terms. Each term concerns one
 * key, which is one cell of the state. A row's terms are ordered by kind: {@link TERM_GUARD},
 * {@link TERM_UNLESS}, {@link TERM_EFFECT}.
 */

/** A precondition: the cell must match the term's value and revision. */
export const TERM_GUARD = 0;
/** A failed condition: at least one of the row's terms of this kind must not match. */
export const TERM_UNLESS = 1;
/** The cell is set to this value. */
export const TERM_EFFECT = 2;

/** As a value: the key does not exist. Values of the history are numbered from 0. */
export const ABSENT = -1;
/** As a guard's value: the key exists, with any value. */
export const PRESENT = -2;
/** As a cell's value: unknown, possibly absent. The first read determines it. */
export const ANYTHING = -3;
/** As a guard's value: no state can match. */
export const IMPOSSIBLE = -4;

/** As a term's revision: none is known. */
export const NO_REVISION = -1;

/**
 * Encodes a revision that is only known to be greater than `bound`. The result is negative, which
 * distinguishes it from an exact revision. An absent key always has such a lower bound, taken from
 * its earlier revisions.
 */
export function aboveRevision(bound: number): number {
  return -1 - bound;
}

function boundOf(revision: number): number {
  return revision >= 0 ? revision : -1 - revision;
}

/**
 * The operations of a history, one per row, with a growable typed array for each column. The rows
 * of a partition (group of keys) are contiguous and sorted by call time.
 */
export class OperationTable {
  rows = 0;
  terms = 0;
  /** The index of the row's operation in the history. */
  source: Int32Array = new Int32Array(1024);
  call: Float64Array = new Float64Array(1024);
  /** The time by which the operation took effect, or Infinity if it may never have. */
  end: Float64Array = new Float64Array(1024);
  /** 1 if the row must appear in the linearization order, 0 if it is optional. */
  required: Uint8Array = new Uint8Array(1024);
  /** 1 if the row never changes the state. */
  readOnly: Uint8Array = new Uint8Array(1024);
  /** The log position, or -1 if there is none. */
  position: Float64Array = new Float64Array(1024);
  /**
   * The revision that a write produced or a read observed, or -1 if there is none. If the history's
   * revisions exceed 32 bits, their ranks are stored instead.
   */
  revision: Int32Array = new Int32Array(1024);
  /** The index of the row's first term. Its terms end where the next row's begin. */
  firstTerm: Int32Array = new Int32Array(1025);
  /**
   * The cells that a range read covers, or -1 for other rows. The read is valid only if it has a
   * guard term for every existing key in that range.
   */
  rangeFrom: Int32Array = new Int32Array(1024);
  rangeTo: Int32Array = new Int32Array(1024);
  /**
   * A transaction with an unknown outcome can have one row per branch. This is the row of the other
   * branch, or -1. At most one of the two can appear in the linearization order.
   */
  otherBranch: Int32Array = new Int32Array(1024);

  termKind: Uint8Array = new Uint8Array(2048);
  termCell: Int32Array = new Int32Array(2048);
  termValue: Int32Array = new Int32Array(2048);
  termRevision: Int32Array = new Int32Array(2048);

  /** Starts a new row. Later calls of `addTerm` add to it. */
  addRow(source: number, call: number, end: number): number {
    if (this.rows === this.source.length) this.#growRows();
    const row = this.rows++;
    this.source[row] = source;
    this.call[row] = call;
    this.end[row] = end;
    this.required[row] = end === Infinity ? 0 : 1;
    this.readOnly[row] = 1;
    this.position[row] = -1;
    this.revision[row] = NO_REVISION;
    this.rangeFrom[row] = -1;
    this.rangeTo[row] = -1;
    this.otherBranch[row] = -1;
    this.firstTerm[row] = this.terms;
    this.firstTerm[row + 1] = this.terms;
    return row;
  }

  addTerm(kind: number, cell: number, value: number, revision: number): void {
    if (this.terms === this.termKind.length) this.#growTerms();
    const term = this.terms++;
    this.termKind[term] = kind;
    this.termCell[term] = cell;
    this.termValue[term] = value;
    this.termRevision[term] = revision;
    this.firstTerm[this.rows] = this.terms;
    if (kind === TERM_EFFECT) this.readOnly[this.rows - 1] = 0;
  }

  /** The terms of a row that are of one kind. */
  termsOf(row: number, kind: number): number[] {
    const terms: number[] = [];
    const end = this.firstTerm[row + 1] ?? 0;
    for (let term = this.firstTerm[row] ?? 0; term < end; term++) {
      if (this.termKind[term] === kind) terms.push(term);
    }
    return terms;
  }

  /**
   * Applies a row to a state whose cells start at `base`, narrowing unknown cells to what the row
   * observed. Returns false if the state does not allow the row, in which case the state is left
   * invalid.
   */
  apply(row: number, values: Int32Array, revisions: Int32Array, base: number): boolean {
    const end = this.firstTerm[row + 1] ?? 0;
    let term = this.firstTerm[row] ?? 0;
    for (; term < end && this.termKind[term] === TERM_GUARD; term++) {
      if (!this.#observe(term, values, revisions, base)) return false;
    }
    let hasUnless = false;
    let allMatch = true;
    for (; term < end && this.termKind[term] === TERM_UNLESS; term++) {
      hasUnless = true;
      allMatch &&= this.#surelyMatches(term, values, revisions, base);
    }
    if (hasUnless && allMatch) return false;
    if (this.rangeFrom[row] !== -1 && !this.#matchesRange(row, values, base)) return false;
    for (; term < end; term++) {
      if (!this.#write(term, values, revisions, base)) return false;
    }
    return true;
  }

  #observe(term: number, values: Int32Array, revisions: Int32Array, base: number): boolean {
    const cell = (this.termCell[term] ?? 0) - base;
    const value = this.termValue[term] ?? 0;
    const revision = this.termRevision[term] ?? 0;
    const current = values[cell] ?? 0;
    if (current === ANYTHING) {
      if (value === PRESENT || value === IMPOSSIBLE) return value === PRESENT;
      values[cell] = value;
      if (value !== ABSENT && revision !== NO_REVISION) revisions[cell] = revision;
      return true;
    }
    if (value === PRESENT ? current === ABSENT : current !== value) return false;
    if (revision === NO_REVISION || current === ABSENT) return true;
    return observeRevision(revisions, cell, revision);
  }

  /** Whether the cell is certain to match the term. False if too little is known about the cell. */
  #surelyMatches(term: number, values: Int32Array, revisions: Int32Array, base: number): boolean {
    const cell = (this.termCell[term] ?? 0) - base;
    const value = this.termValue[term] ?? 0;
    const revision = this.termRevision[term] ?? 0;
    const current = values[cell] ?? 0;
    if (current === ANYTHING) return false;
    if (value === PRESENT ? current === ABSENT : current !== value) return false;
    return revision === NO_REVISION || current === ABSENT || revisions[cell] === revision;
  }

  #matchesRange(row: number, values: Int32Array, base: number): boolean {
    const to = (this.rangeTo[row] ?? 0) - base;
    let existingKeys = 0;
    for (let cell = (this.rangeFrom[row] ?? 0) - base; cell < to; cell++) {
      const current = values[cell] ?? 0;
      if (current === ANYTHING) values[cell] = ABSENT;
      else if (current !== ABSENT) existingKeys++;
    }
    const end = this.firstTerm[row + 1] ?? 0;
    return existingKeys === end - (this.firstTerm[row] ?? 0);
  }

  #write(term: number, values: Int32Array, revisions: Int32Array, base: number): boolean {
    const cell = (this.termCell[term] ?? 0) - base;
    const value = this.termValue[term] ?? 0;
    const revision = this.termRevision[term] ?? 0;
    const current = values[cell] ?? 0;
    const bound = boundOf(revisions[cell] ?? 0);
    if (value === ABSENT && current === ABSENT) {
      return revision === NO_REVISION || revision >= bound;
    }
    // Deleting a key that may be absent may change nothing. The reported revision is then the
    // store's current revision, not a new revision of the key.
    const isKeyRevision = revision !== NO_REVISION && (current !== ANYTHING || value !== ABSENT);
    if (isKeyRevision && revision <= bound) return false;
    values[cell] = value;
    if (!isKeyRevision) revisions[cell] = aboveRevision(bound);
    else revisions[cell] = value === ABSENT ? aboveRevision(revision) : revision;
    return true;
  }

  #growRows(): void {
    const size = this.source.length * 2;
    this.source = copyInto(this.source, new Int32Array(size));
    this.call = copyInto(this.call, new Float64Array(size));
    this.end = copyInto(this.end, new Float64Array(size));
    this.required = copyInto(this.required, new Uint8Array(size));
    this.readOnly = copyInto(this.readOnly, new Uint8Array(size));
    this.position = copyInto(this.position, new Float64Array(size));
    this.revision = copyInto(this.revision, new Int32Array(size));
    this.firstTerm = copyInto(this.firstTerm, new Int32Array(size + 1));
    this.rangeFrom = copyInto(this.rangeFrom, new Int32Array(size));
    this.rangeTo = copyInto(this.rangeTo, new Int32Array(size));
    this.otherBranch = copyInto(this.otherBranch, new Int32Array(size));
  }

  #growTerms(): void {
    const size = this.termKind.length * 2;
    this.termKind = copyInto(this.termKind, new Uint8Array(size));
    this.termCell = copyInto(this.termCell, new Int32Array(size));
    this.termValue = copyInto(this.termValue, new Int32Array(size));
    this.termRevision = copyInto(this.termRevision, new Int32Array(size));
  }
}

/** Checks that an existing cell can be at `revision`, and fixes it at that revision. */
function observeRevision(revisions: Int32Array, cell: number, revision: number): boolean {
  const known = revisions[cell] ?? 0;
  if (known >= 0) return known === revision;
  if (revision <= boundOf(known)) return false;
  revisions[cell] = revision;
  return true;
}

function copyInto<A extends Int32Array | Float64Array | Uint8Array>(old: A, bigger: A): A {
  bigger.set(old);
  return bigger;
}
