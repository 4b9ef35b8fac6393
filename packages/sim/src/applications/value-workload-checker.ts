import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { AppliedChanges } from "./applied-changes.ts";

/**
 * The simulated clients in value-workload.ts run transactions on accounts, increment a counter and
 * write expiring keys. This file checks their results. All of their keys start with this prefix,
 * and the prefixes and keys below are relative to it.
 */
export const VALUES_PREFIX = "values/";
export const ACCOUNTS_PREFIX = "accounts/";
export const EXPIRING_PREFIX = "expiring/";
export const COUNTER_KEY = "counter";
export const RECEIPT_KEY = "receipt";

/**
 * A transaction's id and the accounts that the transaction read. Every writing transaction stores
 * this record under {@link RECEIPT_KEY}, so that the replay can check that the reads were still
 * current at commit.
 */
export interface Receipt {
  readonly id: string;
  /** The accounts as the transaction read them, formatted by {@link describeAccounts}. */
  readonly saw: string;
}

/**
 * A value under {@link EXPIRING_PREFIX}. `dueMs` is when the key should expire, or null if it is
 * permanent.
 */
export interface ExpiringValue {
  readonly dueMs: number | null;
}

/** Formats accounts as a sorted string that can be compared, such as "a=1 b=2". */
export function describeAccounts(accounts: Iterable<readonly [string, string]>): string {
  return Array.from(accounts, ([name, value]) => `${name}=${value}`)
    .toSorted()
    .join(" ");
}

/**
 * Checks the results that the client programs received against a replay of the changes that the
 * cluster applied. Rebuilding or restoring the cluster starts a new history of changes, called a
 * lineage. Each lineage is replayed separately.
 */
export class ValueWorkloadChecker {
  /** The outcomes of transactions that wrote, by id. */
  readonly outcomes: Map<string, "applied" | "notApplied" | "unknown"> = new Map();
  /** The states of the accounts that read-only transactions saw. */
  readonly observedAccountStates: Set<string> = new Set();
  readonly #appliedAtMs = new Map<AppliedChanges, Map<number, number>>();

  noteApplied(lineage: AppliedChanges, revision: number, nowMs: number): void {
    const times = this.#appliedAtMs.get(lineage) ?? new Map<number, number>();
    this.#appliedAtMs.set(lineage, times.set(revision, nowMs));
  }

  check(lineages: readonly AppliedChanges[]): void {
    const replays = lineages.map((lineage) => new Replay(lineage, this.#appliedAtMs.get(lineage)));
    for (const [id, outcome] of this.outcomes) {
      const isApplied = replays.some(({ transactionIds }) => transactionIds.has(id));
      requireInvariant(
        outcome === "unknown" || isApplied === (outcome === "applied"),
        "Honest Outcomes",
        () => `the transaction ${id} was reported as ${outcome}`,
      );
    }
    for (const observedState of this.observedAccountStates) {
      requireInvariant(
        replays.some(({ accountStates }) => accountStates.has(observedState)),
        "Transactions Serialize",
        () => `a transaction read "${observedState}", which the store never held`,
      );
    }
  }
}

/** Checks each change of one lineage against the state before it. */
class Replay {
  readonly transactionIds = new Set<string>();
  /** Every state that the accounts have had. */
  readonly accountStates = new Set([""]);
  readonly #values = new Map<string, string>();
  #currentAccountState = "";

  constructor(lineage: AppliedChanges, appliedAtMs: ReadonlyMap<number, number> | undefined) {
    for (let revision = 1; revision <= lineage.revision; revision++) {
      for (const change of lineage.changesAt(revision)) {
        const [type, key = "", ...valueParts] = change.split(" ");
        if (!key.startsWith(VALUES_PREFIX)) continue;
        const name = key.slice(VALUES_PREFIX.length);
        if (type === "put") this.#put(name, valueParts.join(" "));
        else this.#delete(name, appliedAtMs?.get(revision) ?? Infinity);
      }
      const accounts = [...this.#values].filter(([name]) => name.startsWith(ACCOUNTS_PREFIX));
      this.#currentAccountState = describeAccounts(accounts);
      this.accountStates.add(this.#currentAccountState);
    }
  }

  #put(name: string, value: string): void {
    if (name === RECEIPT_KEY) {
      const { id, saw } = JSON.parse(value) as Receipt;
      requireInvariant(
        !this.transactionIds.has(id),
        "Exactly Once",
        () => `the transaction ${id} was applied twice`,
      );
      requireInvariant(
        saw === this.#currentAccountState,
        "Transactions Serialize",
        () => `${id} read "${saw}", but committed after "${this.#currentAccountState}"`,
      );
      this.transactionIds.add(id);
    } else if (name === COUNTER_KEY && /^[1-9]/u.test(value)) {
      const before = this.#values.get(name) ?? "0";
      requireInvariant(
        Number(value) === Number(before) + 1,
        "Values Are Valid",
        () => `an update changed the counter from ${before} to ${value}`,
      );
    }
    this.#values.set(name, value);
  }

  #delete(name: string, atMs: number): void {
    if (name.startsWith(EXPIRING_PREFIX)) {
      const { dueMs } = JSON.parse(this.#values.get(name) ?? "") as ExpiringValue;
      requireInvariant(
        dueMs !== null && atMs >= dueMs - 1,
        "Keys Expire",
        () => `${name} was deleted at ${atMs} ms, but was due at ${dueMs ?? "no time"}`,
      );
    }
    this.#values.delete(name);
  }
}
