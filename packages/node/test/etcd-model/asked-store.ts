import type { LeaseId, RequestErrorCode } from "@quorate/wire";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { plain } from "../../src/sim/checkers/store-checker.ts";
import type { ByteText } from "../../src/sim/store/model-store.ts";
import type { ModelTransactionAnswer } from "../../src/sim/store/model-transaction.ts";
import type { ModelEvent } from "../../src/sim/store/store-model.ts";
import { StoreModel } from "../../src/sim/store/store-model.ts";
import { StoreUnderTest } from "../kv/store-under-test.ts";

/** What a command came to. */
export type AskedAnswer =
  | { readonly kind: "refused"; readonly code: RequestErrorCode; readonly message: string }
  | { readonly kind: "txn"; readonly answer: ModelTransactionAnswer }
  | { readonly kind: "leasesKept"; readonly ttls: ReadonlyMap<LeaseId, number> }
  | { readonly kind: "done" };

export interface AskedLease {
  readonly ttlMs: number;
  readonly endsAtMs: number;
  readonly keys: readonly ByteText[];
}

/** A store as the log drives it: the product's, or the model of it. */
export interface AskedStore {
  readonly revision: number;
  readonly compactRevision: number;
  /** `atMs`: the cluster time. */
  apply(command: KvCommand, atMs: number): AskedAnswer;
  leaseOf(id: LeaseId): AskedLease | null;
  /** The one that ends first comes first. */
  leaseIds(): readonly LeaseId[];
  /** All changes from this revision on, which is not compacted. */
  eventsFrom(revision: number): readonly ModelEvent[];
}

/** The product's. */
export class AskedMachine implements AskedStore {
  readonly store: StoreUnderTest = new StoreUnderTest();

  get revision(): number {
    return this.store.machine.revision;
  }

  get compactRevision(): number {
    return this.store.machine.compactRevision;
  }

  apply(command: KvCommand, atMs: number): AskedAnswer {
    const result = this.store.apply(command, { atMs });
    switch (result.kind) {
      case "refusal": {
        const { code, message = "" } = result.refusal;
        return { kind: "refused", code, message };
      }
      case "txnAnswer":
        return { kind: "txn", answer: plain(result.answer) as ModelTransactionAnswer };
      case "leasesKept":
        return { kind: "leasesKept", ttls: result.ttls };
      default:
        return { kind: "done" };
    }
  }

  leaseOf(id: LeaseId): AskedLease | null {
    const { machine } = this.store;
    const lease = machine.leaseOf(id);
    if (lease === null) return null;
    const { ttlMs, endsAtMs } = lease;
    return plain({ id, ttlMs, endsAtMs, keys: machine.leaseKeys(id) }) as AskedLease;
  }

  leaseIds(): readonly LeaseId[] {
    return this.store.machine.leases().map(({ id }) => id);
  }

  eventsFrom(revision: number): readonly ModelEvent[] {
    const { machine } = this.store;
    const { changes } = machine;
    const found: ModelEvent[] = [];
    for (let at = changes.placeOf(revision); at < changes.end; at++) {
      found.push(plain(machine.eventAt(at, true)) as ModelEvent);
    }
    return found;
  }
}

/** The simulator's model. */
export class AskedModel implements AskedStore {
  readonly #model = new StoreModel();
  #index = 0;

  get revision(): number {
    return this.#model.revision;
  }

  get compactRevision(): number {
    return this.#model.compactRevision;
  }

  apply(command: KvCommand, atMs: number): AskedAnswer {
    this.#index += 1;
    const entry = { index: this.#index, term: 1 };
    this.#model.committed(entry, { ...command, clusterTimeMs: atMs, session: null }, true);
    const { outcome } = this.#model.pointAt(this.#index);
    if (outcome === null || outcome.kind === "refused") return outcome ?? { kind: "done" };
    const { answer, ttls } = outcome.fields;
    if (answer !== undefined) return { kind: "txn", answer: answer as ModelTransactionAnswer };
    if (ttls === undefined) return { kind: "done" };
    return { kind: "leasesKept", ttls: ttls as ReadonlyMap<LeaseId, number> };
  }

  leaseOf(id: LeaseId): AskedLease | null {
    const lease = this.#model.leases().find((one) => one.id === id);
    return lease === undefined ? null : { ...lease, keys: this.#model.keysOf(id) };
  }

  leaseIds(): readonly LeaseId[] {
    return this.#model.leases().map(({ id }) => id);
  }

  eventsFrom(revision: number): readonly ModelEvent[] {
    const { compactRevision } = this;
    return this.#model
      .changesFrom(revision)
      .map(({ record }) => this.#model.eventOf(record, compactRevision));
  }
}
