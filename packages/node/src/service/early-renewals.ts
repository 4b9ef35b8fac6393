import type { LeaseId, LogIndex, Principal, Term } from "@quorate/wire";
import { decodeCommand } from "../kv/commands/command-codec.ts";
import type { DecodedCommand } from "../kv/commands/kv-command.ts";
import type { ServiceDependencies } from "./member-parts.ts";

/**
 * A callback that receives the TTL of each lease that a keep-alive is guaranteed to renew once its
 * log entry is applied.
 */
type GuaranteedRenewalsCallback = (ttls: ReadonlyMap<LeaseId, number>) => void;

interface PendingKeepAlive {
  readonly term: Term;
  readonly proposedAtMs: number;
  readonly onRenewalsGuaranteed: GuaranteedRenewalsCallback;
}

/**
 * A keep-alive gets an early reply (one sent before its entry is applied) only after waiting this
 * long. An early reply requires decoding the unapplied entries an extra time, which is not
 * worthwhile for a short backlog.
 */
const EARLY_REPLY_AFTER_MS = 100;
/** Approximate bytes of entries decoded in one step. */
const SCAN_BYTES_PER_STEP = 64 * 1024;

/**
 * Lets the leader answer lease keep-alives that are committed, but are stuck behind an entry that
 * takes long to apply. This class scans the committed entries that have not been applied yet. It
 * reports a renewal only if every member is guaranteed to renew the lease on applying the
 * keep-alive. So an early reply promises exactly what the normal reply would, even if the leader
 * changes.
 */
export class EarlyRenewals {
  readonly #node: ServiceDependencies;
  /** The keep-alives that await a result, by log index, oldest first. */
  readonly #pendingRenewals = new Map<LogIndex, PendingKeepAlive>();
  #scanBytesLeft = 0;
  /* The look-ahead state: the last scanned index, and the effects of the entries up to it. */
  #scannedIndex = 0;
  #scannedClusterTimeMs = 0;
  #accessChangedAtIndex = 0;
  readonly #revokedAtIndex = new Map<LeaseId, LogIndex>();

  constructor(node: ServiceDependencies) {
    this.#node = node;
  }

  /**
   * Tracks the keep-alive that was just appended to the log. Returns a function that stops the
   * tracking, to be called once the keep-alive has an outcome.
   */
  add(onRenewalsGuaranteed: GuaranteedRenewalsCallback): () => void {
    const { driver, clock } = this.#node;
    const { lastLogIndex: index, currentTerm: term } = driver.view();
    const renewal = { term, proposedAtMs: clock.nowMs(), onRenewalsGuaranteed };
    this.#pendingRenewals.set(index, renewal);
    return () => {
      if (this.#pendingRenewals.get(index) === renewal) this.#pendingRenewals.delete(index);
    };
  }

  /** Call after each step of the driver. */
  onStep(commitIndex: LogIndex): void {
    const { driver, clock } = this.#node;
    const { lastApplied } = driver;
    if (this.#pendingRenewals.size === 0 || lastApplied >= commitIndex) return;
    for (const [id, index] of this.#revokedAtIndex) {
      if (index <= lastApplied) this.#revokedAtIndex.delete(id);
    }
    this.#scannedIndex = Math.max(this.#scannedIndex, lastApplied);
    this.#scanBytesLeft = SCAN_BYTES_PER_STEP;
    for (const [index, renewal] of this.#pendingRenewals) {
      if (index > commitIndex || clock.nowMs() - renewal.proposedAtMs < EARLY_REPLY_AFTER_MS) {
        return;
      }
      if (!this.#scanUpTo(index, renewal)) return;
      this.#pendingRenewals.delete(index);
    }
  }

  /**
   * Scans the entries up to `index`. Returns false if it stopped early, for example after
   * `SCAN_BYTES_PER_STEP`. The driver's next step then resumes the scan.
   */
  #scanUpTo(index: LogIndex, { term, onRenewalsGuaranteed }: PendingKeepAlive): boolean {
    while (this.#scannedIndex < index) {
      const entry = this.#node.driver.entryAt(this.#scannedIndex + 1);
      if (entry === null || this.#scanBytesLeft < 0) return false;
      this.#scannedIndex = entry.index;
      if (entry.kind !== "command") continue;
      this.#scanBytesLeft -= entry.data.length;
      const command = decodeCommand(entry.data);
      this.#recordEffects(command, entry.index);
      if (entry.index === index && entry.term === term && command.kind === "leaseKeepAlive") {
        onRenewalsGuaranteed(
          this.#ttlsOfGuaranteedRenewals(command.leaseIds, command.principal ?? null),
        );
      }
    }
    return true;
  }

  #recordEffects(command: DecodedCommand, index: LogIndex): void {
    if (command.kind === "invalid") return;
    this.#scannedClusterTimeMs = Math.max(this.#scannedClusterTimeMs, command.clusterTimeMs);
    if (command.kind === "leaseRevoke") this.#revokedAtIndex.set(command.leaseId, index);
    const changesAccess = command.kind === "changeAccess" || command.kind === "upgrade";
    if (changesAccess) this.#accessChangedAtIndex = index;
  }

  #ttlsOfGuaranteedRenewals(
    ids: readonly LeaseId[],
    principal: Principal | null,
  ): Map<LeaseId, number> {
    const { store, driver } = this.#node;
    const ttls = new Map<LeaseId, number>();
    if (this.#accessChangedAtIndex > driver.lastApplied) return ttls;
    const timeMs = Math.max(this.#scannedClusterTimeMs, store.clusterTimeMs);
    const rights = store.access.rightsOf(principal);
    const mayRenewAll = !store.access.isAuthEnabled || rights?.isRoot === true;
    for (const id of ids) {
      const lease = store.leaseOf(id);
      if (lease === null || lease.endsAtMs <= timeMs || this.#revokedAtIndex.has(id)) continue;
      // A renewal is guaranteed only for root and the lease's owner. Another user's permission
      // depends on the lease's keys, which unapplied entries may change.
      if (mayRenewAll || rights?.owner === store.leaseOwner(id)) ttls.set(id, lease.ttlMs);
    }
    return ttls;
  }
}
