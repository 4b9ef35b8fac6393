import type {
  Compare,
  CompareResult,
  KeyRange,
  KeyRecord,
  LeaseId,
  Operation,
  OperationAnswer,
  Transaction,
  TransactionAnswer,
} from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { hasFeature } from "./features.ts";
import { compareBytes } from "./mvcc/compare-bytes.ts";
import { visitRange, type VersionVisitor } from "./mvcc/key-range.ts";
import type { StoreRefusal } from "./commands/kv-result.ts";
import type { KvState } from "./kv-state.ts";
import { leaseIdOf, leaseNumber } from "./lease-id.ts";
import { selectAll, SORT_WORK } from "./mvcc/range-reader.ts";
import { refuseRevision } from "./mvcc/revision-check.ts";
import { TransactionDraft } from "./transaction-draft.ts";
import { refuseByEstimate } from "./transaction-estimate.ts";
import { exceedsFrame, noCost, refuseCost } from "./transaction-limits.ts";
import { STEP_VALUES } from "./transaction-limits.ts";
import type { VersionStore } from "./mvcc/version-store.ts";
import { NONE } from "./mvcc/version-table.ts";

type Step = Exclude<Operation, { kind: "txn" }>;

/**
 * The branch that a transaction takes. The branches of nested transactions are chosen at the same
 * time.
 */
interface Plan {
  readonly succeeded: boolean;
  readonly steps: readonly (Step | Plan)[];
}

/** A transaction that was applied. */
export interface TransactionOutcome {
  readonly hasChanged: boolean;
  /** Null if it would not fit into a frame. Only store level 2 applies such a transaction. */
  readonly answer: TransactionAnswer | null;
}

const LEASE_IS_FULL: StoreRefusal = {
  code: "tooLarge",
  message: `a lease can have at most ${LIMITS.leaseKeys.value} keys`,
};

/**
 * One execution of a validated transaction. All conditions, including nested ones, see the store as
 * it was before the transaction. Reads see the transaction's earlier writes.
 */
export class TransactionRun {
  readonly #state: KvState;
  readonly #store: VersionStore;
  readonly #revision: number;
  readonly #draft: TransactionDraft;
  readonly #cost = noCost();
  /**
   * From level 3 on, the limits apply to the actual cost. Below that, they apply to an estimate.
   */
  readonly #hasExactLimits: boolean;

  /** @param revision The store's revision before the transaction. */
  constructor(state: KvState, revision: number) {
    this.#state = state;
    this.#store = state.versions;
    this.#revision = revision;
    this.#draft = new TransactionDraft(state, revision);
    this.#hasExactLimits = hasFeature(state, "exactTransactionLimits");
  }

  /** Applies the whole transaction, or refuses it and changes nothing. */
  apply(transaction: Transaction): TransactionOutcome | StoreRefusal {
    const plan = this.#plan(transaction);
    const steps = stepsOf(plan);
    // Puts are checked first, because etcd reports their errors first.
    const early =
      this.#refusePuts(steps) ?? this.#refuseReads(steps) ?? this.#refuseEstimate(steps);
    if (early !== null) return early;
    const answer = this.#evaluate(plan);
    const late = this.#hasExactLimits
      ? (refuseCost(this.#cost) ?? this.#refuseLeases(steps))
      : null;
    if (late !== null) return late;
    this.#draft.commit();
    return { hasChanged: this.#draft.hasWrites, answer: this.#isOverLimit ? null : answer };
  }

  /**
   * Rebuilds the reply to a transaction that was already applied. Returns null if that is no longer
   * possible.
   */
  repeat(transaction: Transaction): TransactionAnswer | null {
    const plan = this.#plan(transaction);
    if (this.#refuseReads(stepsOf(plan)) !== null) return null;
    const answer = this.#evaluate(plan);
    return this.#isOverLimit ? null : answer;
  }

  /** Once this is true, no more records are built, since they would only waste memory. */
  get #isOverLimit(): boolean {
    return this.#hasExactLimits ? refuseCost(this.#cost) !== null : exceedsFrame(this.#cost);
  }

  #plan(transaction: Transaction): Plan {
    const succeeded = transaction.compare.every((compare) => this.#holds(compare));
    const branch = succeeded ? transaction.success : transaction.failure;
    const steps = branch.map((step) => (step.kind === "txn" ? this.#plan(step) : step));
    return { succeeded, steps };
  }

  #holds(compare: Compare): boolean {
    let isEmpty = true;
    let holds = true;
    visitRange(this.#store, compare, { revision: this.#revision, sub: Infinity }, (version) => {
      isEmpty = false;
      this.#cost.keys += 1;
      holds = satisfies(compare, this.#store, version);
      return holds && this.#cost.keys <= LIMITS.scannedKeys.value;
    });
    if (!isEmpty) return holds;
    return compare.target !== "value" && satisfies(compare, this.#store, NONE);
  }

  #refusePuts(steps: readonly Step[]): StoreRefusal | null {
    const { leases, clusterTimeMs } = this.#state;
    for (const step of steps) {
      if (step.kind !== "put") continue;
      const { key, lease, ignoreValue, ignoreLease } = step;
      const isMissing = (ignoreValue || ignoreLease) && this.#store.find(key) === NONE;
      if (isMissing) return { code: "keyNotFound" };
      if (lease === null) continue;
      if (!leases.isAlive(lease, clusterTimeMs)) return { code: "leaseNotFound" };
      const isFull = leases.keysOf(lease).size >= LIMITS.leaseKeys.value;
      if (isFull && !this.#hasExactLimits) return LEASE_IS_FULL;
    }
    return null;
  }

  #refuseReads(steps: readonly Step[]): StoreRefusal | null {
    for (const step of steps) {
      const refusal = step.kind === "range" ? refuseRevision(this.#state, step.revision) : null;
      if (refusal !== null) return refusal;
    }
    return null;
  }

  #refuseEstimate(steps: readonly Step[]): StoreRefusal | null {
    if (this.#hasExactLimits) return null;
    return refuseByEstimate(this.#store, steps, {
      revision: this.#revision,
      keys: this.#cost.keys,
    });
  }

  #refuseLeases(steps: readonly Step[]): StoreRefusal | null {
    const named = new Set<LeaseId>();
    for (const step of steps) if (step.kind === "put" && step.lease !== null) named.add(step.lease);
    let added: ReadonlyMap<LeaseId | null, number> | undefined;
    for (const lease of named) {
      const freeKeys = Math.max(0, LIMITS.leaseKeys.value - this.#state.leases.keysOf(lease).size);
      if (steps.length <= freeKeys) continue;
      added ??= this.#draft.keysAddedToLeases();
      if ((added.get(lease) ?? 0) > freeKeys) return LEASE_IS_FULL;
    }
    return null;
  }

  #evaluate({ succeeded, steps }: Plan): TransactionAnswer {
    this.#cost.stepValues += STEP_VALUES.txn;
    const responses = steps.map((step): OperationAnswer => {
      if (!("kind" in step)) return { kind: "txn", ...this.#evaluate(step) };
      this.#cost.stepValues += STEP_VALUES[step.kind];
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
    const before = step.prevKv ? this.#draft.findStored(step.key) : NONE;
    const prevKv = before === NONE ? null : (this.#recordsOf([before], true)[0] ?? null);
    this.#draft.put(step);
    return { kind: "put", prevKv };
  }

  #range(step: Extract<Step, { kind: "range" }>): OperationAnswer {
    const { found, count, more } = selectAll(this.#draft, step, (visitor) => {
      if (!this.#isOverLimit) this.#visit(step, step.revision, visitor);
    });
    if (step.sortTarget !== "key") this.#store.work += SORT_WORK * count;
    return { kind: "range", kvs: this.#recordsOf(found, !step.keysOnly), count, more };
  }

  #deleteRange(step: Extract<Step, { kind: "deleteRange" }>): OperationAnswer {
    const found: number[] = [];
    const isRefused = this.#hasExactLimits && this.#isOverLimit;
    if (!isRefused) this.#visit(step, 0, (record) => found.push(record) > 0);
    const prevKvs = step.prevKv ? this.#recordsOf(found, true) : [];
    for (const record of found) this.#draft.delete(record);
    this.#cost.deleted += found.length;
    return { kind: "deleteRange", deleted: found.length, prevKvs };
  }

  #visit(range: KeyRange, revision: number, visitor: VersionVisitor): void {
    const draft = this.#draft;
    const before = draft.scannedKeys;
    const keysLeft = this.#hasExactLimits ? LIMITS.scannedKeys.value - this.#cost.keys : Infinity;
    draft.visit(
      range,
      revision,
      (record) => visitor(record) && draft.scannedKeys - before <= keysLeft,
    );
    this.#cost.keys += draft.scannedKeys - before;
  }

  #recordsOf(found: readonly number[], isValueWanted: boolean): KeyRecord[] {
    const draft = this.#draft;
    this.#cost.records += found.length;
    for (const record of found) {
      const valueBytes = isValueWanted ? draft.viewOf(record).length : 0;
      this.#cost.recordBytes += draft.keyOf(record).length + valueBytes;
    }
    return this.#isOverLimit ? [] : found.map((record) => draft.recordOf(record, isValueWanted));
  }
}

/** Flattens a plan into its steps, in execution order. */
function stepsOf({ steps }: Plan, taken: Step[] = []): Step[] {
  for (const step of steps) {
    if ("kind" in step) taken.push(step);
    else stepsOf(step, taken);
  }
  return taken;
}

/** `version` is {@link NONE} for a key that does not exist. */
function satisfies(compare: Compare, store: VersionStore, version: number): boolean {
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
      return isResult(result, compareBytes(store.viewOf(version), operand));
    case "lease": {
      const lease = fields === null ? null : leaseIdOf(fields);
      if (lease === operand) return isResult(result, 0);
      store.work += 8;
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
