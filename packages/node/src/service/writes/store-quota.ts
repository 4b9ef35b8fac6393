import { KEY_OVERHEAD_BYTES, quotaOfKeys, quotaRemedy } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { StateJournal } from "../../kv/machine/state-journal.ts";
import { tooManyLeasesMessage } from "../../kv/state/lease-table.ts";
import type { StoreLimits } from "../../kv/state/store-limits.ts";
import {
  leaseAndReplyLimits,
  GUARANTEED_REPLIES_PER_SESSION,
  bytesOverAllowance,
  freeQuotaBytes,
  isSizeUnknown,
  quotaOf,
  storeContents,
} from "../../kv/state/store-limits.ts";
import type { BackupRequests } from "../backup/backup-requests.ts";
import type { Refusal } from "../refusal.ts";
import type { WriteRequest } from "./write-requests.ts";
import { growsStore } from "../request-traits.ts";

/** Beyond this many writes that wait for a merge, they begin to wait anew. */
const AWAITING_WRITES_MAX = 16_384;

/**
 * Rejects writes that would grow a full store, or exceed the limit on leases or on the replies that
 * sessions cache for retries. Usage is measured from applied entries only, so writes in flight can
 * exceed each limit.
 */
export class StoreQuota {
  readonly #store: KvStateMachine;
  readonly #limits: StoreLimits;
  readonly #backupRequests: BackupRequests | undefined;
  readonly #countLimits: ReturnType<typeof leaseAndReplyLimits>;
  /** For each write that a full store has refused: where the state's journal ended at its first attempt. */
  readonly #awaitedEnds = new WeakMap<StateJournal, Map<string, number>>();

  /**
   * `backups` reports how many bytes of old values are kept in memory for backups in progress.
   * Those bytes count against the node's memory budget, so this quota leaves them out.
   */
  constructor(store: KvStateMachine, limits: StoreLimits, backups?: BackupRequests) {
    this.#backupRequests = backups;
    this.#store = store;
    this.#limits = limits;
    this.#countLimits = leaseAndReplyLimits(limits);
  }

  /** Returns null if the write is allowed. */
  check(request: WriteRequest): Refusal | null {
    const refusal =
      this.#checkBytes(request) ?? this.#checkLeases(request) ?? this.#checkReplies(request);
    if (refusal === null) return null;
    // The retry of an applied write adds nothing, and that very write may have reached the limit.
    const session = "session" in request ? (request.session ?? null) : null;
    return session !== null && this.#store.hasReplyTo(session) ? null : refusal;
  }

  #checkLeases(request: WriteRequest): Refusal | null {
    const { leases: maxLeases } = this.#countLimits;
    if (request.type !== "LeaseGrant" || this.#store.leaseCount < maxLeases) return null;
    const message =
      `${tooManyLeasesMessage(maxLeases)} for its quota: revoke leases, ` +
      "or raise the nodes' memory limit or their setting store-max-bytes";
    return { code: "overloaded", reason: "tooManyLeases", message };
  }

  /**
   * Limits the replies that sessions cache until their clients acknowledge them. Each session may
   * always cache `GUARANTEED_REPLIES_PER_SESSION` replies. All sessions share one limit,
   * `extraReplies`, on replies beyond that.
   *
   * The store does not know about writes in flight, so a session's count comes from the request:
   * this write's sequence number (`serial`) minus that of the oldest unacknowledged write
   * (`ackedBelow`). A client is never stuck: its oldest write is always allowed, and each reply
   * that it acknowledges makes room for another write.
   */
  #checkReplies(request: WriteRequest): Refusal | null {
    const { extraReplies: maxExtraReplies } = this.#countLimits;
    if (this.#store.extraReplies < maxExtraReplies) return null;
    const session = "session" in request ? (request.session ?? null) : null;
    if (session === null || session.serial - session.ackedBelow < GUARANTEED_REPLIES_PER_SESSION) {
      return null;
    }
    const message =
      `sessions hold the ${maxExtraReplies} unacknowledged replies that the store's quota allows, so each ` +
      `may have only ${GUARANTEED_REPLIES_PER_SESSION} writes in flight: retry, close idle clients, ` +
      "or raise the nodes' memory limit or their setting store-max-bytes";
    return { code: "overloaded", message };
  }

  /** Deletes and compaction are always allowed. */
  #checkBytes(request: WriteRequest): Refusal | null {
    if (isSizeUnknown(this.#store, this.#limits) && growsStore(request)) {
      return {
        code: "overloaded",
        message: "the node is still measuring its state machine's state: retry",
      };
    }
    if (freeQuotaBytes(this.#store, this.#limits) > 0) return this.#checkUnfreedVersions(request);
    if (!growsStore(request)) return null;
    const contents = storeContents(this.#store, this.#limits);
    const message =
      `the store has reached its limit of ${contents.storeMaxBytes} bytes (from the nodes' memory limit or their setting store-max-bytes): ` +
      `${this.#costOfSmallKeys()}${quotaRemedy(contents)}; reads and deletes still work`;
    // Without the reason, clients retry.
    const mayHaveRoom = (contents.stateMachineMaxBytes ?? 0) > 0 && this.#awaitsMerge(request);
    return { code: "storageFull", ...(mayHaveRoom ? {} : { reason: "storeQuota" }), message };
  }

  /** Explains a store that is full although its keys and values are much smaller than the quota. */
  #costOfSmallKeys(): string {
    const quota = quotaOf(this.#store, this.#limits);
    const { maxBytes, keyMinBytes } = quota;
    const overheadBytes = quotaOfKeys(this.#store, quota) - this.#store.payloadBytes;
    if (overheadBytes < maxBytes / 8) return "";
    return keyMinBytes === undefined
      ? `each key takes ${KEY_OVERHEAD_BYTES} bytes beside its name and value, so `
      : `each key counts as ${keyMinBytes} bytes until the upgrade is finished, so `;
  }

  /**
   * Whether commands from before this write's first attempt may have shrunk the state, which only a
   * merge shows. Later ones do not count, or a busy state machine would keep the write waiting.
   */
  #awaitsMerge(request: WriteRequest): boolean {
    const journal = this.#store.machine?.journal ?? null;
    const session = "session" in request ? (request.session ?? null) : null;
    if (journal === null) return false;
    if (session === null) return journal.effectsBytes > 0;
    const ends = this.#awaitedEnds.getOrInsertComputed(journal, () => new Map());
    if (ends.size >= AWAITING_WRITES_MAX) ends.clear();
    const id = `${session.sessionId}/${session.serial}`;
    if (ends.getOrInsert(id, journal.end) > journal.end - journal.effectsBytes) return true;
    ends.delete(id);
    return false;
  }

  /**
   * Whether the store is too far over its quota, and compacted values are still waiting to be freed
   * (`isSweepBehind`).
   */
  get isFreeingRoom(): boolean {
    const bytesOverCeiling = bytesOverAllowance(this.#store, this.#limits);
    if (bytesOverCeiling < 0 || bytesOverCeiling < (this.#backupRequests?.retainedBytes ?? 0)) {
      return false;
    }
    return this.#store.isSweepBehind;
  }

  /** Freeing old values will make room, so the error code is `overloaded`, which clients retry. */
  #checkUnfreedVersions(request: WriteRequest): Refusal | null {
    if (!this.isFreeingRoom || !growsStore(request)) return null;
    const message =
      "the store is still freeing old values to make room: retry, or write more slowly";
    return { code: "overloaded", message };
  }
}
