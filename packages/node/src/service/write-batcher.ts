import type { Proposer } from "./proposer.ts";
import type { ProposalOutcome } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { CommandEnvelope, KeyChange } from "../kv/commands/kv-command.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { assert } from "../raft/index.ts";
import type { Refusal } from "./refusal.ts";

/** Each write's waiter is either settled or refused, exactly once. */
interface BatchHandlers<Waiter> {
  /**
   * Checked when the batch is proposed: the disk may have filled since its writes were admitted.
   */
  readonly refuseByDisk: () => Refusal | null;
  readonly refuse: (waiter: Waiter, refusal: Refusal) => void;
  readonly settle: (waiter: Waiter, outcome: ProposalOutcome<KvResult>) => void;
}

/** Maximum size of a batch. A larger write is proposed alone. */
const BATCH_MAX_BYTES: number = 64 * 1024;

/** Upper bound on the bytes that a write adds to an entry besides its key and value. */
const CHANGE_OVERHEAD_BYTES = 64;

/**
 * Batches the puts and deletes that arrive in one event loop iteration into one log entry. Every
 * member then pays for the checksum and the database row only once.
 */
export class WriteBatcher<Waiter> {
  readonly #driver: Pick<RaftDriver<KvResult>, "beforeNextBatch">;
  readonly #proposer: Proposer;
  readonly #handlers: BatchHandlers<Waiter>;
  #changes: (KeyChange & CommandEnvelope)[] = [];
  #waiters: Waiter[] = [];
  #sizeBytes = 0;
  readonly #propose = (): void => this.propose();

  constructor(
    driver: Pick<RaftDriver<KvResult>, "beforeNextBatch">,
    proposer: Proposer,
    handlers: BatchHandlers<Waiter>,
  ) {
    this.#driver = driver;
    this.#proposer = proposer;
    this.#handlers = handlers;
  }

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  /** The bytes of `change` are read up to a tick later, so the caller must not modify them. */
  add(change: KeyChange & CommandEnvelope, waiter: Waiter): void {
    const valueBytes = change.kind === "put" ? change.value.length : 0;
    const sizeBytes = change.key.length + valueBytes + CHANGE_OVERHEAD_BYTES;
    if (this.#sizeBytes + sizeBytes > BATCH_MAX_BYTES) this.propose();
    this.#changes.push(change);
    this.#waiters.push(waiter);
    this.#sizeBytes += sizeBytes;
    if (this.#sizeBytes >= BATCH_MAX_BYTES) this.propose();
    else if (this.#changes.length === 1) this.#driver.beforeNextBatch(this.#propose);
  }

  /** Proposes the current batch now, so that it precedes every later proposal in the log. */
  propose(): void {
    const changes = this.#changes;
    const waiters = this.#waiters;
    const [first] = changes;
    if (first === undefined) return;
    this.#changes = [];
    this.#waiters = [];
    this.#sizeBytes = 0;
    const refusal = this.#handlers.refuseByDisk();
    if (refusal !== null) {
      for (const waiter of waiters) this.#handlers.refuse(waiter, refusal);
      return;
    }
    const done = (outcome: ProposalOutcome<KvResult>): void => this.#settleAll(waiters, outcome);
    if (changes.length === 1) this.#proposer.propose(first, first.session, done);
    else this.#proposer.propose({ kind: "changes", changes }, null, done);
  }

  #settleAll(waiters: readonly Waiter[], outcome: ProposalOutcome<KvResult>): void {
    if (outcome.kind !== "applied" || outcome.result.kind !== "changes") {
      for (const waiter of waiters) this.#handlers.settle(waiter, outcome);
      return;
    }
    const { kind, index, term } = outcome;
    const { results } = outcome.result;
    waiters.forEach((waiter, at) => {
      const result = results[at];
      assert(result !== undefined, "a change has no result");
      this.#handlers.settle(waiter, { kind, index, term, result });
    });
  }
}
