import { mayBeLeaseOfCommands } from "../../kv/machine/command-writes.ts";
import { ModuleKeys } from "../../kv/machine/module-keys.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { WriteRequest, WriteRequests } from "../writes/write-requests.ts";
import type { WriteWindow } from "../writes/write-window.ts";

/** The way of clients' writes into the log. */
export interface WritePath {
  readonly window: WriteWindow;
  readonly writes: Pick<WriteRequests, "flush">;
}

/**
 * Gives a state machine's commands and all other writes to its keys one order. A draft reads the
 * store, so no other write to those keys may lie between its barrier and its outcomes. Such a write
 * asks the draft to end, and is proposed before the next barrier.
 */
export class WriteOrder {
  /** Whether a write waits for the open draft to end. */
  isAwaited = false;
  /** Whether the open draft gives keys expiry times, as it does from data format 16 on. */
  hasExpiryTimes = false;
  readonly #node: ServiceDependencies;
  readonly #path: WritePath;
  readonly #onAwaited: () => void;
  /** Those of the open draft, or of the last one. */
  #prefixes: readonly Uint8Array[] = [];
  #keys = new ModuleKeys([]);
  #draft: "none" | "beforeBarrier" | "open" = "none";
  #expireLeases: (() => void) | null = null;

  constructor(node: ServiceDependencies, path: WritePath, onAwaited: () => void) {
    this.#node = node;
    this.#path = path;
    this.#onAwaited = onAwaited;
    path.window.mustWait = (request) => this.#mustWait(request);
  }

  /** False until the writes that waited for the last draft are in the log, so that they cannot starve. */
  get mayBeginDraft(): boolean {
    return !this.#path.window.hasReleasedWrites;
  }

  /** Maintenance must leave the keys under these, and their leases, and call {@link expireBetweenDrafts}. */
  get sparedPrefixes(): readonly Uint8Array[] {
    return this.#draft === "none" ? [] : this.#prefixes;
  }

  /** Call just before the barrier is proposed. */
  beginDraft(keyPrefixes: readonly string[]): void {
    // A batched write that was admitted is not in the log yet.
    this.#path.writes.flush();
    this.#prefixes = keyPrefixes.map((prefix) => Buffer.from(prefix));
    this.#keys = new ModuleKeys(this.#prefixes);
    this.#draft = "beforeBarrier";
    this.hasExpiryTimes = hasFeature(this.#node.store, "expiryTimes");
  }

  /** Call whenever the draft could go on. Its barrier must have been applied. */
  checkDraft(): void {
    if (this.#draft === "open") return;
    this.#draft = "open";
    this.#path.window.releaseHeld();
  }

  /** Whether the store has been upgraded since the draft began. */
  get isOutdated(): boolean {
    return this.hasExpiryTimes !== hasFeature(this.#node.store, "expiryTimes");
  }

  endDraft(): void {
    this.#draft = "none";
    this.isAwaited = false;
    this.#expireLeases?.();
    this.#expireLeases = null;
    this.#path.window.releaseHeld();
  }

  expireBetweenDrafts(propose: () => void): void {
    if (this.#draft === "none") return propose();
    this.#expireLeases = propose;
    this.#askToEnd();
  }

  #mustWait(request: WriteRequest): boolean {
    if (this.#draft === "none" || this.#prefixes.length === 0) return false;
    // Until the barrier is applied, the store cannot tell which keys a lease will have.
    if (request.type === "LeaseRevoke" && this.#draft === "beforeBarrier") return true;
    if (!this.#mayWriteKeys(request)) return false;
    this.#askToEnd();
    return true;
  }

  #mayWriteKeys(request: WriteRequest): boolean {
    if (request.type === "Put" || request.type === "Delete") return this.#keys.has(request.key);
    if (request.type === "Txn") {
      return this.#keys.mayBeWrittenBy({ kind: "txn", ...request.transaction });
    }
    if (request.type !== "LeaseRevoke") return false;
    // An outcome in flight may be adding a key to it.
    const { leaseId } = request;
    return mayBeLeaseOfCommands(leaseId) || this.#keys.areOnLease(this.#node.store.parts, leaseId);
  }

  #askToEnd(): void {
    this.isAwaited = true;
    this.#onAwaited();
  }
}
