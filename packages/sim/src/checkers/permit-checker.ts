import type { WatchEvent } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { HeldLock } from "./lock-ledger.ts";

/** Only the locks and semaphores whose names have this prefix are checked. */
export const PERMITS_PREFIX = "permits/";

interface Contender {
  readonly key: string;
  readonly semaphoreName: string;
  readonly token: number;
  readonly permitCount: number;
}

/**
 * Checks that a client believes it holds a semaphore permit only when the wait queue in the store
 * entitles it to one. A lock counts as a semaphore with one permit. The check assumes accurate
 * clocks, and is valid only until the cluster is rebuilt or restored.
 */
export class PermitChecker {
  /** Everyone who holds or awaits a permit, by store key, oldest first. */
  readonly #contenders = new Map<string, Contender>();
  /**
   * The contenders that were entitled to a permit at some revision, by fencing token. A contender
   * is entitled when fewer than `permitCount` others are ahead of it in the queue.
   */
  readonly #entitledByToken = new Map<number, Contender>();
  readonly #holders = new Map<string, Contender & { readonly held: HeldLock }>();
  readonly #evictedKeys = new Set<string>();
  #revision = 0;

  get keys(): string[] {
    return [...this.#contenders.keys()];
  }

  /**
   * Call before another client deletes a holder's key. That holder is then exempt from the checks,
   * because it learns only after the deletion that it has lost its permit.
   */
  beforeEviction(key: string): void {
    this.#evictedKeys.add(key);
    this.#holders.delete(key);
  }

  onChange({ type, kv }: WatchEvent): void {
    const key = Buffer.from(kv.key).toString();
    if (!this.#advanceTo(kv.modRevision) || !key.startsWith(PERMITS_PREFIX)) return;
    const semaphoreName = key.slice(0, key.lastIndexOf("/"));
    if (type === "put") {
      const permitCount = Number(/\d+/u.exec(Buffer.from(kv.value).toString())?.[0] ?? 1);
      this.#contenders.set(key, { key, semaphoreName, token: kv.createRevision, permitCount });
    } else {
      this.#contenders.delete(key);
      requireInvariant(
        this.#holders.get(key)?.held.signal.aborted !== false,
        "Permits Limit",
        () => `the lease of ${key} has ended, and its holder still believes that it has a permit`,
      );
      this.#holders.delete(key);
    }
    const queue = [...this.#contenders.values()].filter(
      (entry) => entry.semaphoreName === semaphoreName,
    );
    for (const [position, entry] of queue.entries()) {
      if (position < entry.permitCount) this.#entitledByToken.set(entry.token, entry);
    }
  }

  /**
   * Advances to `revision`, or returns false if it is older than the current revision. During a
   * restore, each node replays the backup's log, and the nodes may start from different snapshots.
   * So this checker may see a revision twice, or miss some revisions. If revisions were missed, all
   * known contenders count as entitled, because any of them may have held a permit meanwhile.
   */
  #advanceTo(revision: number): boolean {
    if (revision < this.#revision) return false;
    if (revision > this.#revision + 1) {
      for (const entry of this.#contenders.values()) this.#entitledByToken.set(entry.token, entry);
      this.#contenders.clear();
    }
    this.#revision = revision;
    return true;
  }

  onAcquired(holder: string, held: HeldLock): void {
    const contender = this.#entitledByToken.get(held.token);
    requireInvariant(
      contender !== undefined,
      "Permits Limit",
      () => `${holder} got token ${held.token} out of turn, or after its key was deleted`,
    );
    // Take the key from `contender`, not from `held`. Reading the `held.key` getter stops the
    // client from reusing the lock's lease, and a checker must not change the client's behavior.
    const { key } = contender;
    if (held.signal.aborted || this.#evictedKeys.has(key)) return;
    this.#holders.set(key, { ...contender, held });
    const holders = [...this.#holders.values()].filter(
      (entry) => entry.semaphoreName === contender.semaphoreName && !entry.held.signal.aborted,
    );
    requireInvariant(
      holders.every(({ permitCount }) => holders.length <= permitCount),
      "Permits Limit",
      () => `${holder} got ${key} as holder number ${holders.length}, which exceeds a limit`,
    );
  }
}
