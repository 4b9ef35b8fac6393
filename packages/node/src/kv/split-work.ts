import type { LeaseId, LogEntry } from "@quorate/wire";
import { TURN_WORK } from "../ports/work.ts";
import type { ClientCommands } from "./client-commands.ts";
import { decodeCommand, isMaintenance, mayWriteMany } from "./commands/command-codec.ts";
import type { DecodedCommand } from "./commands/kv-command.ts";
import { hasFeature } from "./primitives/features.ts";
import type { KvState } from "./state/kv-state.ts";
import type { Lease } from "./state/lease-table.ts";
import { type PreparedTransaction, findRunStart } from "./store-change.ts";
import { isConditionalWrite } from "./transaction/conditional-write.ts";
import { TransactionRun } from "./transaction/transaction-run.ts";

/**
 * A large entry is applied in parts, with yields to the event loop between them. This is the work
 * budget of one part.
 */
const PART_WORK = TURN_WORK / 4;
const CHANGES_FREED_PER_STEP = 64;
/**
 * The CPU cost of writing a long key, in work units (ports/work.ts). Writes that exceed the budget
 * of one part are staged: made incrementally, and hidden from readers until all are done.
 */
const WRITE_WORK = 200;

interface PreparedEntry {
  readonly entry: LogEntry;
  readonly command: DecodedCommand;
  readonly run: TransactionRun | null;
  /** Whether the decision to stage the entry's writes, or not to, has been made. */
  isStagingDecided?: boolean;
}

/**
 * Splits the slow work of applying an entry into parts: evaluating a transaction, writing many
 * keys, expiring leases, and freeing history. Reads between two parts are safe: an evaluation
 * changes nothing, staged writes are hidden, and each lease ends in a revision of its own. A reader
 * therefore sees only states that would also occur if the entry were applied at once.
 */
export class SplitWork {
  readonly #state: KvState;
  readonly #createClientCommands: (entry: LogEntry) => ClientCommands;
  /** The backlog of compacted changes to free. Each applied entry adds to it. */
  #sweepBacklog = 0;
  #leaseExpiry: { readonly hashBefore: string; readonly expiredLeases: Iterator<Lease> } | null =
    null;
  /** The expired lease whose keys are being deleted. */
  #endingLease: LeaseId | null = null;
  #prepared: PreparedEntry | null = null;

  constructor(state: KvState, createClientCommands: (entry: LogEntry) => ClientCommands) {
    this.#state = state;
    this.#createClientCommands = createClientCommands;
  }

  /** While an entry is partly applied: the state hash from before that entry. Otherwise null. */
  get hashBeforeEntry(): string | null {
    return this.#leaseExpiry?.hashBefore ?? null;
  }

  /**
   * Does one part of the work of applying `entry`, and returns true if there may be more (see
   * `StateMachine.prepare`). Compacted changes from position `retainFrom` on are not freed.
   */
  prepare(entry: LogEntry, retainFrom: number, partWork: number = PART_WORK): boolean {
    const { data } = entry;
    if (this.#sweepBacklog > 0) {
      this.sweep(0, retainFrom);
      return true;
    }
    const state = this.#state;
    if (mayWriteMany(data)) {
      if (this.#prepared?.entry !== entry) this.#prepared = this.#begin(entry, partWork);
      if (this.#prepared.run?.advance(partWork) === true) return true;
      return this.#stage(this.#prepared, partWork) || state.advance(partWork);
    }
    if (!isMaintenance(data)) return false;
    if (this.#leaseExpiry === null) {
      const command = decodeCommand(data);
      if (command.kind !== "maintain") return false;
      const timeMs = Math.max(state.clusterTimeMs, command.clusterTimeMs);
      if (timeMs < state.leases.noneEndsBeforeMs) return false;
      state.stampTime(command.proposedAtMs);
      this.#leaseExpiry = {
        hashBefore: state.digest(),
        expiredLeases: state.leases.dueAt(timeMs),
      };
    }
    return this.#endLeases(this.#leaseExpiry.expiredLeases, partWork);
  }

  /**
   * Returns the entry's decoded command. Reuses the result of {@link prepare}, including an
   * evaluated transaction, if there is one.
   */
  takeCommand(entry: LogEntry): DecodedCommand {
    const prepared = this.#prepared;
    this.#prepared = null;
    return prepared?.entry === entry ? prepared.command : decodeCommand(entry.data);
  }

  /** Ends the expired leases that {@link prepare} has not already ended. */
  expireLeases(lastRevision: number): void {
    const { leases, clusterTimeMs } = this.#state;
    this.#endLeases(
      this.#leaseExpiry?.expiredLeases ?? leases.dueAt(clusterTimeMs),
      Infinity,
      lastRevision,
    );
    this.#leaseExpiry = null;
  }

  /**
   * Adds `changes` to the backlog of compacted changes to free, and frees as many as one part's
   * budget allows.
   */
  sweep(changes: number, retainFrom: number): void {
    const { versions } = this.#state;
    const endWork = versions.work + PART_WORK;
    this.#sweepBacklog += changes;
    while (this.#sweepBacklog > 0 && versions.work < endWork) {
      const count = Math.min(this.#sweepBacklog, CHANGES_FREED_PER_STEP);
      this.#sweepBacklog = versions.sweep(count, retainFrom) ? this.#sweepBacklog - count : 0;
    }
  }

  /**
   * Decodes the entry, and creates a `TransactionRun`, which evaluates the entry's transaction in
   * parts before it is applied. That evaluation is discarded if the permission or session check
   * then fails.
   */
  #begin(entry: LogEntry, partWork: number): PreparedEntry {
    const state = this.#state;
    const command = decodeCommand(entry.data);
    if (command.kind !== "txn" || !hasFeature(state, "mvcc")) return { entry, command, run: null };
    const fitsOnePart = WRITE_WORK <= partWork && isConditionalWrite(command.transaction);
    if (fitsOnePart) return { entry, command, run: null };
    const timeMs = Math.max(state.clusterTimeMs, command.clusterTimeMs);
    const start = findRunStart(state, command.session, timeMs);
    if (start === null) return { entry, command, run: null };
    const run = new TransactionRun(state, command.transaction, start);
    return { entry, command: Object.assign(command, { run }) satisfies PreparedTransaction, run };
  }

  /**
   * Stages the writes of a large change. Staging cannot be undone, so this first checks that the
   * change will be accepted.
   */
  #stage(prepared: PreparedEntry, partWork: number): boolean {
    const { entry, command, run, isStagingDecided = false } = prepared;
    const state = this.#state;
    prepared.isStagingDecided = true;
    if (isStagingDecided || (command.kind !== "txn" && command.kind !== "leaseRevoke")) {
      return false;
    }
    const count =
      command.kind === "txn" ? run?.writeCount : state.leases.keysOf(command.leaseId).size;
    if ((count ?? 0) * WRITE_WORK <= partWork) return false;
    const timeMs = Math.max(state.clusterTimeMs, command.clusterTimeMs);
    if (!this.#createClientCommands(entry).wouldApply(command, timeMs)) return false;
    state.stampTime(command.proposedAtMs);
    state.stampUser(state.access.rightsOf(command.principal));
    if (command.kind === "leaseRevoke") state.stage(state.deleteKeysOf(command.leaseId));
    else if (run !== null) state.stage(run.writes());
    return true;
  }

  /** Ends the leases in `expiredLeases`. Returns true if it stopped because the budget `workMax` ran out. */
  #endLeases(expiredLeases: Iterator<Lease>, workMax: number, lastRevision = Infinity): boolean {
    const state = this.#state;
    const endWork = state.versions.work + workMax;
    while (state.versions.work < endWork) {
      if (this.#endingLease === null) {
        const next = expiredLeases.next();
        if (next.done === true) return false;
        const { id } = next.value;
        if (state.revision >= lastRevision && state.leases.keysOf(id).size > 0) return false;
        const isLarge = state.leases.keysOf(id).size * WRITE_WORK > workMax;
        if (isLarge) state.stage(state.deleteKeysOf(id));
        this.#endingLease = id;
      }
      if (state.advance(endWork - state.versions.work)) break;
      state.endLease(this.#endingLease);
      this.#endingLease = null;
    }
    return true;
  }
}
