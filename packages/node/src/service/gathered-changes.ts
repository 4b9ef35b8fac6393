import { markLasting } from "@quorate/wire";
import type { ProposalOutcome } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import { encodeCommand } from "../kv/commands/command-codec.ts";
import type { CommandEnvelope, KeyChange } from "../kv/commands/kv-command.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { assert } from "../raft/index.ts";
import type { ClusterClock } from "../maintenance/cluster-clock.ts";
import type { Refusal } from "./refusal.ts";

/** The waiter of each change is either settled or refused, once. */
interface BatchHandlers<Waiter> {
  /** Checked when the batch is proposed: the disk may have filled since its changes were admitted. */
  readonly refuseByDisk: () => Refusal | null;
  readonly refuse: (waiter: Waiter, refusal: Refusal) => void;
  readonly settle: (waiter: Waiter, outcome: ProposalOutcome<KvResult>) => void;
}

/** What is larger by itself gains nothing by company. */
const GATHERED_MAX_BYTES: number = 64 * 1024;

/** What a change takes in an entry beside its key and value, at most. */
const CHANGE_OVERHEAD_BYTES = 64;

/**
 * Changes of keys that came since the last batch. They share an entry of the log: what an entry costs
 * every member, from its checksum to its row on the disk, is paid once for all of them.
 */
export class GatheredChanges<Waiter> {
  readonly #driver: Pick<RaftDriver<KvResult>, "propose" | "live" | "beforeNextBatch">;
  readonly #clusterClock: ClusterClock;
  readonly #handlers: BatchHandlers<Waiter>;
  #changes: (KeyChange & CommandEnvelope)[] = [];
  #waiters: Waiter[] = [];
  #sizeBytes = 0;
  readonly #propose = (): void => this.propose();

  constructor(
    driver: Pick<RaftDriver<KvResult>, "propose" | "live" | "beforeNextBatch">,
    clusterClock: ClusterClock,
    handlers: BatchHandlers<Waiter>,
  ) {
    this.#driver = driver;
    this.#clusterClock = clusterClock;
    this.#handlers = handlers;
  }

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  /** The bytes of `change` are read later, within a tick: nobody may change them. */
  add(change: KeyChange & CommandEnvelope, waiter: Waiter): void {
    const valueBytes = change.kind === "put" ? change.value.length : 0;
    const sizeBytes = change.key.length + valueBytes + CHANGE_OVERHEAD_BYTES;
    if (this.#sizeBytes + sizeBytes > GATHERED_MAX_BYTES) this.propose();
    this.#changes.push(change);
    this.#waiters.push(waiter);
    this.#sizeBytes += sizeBytes;
    // What has no room for company does not wait for any.
    if (this.#sizeBytes >= GATHERED_MAX_BYTES) this.propose();
    else if (this.#changes.length === 1) this.#driver.beforeNextBatch(this.#propose);
  }

  /** Proposes what was gathered, before anything else that is proposed from now on. */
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
    const clusterTimeMs = this.#clusterClock.stamp(this.#driver.live.currentTerm);
    const isAlone = changes.length === 1;
    const data = isAlone
      ? encodeCommand(first, { clusterTimeMs, session: first.session })
      : encodeCommand({ kind: "changes", changes }, { clusterTimeMs, session: null });
    this.#driver.propose(markLasting(data), (outcome) => this.#settleAll(waiters, outcome));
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
