import type {
  Compare,
  CompareResult,
  KeyRange,
  Operation,
  OperationAnswer,
  RangeSelection,
  Transaction,
  TransactionAnswer,
} from "@quorate/wire";
import { visitRange } from "./key-range.ts";
import type { StoreRefusal } from "./kv-result.ts";
import type { KvState } from "./kv-state.ts";
import { leaseIdOf, leaseNumber } from "./lease-id.ts";
import { LEASE_KEYS_MAX } from "./lease-table.ts";
import { selectAll } from "./range-reader.ts";
import { refuseRevision } from "./revision-check.ts";
import type { Moment, VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** Most keys that a transaction looks at: no node may stand still for it. */
const KEYS_MAX = 100_000;
/** Most keys that it deletes. */
const DELETED_MAX = 20_000;
/** Most records that its answer has, and most bytes of them: the answer is one message. */
const RECORDS_MAX = 8000;
const RECORD_BYTES_MAX: number = 6 * 1024 * 1024;

type Step = Exclude<Operation, { kind: "txn" }>;

/** The branch that a transaction takes. What is nested in it is decided at the same moment. */
interface Plan {
  readonly succeeded: boolean;
  readonly steps: readonly (Step | Plan)[];
}

/** What the checks of a transaction's size have counted. */
interface Effort {
  keys: number;
  deleted: number;
  records: number;
  recordBytes: number;
}

/**
 * One run of a transaction whose form was checked. Every compare, nested ones too, sees the store as it
 * was before; ranges see what the transaction wrote before them.
 *
 * A copy of a transaction that took effect long ago gets the answer of the first one: it reads the same
 * versions again, and writes nothing.
 */
export class TransactionRun {
  readonly #state: KvState;
  readonly #store: VersionStore;
  /** The store's revision before the transaction. */
  readonly #revision: number;
  readonly #isRepeat: boolean;
  #changes = 0;

  /** @param revision the store's revision before the transaction: an older one repeats it. */
  constructor(state: KvState, revision: number, isRepeat: boolean) {
    this.#state = state;
    this.#store = state.versions;
    this.#revision = revision;
    this.#isRepeat = isRepeat;
  }

  /** Whether it has changed anything. */
  get hasChanged(): boolean {
    return this.#changes > 0;
  }

  /** Does it as a whole, or refuses it and does nothing. */
  run(transaction: Transaction): TransactionAnswer | StoreRefusal {
    const effort: Effort = { keys: 0, deleted: 0, records: 0, recordBytes: 0 };
    const plan = this.#plan(transaction, effort);
    const steps = stepsOf(plan);
    // What it wrote and was allowed to is done. What it read may be compacted since.
    if (this.#isRepeat) return this.#refuseReads(steps) ?? this.#execute(plan);
    const newBytes = writtenBytes(steps);
    // Everything is looked at before the first write, what is put first: etcd names that fault.
    for (const isPut of [true, false]) {
      for (const step of steps) {
        const refusal =
          (step.kind === "put") === isPut ? this.#refuse(step, effort, newBytes) : null;
        if (refusal !== null) return refusal;
      }
    }
    return refuseEffort(effort) ?? this.#execute(plan);
  }

  /** What the transaction sees at present. */
  get #moment(): Moment {
    if (this.#changes === 0) return { revision: this.#revision, sub: Infinity };
    return { revision: this.#revision + 1, sub: this.#changes };
  }

  #plan(transaction: Transaction, effort: Effort): Plan {
    const succeeded = transaction.compare.every((compare) => this.#holds(compare, effort));
    const branch = succeeded ? transaction.success : transaction.failure;
    const steps = branch.map((step) => (step.kind === "txn" ? this.#plan(step, effort) : step));
    return { succeeded, steps };
  }

  #holds(compare: Compare, effort: Effort): boolean {
    let isEmpty = true;
    let holds = true;
    visitRange(this.#store, compare, this.#moment, (version) => {
      isEmpty = false;
      effort.keys += 1;
      holds = isAs(compare, this.#store, version);
      return holds && effort.keys <= KEYS_MAX;
    });
    if (!isEmpty) return holds;
    return compare.target !== "value" && isAs(compare, this.#store, NONE);
  }

  #refuseReads(steps: readonly Step[]): StoreRefusal | null {
    for (const step of steps) {
      const refusal = step.kind === "range" ? refuseRevision(this.#state, step.revision) : null;
      if (refusal !== null) return refusal;
    }
    return null;
  }

  #refuse(step: Step, effort: Effort, newBytes: number): StoreRefusal | null {
    switch (step.kind) {
      case "put": {
        const { lease, ignoreValue, ignoreLease } = step;
        const isMissing = (ignoreValue || ignoreLease) && this.#store.find(step.key) === NONE;
        if (isMissing) return { code: "keyNotFound" };
        const { leases, clusterTimeMs } = this.#state;
        if (lease === null) return null;
        if (!leases.isAlive(lease, clusterTimeMs)) return { code: "leaseNotFound" };
        if (leases.keysOf(lease).size < LEASE_KEYS_MAX) return null;
        return { code: "tooLarge", message: `a lease has at most ${LEASE_KEYS_MAX} keys` };
      }
      case "range": {
        const refusal = refuseRevision(this.#state, step.revision);
        if (refusal !== null) return refusal;
        this.#measure(step, effort, step);
        effort.recordBytes += step.keysOnly || step.countOnly ? 0 : newBytes;
        return null;
      }
      case "deleteRange": {
        const before = effort.keys;
        this.#measure(step, effort, step.prevKv ? { limit: 0 } : null);
        effort.deleted += effort.keys - before;
        return null;
      }
    }
  }

  /** Counts the keys of a range, and what an answer with their records would have. */
  #measure(
    range: KeyRange & Partial<RangeSelection>,
    effort: Effort,
    records: (Pick<RangeSelection, "limit"> & Partial<RangeSelection>) | null,
  ): void {
    const { revision = 0 } = range;
    const moment = revision === 0 ? this.#moment : { revision, sub: Infinity };
    const isTold = records !== null && records.countOnly !== true;
    const limit = records?.limit === 0 ? Infinity : (records?.limit ?? 0);
    let left = isTold ? limit : 0;
    visitRange(this.#store, range, moment, (version) => {
      effort.keys += 1;
      if (left > 0) {
        left -= 1;
        effort.records += 1;
        const isKeyOnly = records?.keysOnly === true;
        effort.recordBytes += isKeyOnly ? 0 : this.#store.bytesOf(version);
      }
      return refuseEffort(effort) === null;
    });
  }

  #execute({ succeeded, steps }: Plan): TransactionAnswer {
    const responses = steps.map((step): OperationAnswer => {
      if (!("kind" in step)) return { kind: "txn", ...this.#execute(step) };
      switch (step.kind) {
        case "put":
          return this.#put(step);
        case "range":
          return this.#range(step);
        case "deleteRange":
          return this.#deleteRange(step);
      }
    });
    return { succeeded, responses };
  }

  #put(step: Extract<Step, { kind: "put" }>): OperationAnswer {
    const { key, ignoreValue, ignoreLease, prevKv } = step;
    const isReading = prevKv || ignoreValue || ignoreLease;
    const before = isReading ? this.#store.findAt(key, this.#moment) : NONE;
    const answer = { kind: "put" as const, prevKv: null };
    const told =
      prevKv && before !== NONE ? { ...answer, prevKv: this.#store.recordOf(before) } : answer;
    if (!this.#isRepeat) {
      const value = ignoreValue && before !== NONE ? this.#store.valueOf(before) : step.value;
      const lease =
        ignoreLease && before !== NONE ? leaseIdOf(this.#store.fieldsOf(before)) : step.lease;
      this.#state.put(key, value, { revision: this.#revision + 1, sub: this.#changes, lease });
    }
    this.#changes += 1;
    return told;
  }

  #range(selection: Extract<Step, { kind: "range" }>): OperationAnswer {
    const { revision } = selection;
    const moment = revision === 0 ? this.#moment : { revision, sub: Infinity };
    return { kind: "range", ...selectAll(this.#store, selection, moment) };
  }

  #deleteRange(step: Extract<Step, { kind: "deleteRange" }>): OperationAnswer {
    const versions: number[] = [];
    visitRange(this.#store, step, this.#moment, (version) => versions.push(version) > 0);
    const prevKvs = step.prevKv ? versions.map((version) => this.#store.recordOf(version)) : [];
    for (const version of versions) {
      if (!this.#isRepeat) this.#state.delete(version, this.#nextChange());
      this.#changes += 1;
    }
    return { kind: "deleteRange", deleted: versions.length, prevKvs };
  }

  #nextChange(): Moment {
    return { revision: this.#revision + 1, sub: this.#changes };
  }
}

function refuseEffort({ keys, deleted, records, recordBytes }: Effort): StoreRefusal | null {
  if (keys > KEYS_MAX) return tooLarge(`looks at no more than ${KEYS_MAX} keys`);
  if (deleted > DELETED_MAX) return tooLarge(`deletes no more than ${DELETED_MAX} keys`);
  if (records > RECORDS_MAX) {
    return tooLarge(`is answered with no more than ${RECORDS_MAX} records`);
  }
  if (recordBytes <= RECORD_BYTES_MAX) return null;
  return tooLarge(`is answered with no more than ${RECORD_BYTES_MAX} bytes of keys and values`);
}

function tooLarge(limit: string): StoreRefusal {
  return { code: "tooLarge", message: `a transaction ${limit}: split it` };
}

/** The steps that are taken, nested ones in their places. */
function stepsOf({ steps }: Plan): Step[] {
  const taken: Step[] = [];
  for (const step of steps) {
    if ("kind" in step) taken.push(step);
    else taken.push(...stepsOf(step));
  }
  return taken;
}

/** Bytes that the steps write: any range behind them may have all of them in its answer. */
function writtenBytes(steps: readonly Step[]): number {
  let bytes = 0;
  for (const step of steps) if (step.kind === "put") bytes += step.key.length + step.value.length;
  return bytes;
}

/** `version` is {@link NONE} for a key that does not exist. */
function isAs(compare: Compare, store: VersionStore, version: number): boolean {
  const fields = version === NONE ? null : store.fieldsOf(version);
  const { target, result, operand } = compare;
  switch (target) {
    case "version":
      return isResult(result, (fields?.version ?? 0) - operand);
    case "create":
      return isResult(result, (fields?.createRevision ?? 0) - operand);
    case "mod":
      return isResult(result, (fields?.modRevision ?? 0) - operand);
    case "value":
      return isResult(result, Buffer.compare(store.viewOf(version), operand));
    case "lease": {
      const lease = fields === null ? null : leaseIdOf(fields);
      return isResult(result, Number(leaseNumber(lease) - leaseNumber(operand)));
    }
  }
}

function isResult(result: CompareResult, difference: number): boolean {
  switch (result) {
    case "equal":
      return difference === 0;
    case "notEqual":
      return difference !== 0;
    case "greater":
      return difference > 0;
    case "less":
      return difference < 0;
  }
}
