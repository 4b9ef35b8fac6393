/**
 * The linearizability search represents each operation as a list of accesses. An access is a
 * condition on one key, or a write to it. An operation's accesses are ordered by kind:
 * {@link ACCESS_MATCH}, {@link ACCESS_MISMATCH}, {@link ACCESS_WRITE}.
 */

/**
 * An access that requires the key to have a given value and revision. Such an access is called a
 * guard. It represents a read, or a condition that was reported as true.
 */
export const ACCESS_MATCH = 0;
/**
 * An access that represents one comparison in a condition that was reported as false. For at least
 * one of an operation's accesses of this kind, the key must not have the given value and revision.
 */
export const ACCESS_MISMATCH = 1;
/** An access that sets the key to a given value. */
export const ACCESS_WRITE = 2;

/**
 * A special value: the key does not exist. Special values are negative, because the real values in
 * the history are represented by ids from 0 up.
 */
export const ABSENT = -1;
/** A special value for guards: the key must exist, with any value. */
export const PRESENT = -2;
/**
 * A special value for keys: the key's value is not known yet, and the key may not exist. The first
 * read determines the value.
 */
export const UNKNOWN_VALUE = -3;
/** A special value for guards: the guard fails, whatever the key holds. */
export const IMPOSSIBLE = -4;

/** Stored in place of a revision that is not known. */
export const NO_REVISION = -1;

/**
 * Encodes "some revision greater than `bound`". The result is negative, which distinguishes it from
 * an exact revision. An absent key also stores its revision in this form, to record that creating
 * the key again must give it a revision above `bound`.
 */
export function unknownRevisionAbove(bound: number): number {
  return -1 - bound;
}

function revisionLowerBound(revision: number): number {
  return revision >= 0 ? revision : -1 - revision;
}

/**
 * The operations of a history, with a growable typed array for each attribute. An operation's ID is
 * its index in these arrays. The keys are divided into groups, called partitions. Each partition's
 * operations are contiguous and sorted by call time.
 */
export class OperationTable {
  operationCount = 0;
  accessCount = 0;
  /** The operation's index in the history. */
  historyIndex: Int32Array = new Int32Array(1024);
  callTime: Float64Array = new Float64Array(1024);
  /** The time by which the operation took effect, or Infinity if it may never have. */
  endTime: Float64Array = new Float64Array(1024);
  /** 1 if the operation must appear in the linearization order, 0 if it is optional. */
  required: Uint8Array = new Uint8Array(1024);
  /** 1 if the operation never changes the state. */
  readOnly: Uint8Array = new Uint8Array(1024);
  /** The log position, or -1 if there is none. */
  logPosition: Float64Array = new Float64Array(1024);
  /**
   * The revision that a write produced or a read observed, or -1 if there is none. If the history's
   * revisions exceed 32 bits, they are replaced by small numbers in the same order.
   */
  revision: Int32Array = new Int32Array(1024);
  /** The index of the operation's first access. Its accesses end where the next operation's begin. */
  firstAccess: Int32Array = new Int32Array(1025);
  /**
   * A range read covers the key indexes from `rangeFrom` up to, but excluding, `rangeTo`. Both are
   * -1 for other operations. The read has one guard for each key that it returned, and is valid
   * only if no other key in the range exists.
   */
  rangeFrom: Int32Array = new Int32Array(1024);
  rangeTo: Int32Array = new Int32Array(1024);
  /**
   * A transaction with an unknown outcome can be stored as two operations, one per branch. This is
   * the ID of the other branch, or -1. At most one of the two can appear in the linearization
   * order.
   */
  otherBranch: Int32Array = new Int32Array(1024);

  accessKind: Uint8Array = new Uint8Array(2048);
  accessKeyIndex: Int32Array = new Int32Array(2048);
  accessValue: Int32Array = new Int32Array(2048);
  accessRevision: Int32Array = new Int32Array(2048);

  /** Starts a new operation. Later calls of `addAccess` add to it. */
  addOperation(historyIndex: number, callTime: number, endTime: number): number {
    if (this.operationCount === this.historyIndex.length) this.#growOps();
    const opId = this.operationCount++;
    this.historyIndex[opId] = historyIndex;
    this.callTime[opId] = callTime;
    this.endTime[opId] = endTime;
    this.required[opId] = endTime === Infinity ? 0 : 1;
    this.readOnly[opId] = 1;
    this.logPosition[opId] = -1;
    this.revision[opId] = NO_REVISION;
    this.rangeFrom[opId] = -1;
    this.rangeTo[opId] = -1;
    this.otherBranch[opId] = -1;
    this.firstAccess[opId] = this.accessCount;
    this.firstAccess[opId + 1] = this.accessCount;
    return opId;
  }

  addAccess(kind: number, keyIndex: number, value: number, revision: number): void {
    if (this.accessCount === this.accessKind.length) this.#growAccesses();
    const access = this.accessCount++;
    this.accessKind[access] = kind;
    this.accessKeyIndex[access] = keyIndex;
    this.accessValue[access] = value;
    this.accessRevision[access] = revision;
    this.firstAccess[this.operationCount] = this.accessCount;
    if (kind === ACCESS_WRITE) this.readOnly[this.operationCount - 1] = 0;
  }

  /** The accesses of an operation that are of one kind. */
  accessesOf(opId: number, kind: number): number[] {
    const accesses: number[] = [];
    const end = this.firstAccess[opId + 1] ?? 0;
    for (let access = this.firstAccess[opId] ?? 0; access < end; access++) {
      if (this.accessKind[access] === kind) accesses.push(access);
    }
    return accesses;
  }

  /**
   * Applies an operation to the state in `values` and `revisions`. These arrays have one element
   * per key, starting with the key at index `firstKeyIndex`. Keys with unknown values take the
   * values that the operation observed. Returns false if the state does not allow the operation.
   * The arrays may then be partly updated, and must not be used.
   */
  apply(opId: number, values: Int32Array, revisions: Int32Array, firstKeyIndex: number): boolean {
    const end = this.firstAccess[opId + 1] ?? 0;
    let access = this.firstAccess[opId] ?? 0;
    for (; access < end && this.accessKind[access] === ACCESS_MATCH; access++) {
      if (!this.#applyGuard(access, values, revisions, firstKeyIndex)) return false;
    }
    let hasFailedCondition = false;
    let allMatch = true;
    for (; access < end && this.accessKind[access] === ACCESS_MISMATCH; access++) {
      hasFailedCondition = true;
      allMatch &&= this.#surelyMatches(access, values, revisions, firstKeyIndex);
    }
    if (hasFailedCondition && allMatch) return false;
    if (this.rangeFrom[opId] !== -1 && !this.#matchesRange(opId, values, firstKeyIndex)) {
      return false;
    }
    for (; access < end; access++) {
      if (!this.#write(access, values, revisions, firstKeyIndex)) return false;
    }
    return true;
  }

  #applyGuard(
    access: number,
    values: Int32Array,
    revisions: Int32Array,
    firstKeyIndex: number,
  ): boolean {
    const keyIndex = (this.accessKeyIndex[access] ?? 0) - firstKeyIndex;
    const value = this.accessValue[access] ?? 0;
    const revision = this.accessRevision[access] ?? 0;
    const current = values[keyIndex] ?? 0;
    if (current === UNKNOWN_VALUE) {
      if (value === PRESENT || value === IMPOSSIBLE) return value === PRESENT;
      values[keyIndex] = value;
      if (value !== ABSENT && revision !== NO_REVISION) revisions[keyIndex] = revision;
      return true;
    }
    if (value === PRESENT ? current === ABSENT : current !== value) return false;
    if (revision === NO_REVISION || current === ABSENT) return true;
    return observeRevision(revisions, keyIndex, revision);
  }

  /** Whether the key is certain to match the access. False if too little is known about the key. */
  #surelyMatches(
    access: number,
    values: Int32Array,
    revisions: Int32Array,
    firstKeyIndex: number,
  ): boolean {
    const keyIndex = (this.accessKeyIndex[access] ?? 0) - firstKeyIndex;
    const value = this.accessValue[access] ?? 0;
    const revision = this.accessRevision[access] ?? 0;
    const current = values[keyIndex] ?? 0;
    if (current === UNKNOWN_VALUE) return false;
    if (value === PRESENT ? current === ABSENT : current !== value) return false;
    return revision === NO_REVISION || current === ABSENT || revisions[keyIndex] === revision;
  }

  #matchesRange(opId: number, values: Int32Array, firstKeyIndex: number): boolean {
    const to = (this.rangeTo[opId] ?? 0) - firstKeyIndex;
    let existingKeys = 0;
    for (let keyIndex = (this.rangeFrom[opId] ?? 0) - firstKeyIndex; keyIndex < to; keyIndex++) {
      const current = values[keyIndex] ?? 0;
      if (current === UNKNOWN_VALUE) values[keyIndex] = ABSENT;
      else if (current !== ABSENT) existingKeys++;
    }
    const end = this.firstAccess[opId + 1] ?? 0;
    return existingKeys === end - (this.firstAccess[opId] ?? 0);
  }

  #write(
    access: number,
    values: Int32Array,
    revisions: Int32Array,
    firstKeyIndex: number,
  ): boolean {
    const keyIndex = (this.accessKeyIndex[access] ?? 0) - firstKeyIndex;
    const value = this.accessValue[access] ?? 0;
    const revision = this.accessRevision[access] ?? 0;
    const current = values[keyIndex] ?? 0;
    const bound = revisionLowerBound(revisions[keyIndex] ?? 0);
    if (value === ABSENT && current === ABSENT) {
      return revision === NO_REVISION || revision >= bound;
    }
    // Deleting a key that may be absent may change nothing. The reported revision is then the
    // store's current revision, not a new revision of the key.
    const isNewRevisionOfKey =
      revision !== NO_REVISION && (current !== UNKNOWN_VALUE || value !== ABSENT);
    if (isNewRevisionOfKey && revision <= bound) return false;
    values[keyIndex] = value;
    if (!isNewRevisionOfKey) revisions[keyIndex] = unknownRevisionAbove(bound);
    else revisions[keyIndex] = value === ABSENT ? unknownRevisionAbove(revision) : revision;
    return true;
  }

  #growOps(): void {
    const size = this.historyIndex.length * 2;
    this.historyIndex = copyInto(this.historyIndex, new Int32Array(size));
    this.callTime = copyInto(this.callTime, new Float64Array(size));
    this.endTime = copyInto(this.endTime, new Float64Array(size));
    this.required = copyInto(this.required, new Uint8Array(size));
    this.readOnly = copyInto(this.readOnly, new Uint8Array(size));
    this.logPosition = copyInto(this.logPosition, new Float64Array(size));
    this.revision = copyInto(this.revision, new Int32Array(size));
    this.firstAccess = copyInto(this.firstAccess, new Int32Array(size + 1));
    this.rangeFrom = copyInto(this.rangeFrom, new Int32Array(size));
    this.rangeTo = copyInto(this.rangeTo, new Int32Array(size));
    this.otherBranch = copyInto(this.otherBranch, new Int32Array(size));
  }

  #growAccesses(): void {
    const size = this.accessKind.length * 2;
    this.accessKind = copyInto(this.accessKind, new Uint8Array(size));
    this.accessKeyIndex = copyInto(this.accessKeyIndex, new Int32Array(size));
    this.accessValue = copyInto(this.accessValue, new Int32Array(size));
    this.accessRevision = copyInto(this.accessRevision, new Int32Array(size));
  }
}

/** Checks that an existing key can be at `revision`, and records that as the key's exact revision. */
function observeRevision(revisions: Int32Array, keyIndex: number, revision: number): boolean {
  const known = revisions[keyIndex] ?? 0;
  if (known >= 0) return known === revision;
  if (revision <= revisionLowerBound(known)) return false;
  revisions[keyIndex] = revision;
  return true;
}

function copyInto<A extends Int32Array | Float64Array | Uint8Array>(old: A, bigger: A): A {
  bigger.set(old);
  return bigger;
}
