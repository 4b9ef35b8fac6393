import type { RequestOptions } from "../connection/client-options.ts";
import { toLatin1 } from "../values/keys.ts";
import type { Contenders, Queue } from "./contenders.ts";
import type { Reads } from "../store/reads.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { WatchChange } from "../store/watch-options.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * How many contenders may hold a lock at once: 1, or a semaphore's limit. A contender is a client
 * that holds the lock or waits for it. Each contender writes its own key, and contenders get the
 * lock (are admitted) in the order in which their keys were created.
 */
export interface AdmissionRule {
  readonly limit: number;
  /**
   * For a semaphore: the value that each contender writes to its key, which encodes the limit. A
   * contender must wait while an older contender with a different limit is in the queue. Null if
   * the keys' values are ignored.
   */
  readonly encodedLimit: string | null;
}

/**
 * A contender's place in the queue. `token` is the create revision of the contender's key, so a
 * lower token is further ahead.
 */
export interface Ticket {
  readonly key: Uint8Array;
  readonly token: number;
}

interface Contender extends Ticket {
  readonly lease: string | null;
  /** The value of the contender's key. Null unless the queue belongs to a semaphore. */
  readonly value: string | null;
}

/**
 * The outcome of a wait.
 * - `admitted`: the contender now holds the lock.
 * - `gone`: the contender's key is no longer in the queue.
 * - `disagrees`: another client uses the semaphore's name with a different limit, or for a plain
 * lock.
 */
export type WaitResult =
  | { readonly kind: "admitted" | "gone" }
  | { readonly kind: "disagrees"; readonly conflictingValue: string };

/**
 * The contenders for one lock, election or semaphore at one revision. Applying a watch's changes
 * advances it to later revisions.
 */
export class WaitQueue {
  #revision: number;
  readonly #contenders: Contenders;
  readonly #admission: AdmissionRule;
  /** Oldest first. */
  #contendersByKey = new Map<string, Contender>();
  #newestToken = 0;
  /**
   * The token of the newest contender that is admitted as a holder. Null: not computed since the
   * last change.
   */
  #lastAdmittedToken: number | null = null;

  static async read(
    reads: Reads,
    contenders: Contenders,
    admission: AdmissionRule,
    options: OrDefault<RequestOptions>,
  ): Promise<WaitQueue> {
    const queue = await contenders.read(reads, options, admission.encodedLimit !== null);
    return new WaitQueue(contenders, admission, queue);
  }

  private constructor(contenders: Contenders, admission: AdmissionRule, queue: Queue) {
    this.#contenders = contenders;
    this.#admission = admission;
    this.#revision = queue.revision;
    for (const record of queue.contenders) this.#add(record);
  }

  get revision(): number {
    return this.#revision;
  }

  /** The oldest contender's value, if it encodes a different limit from ours. Otherwise null. */
  get conflictingEncodedLimit(): string | null {
    const [oldest] = this.#contendersByKey.values();
    return oldest === undefined || oldest.value === this.#admission.encodedLimit
      ? null
      : oldest.value;
  }

  /** Whether a new contender would be admitted at once. */
  get hasCapacity(): boolean {
    return this.#contendersByKey.size < this.#admission.limit;
  }

  /**
   * The outcome of a contender's wait, or null if the contender must keep waiting. If the semaphore
   * is in use with another limit, the outcome depends on `isNewcomer`. A contender that has just
   * joined gets `disagrees`. A contender that was already waiting keeps waiting.
   */
  resultFor({ key, token }: Ticket, isNewcomer: boolean): WaitResult | null {
    if (this.#contendersByKey.get(toLatin1(key))?.token !== token) return { kind: "gone" };
    this.#lastAdmittedToken ??= this.#findLastAdmitted();
    if (token <= this.#lastAdmittedToken) return { kind: "admitted" };
    const conflictingValue = isNewcomer ? this.conflictingEncodedLimit : null;
    return conflictingValue === null ? null : { kind: "disagrees", conflictingValue };
  }

  /** Returns up to `countMax` of the contenders that are older than `token`, oldest first. */
  aheadOf(token: number, countMax: number = Infinity): Contender[] {
    const ahead: Contender[] = [];
    for (const contender of this.#contendersByKey.values()) {
      if (contender.token >= token || ahead.length >= countMax) break;
      ahead.push(contender);
    }
    return ahead;
  }

  /** Applies one change from a watch. Returns whether any contender joined or left the queue. */
  apply({ revision, events }: WatchChange): boolean {
    this.#revision = revision;
    this.#lastAdmittedToken = null;
    let hasChanged = false;
    for (const { type, kv } of events) {
      const isJoinOrLeave =
        type === "put" && this.#contenders.isContender(kv)
          ? this.#add(kv)
          : this.#contendersByKey.delete(toLatin1(kv.key));
      hasChanged ||= isJoinOrLeave;
    }
    return hasChanged;
  }

  #findLastAdmitted(): number {
    let lastAdmittedToken = 0;
    let permitsLeft = this.#admission.limit;
    for (const { token, value } of this.#contendersByKey.values()) {
      if (permitsLeft === 0 || value !== this.#admission.encodedLimit) break;
      lastAdmittedToken = token;
      permitsLeft -= 1;
    }
    return lastAdmittedToken;
  }

  /** Returns whether the contender is new. */
  #add({ key, createRevision: token, lease, value: bytes }: StoredRecord): boolean {
    const { size } = this.#contendersByKey;
    const value = this.#admission.encodedLimit === null ? null : toLatin1(bytes);
    this.#contendersByKey.set(toLatin1(key), { key, token, lease, value });
    if (this.#contendersByKey.size === size) return false;
    // Sort again if this contender arrived out of token order. Its token is the revision at which
    // its key, `name/LEASE-ID`, was created. But the key becomes a contender only when it is
    // attached to that lease, which can be much later.
    if (token < this.#newestToken) {
      this.#contendersByKey = new Map(
        [...this.#contendersByKey].sort(([, a], [, b]) => a.token - b.token),
      );
    } else this.#newestToken = token;
    return true;
  }
}
