import { bytesIdentity, compareBytes, StringInterner } from "./bytes-identity.ts";
import type { KeyGroups } from "./key-groups.ts";
import type {
  Compare,
  GetAnswer,
  HistoryBytes,
  Operation,
  RangeAnswer,
  RangeOperation,
  TransactionAnswer,
  TransactionOperation,
  TransactionStep,
  WriteAnswer,
} from "../format/operation.ts";
import type { OperationTable } from "./operation-table.ts";
import {
  ABSENT,
  IMPOSSIBLE,
  NO_REVISION,
  PRESENT,
  ACCESS_WRITE,
  ACCESS_MATCH,
  ACCESS_MISMATCH,
} from "./operation-table.ts";

/**
 * What an operation requires of one key's state.
 * - `value`: the required value's id from `internValue`, or ABSENT if the key must not exist, or
 * PRESENT if any value will do.
 * - `revision`: the required revision, shortened to 32 bits by `#rankOf`, or NO_REVISION if any
 * revision will do.
 */
interface KeyCondition {
  readonly value: number;
  readonly revision: number;
}

/**
 * Adds a history's operations to the table that the linearizability search works on. Each operation
 * becomes a list of accesses. An access is either a condition on a key or a write to a key. If an
 * operation's result cannot be correct in any state, the operation gets the condition IMPOSSIBLE,
 * which never matches.
 */
export class TableBuilder {
  readonly #table: OperationTable;
  readonly #keyGroups: KeyGroups;
  /**
   * The table has only 32 bits for a revision, so it stores a smaller number instead, called the
   * rank. This function returns that number. Ranks sort in the same order as their revisions.
   */
  readonly #rankOf: (revision: number) => number;
  /**
   * Assigns an id to each distinct pair of key and value. Equal values of different keys get
   * different ids.
   */
  readonly #values = new StringInterner();

  constructor(table: OperationTable, groups: KeyGroups, rankOf: (revision: number) => number) {
    this.#table = table;
    this.#keyGroups = groups;
    this.#rankOf = rankOf;
  }

  /** The number of distinct values so far. */
  get distinctValueCount(): number {
    return this.#values.count;
  }

  internValue(keyIndex: number, bytes: HistoryBytes): number {
    return this.#values.intern(`${keyIndex} ${bytesIdentity(bytes)}`);
  }

  /**
   * Adds an operation that took effect, or may have. As in Jepsen, the outcome `info` means that it
   * is unknown whether the operation took effect.
   */
  add(operation: Operation, historyIndex: number): void {
    const { op } = operation;
    const end = operation.outcome === "ok" ? operation.return : Infinity;
    if (op.kind === "txn" && operation.outcome === "info") {
      this.#addTransactionWithUnknownOutcome(op, historyIndex, operation.call);
      return;
    }
    const opId = this.#table.addOperation(historyIndex, operation.call, end);
    if (operation.outcome === "ok" && operation.index !== undefined) {
      this.#table.logPosition[opId] = operation.index;
    }
    const result = operation.outcome === "ok" ? operation.result : null;
    switch (op.kind) {
      case "get":
        if (result !== null) this.#addGet(opId, op.key, result as GetAnswer);
        break;
      case "put":
      case "delete":
      case "cas":
        this.#addWrite(opId, op.key, operation, (result ?? {}) as WriteAnswer);
        break;
      case "txn":
        this.#addTransaction(opId, op, result as TransactionAnswer);
        break;
      case "range":
        if (result !== null) this.#addRange(opId, op, result as RangeAnswer);
        break;
      case "watch":
        break;
    }
  }

  #rankOrNoRevision(revision: number | undefined): number {
    return revision === undefined ? NO_REVISION : this.#rankOf(revision);
  }

  #addGet(opId: number, key: HistoryBytes, answer: GetAnswer): void {
    const keyIndex = this.#keyGroups.keyIndexOf(key);
    this.#table.addAccess(ACCESS_MATCH, keyIndex, ...this.#encodeRead(keyIndex, answer));
    this.#recordRevision(opId, answer.value === null ? undefined : answer.revision);
  }

  #encodeRead(keyIndex: number, answer: GetAnswer): [value: number, revision: number] {
    if (answer.value === null) return [ABSENT, NO_REVISION];
    return [this.internValue(keyIndex, answer.value), this.#rankOrNoRevision(answer.revision)];
  }

  #recordRevision(opId: number, revision: number | undefined): void {
    const highestRank = Math.max(
      this.#table.revision[opId] ?? NO_REVISION,
      this.#rankOrNoRevision(revision),
    );
    this.#table.revision[opId] = highestRank;
  }

  #addWrite(opId: number, key: HistoryBytes, operation: Operation, answer: WriteAnswer): void {
    const table = this.#table;
    const keyIndex = this.#keyGroups.keyIndexOf(key);
    const conditions = this.#conditionsOf(keyIndex, operation);
    if (answer.applied === false) {
      if (conditions.length === 0) table.addAccess(ACCESS_MATCH, keyIndex, IMPOSSIBLE, NO_REVISION);
      for (const { value, revision } of conditions) {
        table.addAccess(ACCESS_MISMATCH, keyIndex, value, revision);
      }
      return;
    }
    for (const { value, revision } of conditions) {
      table.addAccess(ACCESS_MATCH, keyIndex, value, revision);
    }
    const existed = answer.created === undefined ? answer.deleted : !answer.created;
    if (existed !== undefined) {
      table.addAccess(ACCESS_MATCH, keyIndex, existed ? PRESENT : ABSENT, NO_REVISION);
    }
    const { op } = operation;
    const value =
      op.kind === "put" || op.kind === "cas" ? this.internValue(keyIndex, op.value) : ABSENT;
    const revision = this.#rankOrNoRevision(answer.revision);
    table.addAccess(ACCESS_WRITE, keyIndex, value, revision);
    if (value !== ABSENT || answer.deleted !== undefined) {
      this.#recordRevision(opId, answer.revision);
    }
    // A delete that found no key changed nothing, so it counts as a read. Its reply has the store's
    // current revision, not a new one.
    if (answer.deleted === false) table.readOnly[opId] = 1;
  }

  #conditionsOf(keyIndex: number, { op }: Operation): KeyCondition[] {
    const conditions: KeyCondition[] = [];
    if (op.kind === "cas") conditions.push(this.#valueCondition(keyIndex, op.expect));
    if (op.kind === "put" && op.expect !== undefined) {
      conditions.push(this.#valueCondition(keyIndex, op.expect));
    }
    if ((op.kind === "put" || op.kind === "delete") && op.ifRevision !== undefined) {
      conditions.push(this.#revisionCondition(op.ifRevision));
    }
    return conditions;
  }

  #valueCondition(keyIndex: number, value: HistoryBytes | null): KeyCondition {
    return {
      value: value === null ? ABSENT : this.internValue(keyIndex, value),
      revision: NO_REVISION,
    };
  }

  #revisionCondition(revision: number): KeyCondition {
    if (revision === 0) return { value: ABSENT, revision: NO_REVISION };
    return { value: PRESENT, revision: this.#rankOrNoRevision(revision) };
  }

  #conditionForCompare(keyIndex: number, compare: Compare): KeyCondition {
    if ("revision" in compare) return this.#revisionCondition(compare.revision);
    return this.#valueCondition(keyIndex, compare.value);
  }

  #addCompares(op: TransactionOperation, kind: number): void {
    for (const compare of op.compares) {
      const keyIndex = this.#keyGroups.keyIndexOf(compare.key);
      const { value, revision } = this.#conditionForCompare(keyIndex, compare);
      this.#table.addAccess(kind, keyIndex, value, revision);
    }
  }

  #addTransaction(opId: number, op: TransactionOperation, answer: TransactionAnswer): void {
    const conditions = new AccessList();
    const lastWriteByKey = new Map<number, readonly [value: number, revision: number]>();
    const steps = answer.succeeded ? op.success : op.failure;
    steps.forEach((step, at) => {
      const reply = answer.results?.[at];
      this.#addStep(step, reply, answer.revision, { conditions, lastWriteByKey });
    });
    if (answer.succeeded) this.#addCompares(op, ACCESS_MATCH);
    else if (op.compares.length === 0) conditions.add(0, IMPOSSIBLE, NO_REVISION);
    for (const [keyIndex, value, revision] of conditions.accesses) {
      this.#table.addAccess(ACCESS_MATCH, keyIndex, value, revision);
    }
    if (!answer.succeeded) this.#addCompares(op, ACCESS_MISMATCH);
    for (const [keyIndex, [value, revision]] of lastWriteByKey) {
      this.#table.addAccess(ACCESS_WRITE, keyIndex, value, revision);
      if (value !== ABSENT) this.#table.revision[opId] = Math.max(revision, NO_REVISION);
    }
  }

  #addStep(
    step: TransactionStep,
    reply: GetAnswer | WriteAnswer | undefined,
    revision: number | undefined,
    { conditions, lastWriteByKey }: BranchAccesses,
  ): void {
    const keyIndex = this.#keyGroups.keyIndexOf(step.key);
    const earlierWrite = lastWriteByKey.get(keyIndex);
    if (step.kind === "get") {
      if (reply === undefined || !("value" in reply)) return;
      const [value, rank] = this.#encodeRead(keyIndex, reply);
      // A get observes the writes of earlier steps.
      if (earlierWrite === undefined) conditions.add(keyIndex, value, rank);
      else if (earlierWrite[0] !== value) conditions.add(keyIndex, IMPOSSIBLE, NO_REVISION);
      return;
    }
    const answer = (reply ?? {}) as WriteAnswer;
    const existed = answer.created === undefined ? answer.deleted : !answer.created;
    if (existed !== undefined) {
      if (earlierWrite === undefined) {
        conditions.add(keyIndex, existed ? PRESENT : ABSENT, NO_REVISION);
      } else if ((earlierWrite[0] !== ABSENT) !== existed) {
        conditions.add(keyIndex, IMPOSSIBLE, NO_REVISION);
      }
    }
    const value = step.kind === "put" ? this.internValue(keyIndex, step.value) : ABSENT;
    lastWriteByKey.set(keyIndex, [value, this.#rankOrNoRevision(revision ?? answer.revision)]);
  }

  /**
   * Adds a transaction whose outcome is unknown. Either branch may have run, or neither, so each
   * branch that writes is added as a separate, optional operation.
   */
  #addTransactionWithUnknownOutcome(
    op: TransactionOperation,
    historyIndex: number,
    callTime: number,
  ): void {
    const opIds: number[] = [];
    for (const succeeded of [true, false]) {
      const steps = succeeded ? op.success : op.failure;
      const isPossible = succeeded || op.compares.length > 0;
      if (!isPossible || steps.every((step) => step.kind === "get")) continue;
      const opId = this.#table.addOperation(historyIndex, callTime, Infinity);
      this.#addTransaction(opId, op, { succeeded });
      opIds.push(opId);
    }
    const [first, second] = opIds;
    if (first === undefined || second === undefined) return;
    this.#table.otherBranch[first] = second;
    this.#table.otherBranch[second] = first;
  }

  #addRange(opId: number, op: RangeOperation, { entries }: RangeAnswer): void {
    const table = this.#table;
    const keyIndexes = this.#keyGroups.keyIndexRange(op.from, op.to);
    const last = entries.at(-1);
    let newestRevision: number | undefined;
    for (const entry of entries) {
      const keyIndex = this.#keyGroups.keyIndexOf(entry.key);
      table.addAccess(
        ACCESS_MATCH,
        keyIndex,
        this.internValue(keyIndex, entry.value),
        this.#rankOrNoRevision(entry.revision),
      );
      if (entry.revision !== undefined) {
        newestRevision = Math.max(newestRevision ?? 0, entry.revision);
      }
    }
    this.#recordRevision(opId, newestRevision);
    if (!isValidRangeAnswer(op, entries)) {
      const keyIndex = this.#keyGroups.keyIndexOf(last?.key ?? "");
      table.addAccess(ACCESS_MATCH, keyIndex, IMPOSSIBLE, NO_REVISION);
      return;
    }
    if (keyIndexes === null) return;
    const hasReachedLimit =
      op.limit !== undefined && entries.length >= op.limit && last !== undefined;
    table.rangeFrom[opId] = keyIndexes.from;
    table.rangeTo[opId] = hasReachedLimit
      ? this.#keyGroups.keyIndexOf(last.key) + 1
      : keyIndexes.to;
  }
}

/**
 * The accesses of one branch of a transaction. `conditions` holds the conditions that the keys must
 * meet before the branch runs. `lastWriteByKey` holds the branch's last write to each key.
 */
interface BranchAccesses {
  readonly conditions: AccessList;
  readonly lastWriteByKey: Map<number, readonly [value: number, revision: number]>;
}

class AccessList {
  readonly accesses: (readonly [keyIndex: number, value: number, revision: number])[] = [];

  add(keyIndex: number, value: number, revision: number): void {
    this.accesses.push([keyIndex, value, revision]);
  }
}

/** Whether entries are in order, within the range, and not more than were asked for. */
function isValidRangeAnswer(op: RangeOperation, entries: RangeAnswer["entries"]): boolean {
  if (op.limit !== undefined && entries.length > op.limit) return false;
  return entries.every((entry, at) => {
    const previous = entries[at - 1];
    if (previous !== undefined && compareBytes(previous.key, entry.key) >= 0) return false;
    if (compareBytes(entry.key, op.from) < 0) return false;
    return op.to === null || compareBytes(entry.key, op.to) < 0;
  });
}
