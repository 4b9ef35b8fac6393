import type { RequestOptions } from "../connection/client-options.ts";
import { RequestError } from "../runtime/request-error.ts";
import { compare } from "../store/compare.ts";
import { deleteRange, put, txn } from "../store/operations.ts";
import { isLeaseRefused } from "../store/ttl-leases.ts";
import type { Writes } from "../store/writes.ts";
import type { PlannedStep } from "./plan-store.ts";
import type { RevertAction, RevertStep, SkipReason } from "./revert-types.ts";

const FAILURES_MAX = 1000;

/** Writes the parts of a revert, and counts what became of each key. */
export class PartWriter {
  readonly counts: Record<RevertAction, number> = { create: 0, change: 0, delete: 0, skip: 0 };
  readonly failures: RevertStep[] = [];
  failed = 0;
  /** The store's revision after the last part, or 0 before the first. */
  revision = 0;
  readonly #writes: Writes;
  readonly #limits: RequestOptions;

  constructor(writes: Writes, limits: RequestOptions) {
    this.#writes = writes;
    this.#limits = limits;
  }

  get written(): number {
    return this.counts.create + this.counts.change + this.counts.delete;
  }

  /** One transaction, unless the cluster refuses it for a reason that concerns only some keys. */
  async write(part: readonly PlannedStep[]): Promise<void> {
    try {
      await this.#send(part);
    } catch (error) {
      if (!(error instanceof RequestError) || error.outcome !== "notApplied") throw error;
      const isOfLease = isLeaseRefused(error) && part.some(({ lease }) => lease !== null);
      // A full store takes deletes only without puts, and they may make room for those.
      const groups = groupsOf(part, (step) => (isOfLease ? step.lease : step.action === "delete"));
      if (groups.length > 1 && (isOfLease || error.code === "storageFull")) {
        for (const group of groups) await this.write(group);
      } else if (!isOfLease) throw error;
      else if (error.code === "leaseNotFound") this.counts.skip += part.length;
      else for (const { key } of part) this.#fail(key, "leaseRefused");
    }
  }

  /** Each key has its own condition, so that a busy key does not hold back the others. */
  async #send(part: readonly PlannedStep[]): Promise<void> {
    const success = part.map(({ action, key, value, lease, modRevision }) =>
      txn({
        compare: [compare(key, "mod", "=", modRevision)],
        success: [action === "delete" ? deleteRange(key) : put(key, value, { lease })],
      }),
    );
    const { revision, responses } = await this.#writes.txn<typeof success, []>(
      { success },
      this.#limits,
    );
    this.revision = revision;
    for (const [at, { action, key }] of part.entries()) {
      if (responses[at]?.succeeded === true) this.counts[action] += 1;
      else this.#fail(key, "conflict");
    }
  }

  #fail(key: Uint8Array, reason: SkipReason): void {
    this.counts.skip += 1;
    this.failed += 1;
    if (this.failed <= FAILURES_MAX) {
      this.failures.push({ action: "skip", key, reason, lease: null });
    }
  }
}

function groupsOf<Item>(items: readonly Item[], nameOf: (item: Item) => unknown): Item[][] {
  const names = [...new Set(items.map(nameOf))];
  return names.map((name) => items.filter((item) => nameOf(item) === name));
}
