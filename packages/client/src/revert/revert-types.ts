import type { LeaseId } from "@quorate/wire";
import type { RequestOptions } from "../connection/client-options.ts";

/**
 * What a revert does with a key that has changed since the target revision. A revert restores keys
 * to their values at that revision.
 */
export type RevertAction = "create" | "change" | "delete" | "skip";

/**
 * Why a revert leaves a key as it is:
 * - `lock`: the key looks like part of a lock, an election or a semaphore, because its name ends
 * with the id of its current or earlier lease.
 * - `leased`: the key has a lease that it did not have at the target revision, so it may be a lock
 * that is held. A TTL is no lease.
 * - `leaseEnded`: at the target revision the key had a lease, which has since ended.
 * - `leaseRefused`: the key cannot get its earlier lease back, because that lease can hold no more
 * keys or the user may not use it.
 * - `conflict`: the key changed after the revert computed its preview.
 */
export type SkipReason = "lock" | "leased" | "leaseEnded" | "leaseRefused" | "conflict";

/** The action that a revert takes on one key. */
export interface RevertStep {
  readonly action: RevertAction;
  readonly key: Uint8Array;
  /** Null unless the action is `skip`. */
  readonly reason: SkipReason | null;
  /** The lease, or the id of the expiry time, that a created or changed key gets back. Otherwise null. */
  readonly lease: LeaseId | null;
}

/** The two revisions that a revert compares, and the number of keys for each action. */
export interface RevertSummary {
  /** The revision whose keys are brought back. */
  readonly toRevision: number;
  /**
   * The store's revision when the preview was computed, before the revert wrote anything. To undo
   * the revert, revert again to this revision.
   */
  readonly previewRevision: number;
  readonly created: number;
  readonly changed: number;
  readonly deleted: number;
  readonly skipped: number;
}

/** What a revert would do. */
export interface RevertPreview extends RevertSummary {
  /** The keys with this action, in key order. Available until the revert returns. */
  steps(action: RevertAction): Iterable<RevertStep>;
}

/** What a revert has done. */
export interface RevertResult extends RevertSummary {
  /** The store's revision after the last write. */
  readonly revision: number;
  /**
   * The number of keys that were skipped with the reason `conflict` or `leaseRefused`. If 0, the
   * revert is complete.
   */
  readonly failed: number;
  /** The first 1,000 of those keys. */
  readonly failures: readonly RevertStep[];
}

/** Exactly one of `toRevision` and `to` is required. `timeoutMs` applies to each request. */
export interface RevertOptions extends RequestOptions {
  readonly toRevision?: number;
  /** The time to revert to, as measured by the leader's clock. */
  readonly to?: Date;
  /** Called once, before the first write. Unless it returns true, nothing is written. */
  readonly confirm?: (preview: RevertPreview) => boolean | Promise<boolean>;
  /** Called after each batch of writes, with the counts so far. */
  readonly onProgress?: (done: RevertSummary) => void;
}
