import type { LeaseId } from "@quorate/wire";
import { addAbortListener } from "../runtime/abort-listeners.ts";
import { type ByteSource, keyArgument, valueArgument } from "../arguments/byte-argument.ts";
import { rejectOnThrow } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { REGISTER_RULES } from "../arguments/foreign-options.ts";
import { JoinedSignal } from "../runtime/joined-signal.ts";
import {
  CANCELLATION_OPTION_NAMES,
  listenerOption,
  PassedOptions,
  type RequestLimits,
} from "../arguments/options-argument.ts";
import { trackRemainingLimits, toRequestOptions } from "../store/call-scope.ts";
import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import { setInspectView } from "../runtime/printable.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";
import { isCompacted } from "../locks/contenders.ts";
import type { Lease } from "../store/lease.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import type { ConditionalPutResult } from "../store/write-options.ts";
import { ttlArgument } from "../store/ttl-options.ts";
import { BackgroundTask } from "./background-task.ts";
import { awaitDisposal } from "../store/disposal.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** This prefix keeps a service's keys apart from those of a lock or an election with the same name. */
const SERVICES_PREFIX = "services/";

/**
 * - `registered`: the key is in the store, with a lease that this client keeps alive.
 * - `registering`: the key or its lease is gone, or may be. The client is registering again.
 * - `superseded`: another process has registered the same id. This client registers again if that
 * process leaves.
 * - `closed`: it was deregistered, or its client was closed.
 */
export type RegistrationState = "registered" | "registering" | "superseded" | "closed";

export interface RegisterOptions {
  /**
   * The instance's id. If it is stable, such as the host name, a restarted process replaces its
   * predecessor at once. Default: a random id, so the predecessor stays listed until its TTL ends.
   */
  readonly id?: string;
  /** How long the instance stays listed after it dies, in ms. At least 2,000; default 10,000. */
  readonly ttlMs?: number;
  /** The timeout of the first registration, in ms. Default: the client's. */
  readonly timeoutMs?: number;
  /**
   * Aborting this signal cancels the first registration. If that has already succeeded, it
   * deregisters the instance.
   */
  readonly signal?: AbortSignal;
  /**
   * Called with each new state and the error that caused it. Two errors are reported even if the
   * state is unchanged: denied access, and `historyChanged` after a cluster restore.
   */
  readonly onStateChange?: (state: RegistrationState, error: Error | null) => void;
}

/**
 * An instance of a service. It renews its lease, and registers again after a lost lease, a deleted
 * or overwritten key, denied access, or a rebuild or restore of the cluster. If the client is
 * closed, the key expires after its TTL.
 */
export interface Registration extends AsyncDisposable {
  readonly id: string;
  /** `services/SERVICE/ID`. */
  readonly key: string;
  readonly state: RegistrationState;
  /**
   * The error that put the registration into the state `registering` or `closed`. Null in the other
   * states, and after {@link deregister}.
   */
  readonly error: Error | null;
  /**
   * Replaces the value, and resolves once this value or a later one is stored. After a failure with
   * the outcome `unknown`, the registration keeps the new value and stores it as soon as it can.
   * Rejects with `conditionFailed` while the instance is superseded.
   */
  update(
    value: ByteSource,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Deletes the key, unless another process has since registered the same id. If the call fails,
   * the key expires after its TTL, and the call can be retried.
   */
  deregister(options?: {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
  }): Promise<void>;
  /** Like `deregister`, but waits for a second at most, and never rejects. */
  [Symbol.asyncDispose](): Promise<void>;
}

const REGISTER_OPTIONS = [...CANCELLATION_OPTION_NAMES, "id", "ttlMs", "onStateChange"];
const TTL_DEFAULT_MS = 10_000;

/** Resolves when the instance is registered. */
export async function register(
  deps: ClientDependencies,
  service: string,
  value: ByteSource,
  options: OrDefault<RegisterOptions>,
): Promise<Registration> {
  const passedOptions = new PassedOptions(options, REGISTER_OPTIONS, REGISTER_RULES);
  return await new LiveRegistration(deps, servicePrefix(service), value, passedOptions).start();
}

/**
 * A reconciliation loop: reads the instance's key, rewrites it if necessary, and waits for a
 * change. Every write is conditional on that read, so a delayed write cannot undo a later one, or
 * displace a process that has since registered the same id.
 */
class LiveRegistration implements Registration {
  readonly id: string;
  readonly key: string;
  readonly #deps: ClientDependencies;
  readonly #ttlMs: number;
  readonly #task: BackgroundTask<RegistrationState>;
  /** What is left of the caller's timeout for the first registration. */
  readonly #remainingStartupLimits: () => RequestLimits;
  #desired: { readonly value: Uint8Array; readonly version: number };
  #storedVersion = 0;
  #lease: Lease | null = null;
  /**
   * Every lease that this registration was granted and that the key may still be attached to. There
   * can be several, because a lease that the client considers lost may still exist in the cluster.
   */
  readonly #ownLeases = new Set<LeaseId>();
  /**
   * Identifies the history of the cluster in which this instance last owned the key. Each restore
   * or recovery starts a new history (a new lineage), so comparing this with the current one
   * detects a restore. Null until the first registration.
   */
  #lastOwnedLineage: PinnedLineage | null = null;
  #isSuperseded = false;
  /** Aborting this signal interrupts `#untilChanged`, which waits for the key to change. */
  #cancelWaitSignal: JoinedSignal | null = null;

  constructor(
    deps: ClientDependencies,
    prefix: string,
    value: ByteSource,
    passedOptions: PassedOptions,
  ) {
    const { stack, random } = deps.calls.context.platform;
    const limits = deps.calls.limitsOf(passedOptions);
    this.id = validateName(
      "id",
      passedOptions.get("id") ?? `${randomHexDigits(random)}${randomHexDigits(random)}`,
    );
    this.key = `${prefix}${this.id}`;
    keyArgument(this.key);
    this.#deps = deps;
    this.#ttlMs = ttlArgument(passedOptions.get("ttlMs")) ?? TTL_DEFAULT_MS;
    this.#remainingStartupLimits = trackRemainingLimits(stack, limits);
    this.#desired = { value: valueArgument(value), version: 1 };
    this.#task = new BackgroundTask<RegistrationState>(deps.calls, {
      taskName: `the registration of ${this.key}`,
      failedState: "registering",
      signal: limits.signal,
      onStateChange: listenerOption(passedOptions, "onStateChange"),
    });
    addAbortListener(this.#task.signal, () => {
      // A null error means that `deregister` ended the task. That method revokes the leases, so
      // only the other cases need cleaning up here.
      if (this.#task.error !== null) void this[Symbol.asyncDispose]();
    });
    setInspectView(this, () => ({
      id: this.id,
      key: this.key,
      state: this.state,
      error: this.error,
    }));
  }

  get state(): RegistrationState {
    // Read for its side effect: the getter checks the lease's deadline, and so notices a lease that
    // expired while this process was paused.
    void this.#lease?.signal.aborted;
    return this.#task.state;
  }

  get error(): Error | null {
    return this.#task.error;
  }

  async start(): Promise<this> {
    await this.#task.start(() => this.#reconcile());
    return this;
  }

  update(value: ByteSource, options?: OrDefault<RequestOptions>): Promise<void> {
    return rejectOnThrow(() => {
      const desired = { value: valueArgument(value), version: this.#desired.version + 1 };
      const limits = this.#deps.calls.limitsOf(
        new PassedOptions(options, CANCELLATION_OPTION_NAMES),
      );
      const isCanceled = this.state === "closed" || limits.signal?.aborted === true;
      if (!isCanceled) {
        this.#desired = desired;
        this.#cancelWaitSignal?.abort();
      }
      const isDone = (): boolean => {
        if (this.#storedVersion >= desired.version) return true;
        if (this.#task.state !== "superseded") return false;
        const message = `another process has registered ${this.key}. The value is stored if that process leaves`;
        throw new RequestError("conditionFailed", "unknown", { message });
      };
      const outcome = isCanceled ? "notApplied" : "unknown";
      return this.#task.wait({ isDone, limits, goal: "its new value to be stored", outcome });
    });
  }

  async deregister(options: OrDefault<RequestOptions> = {}): Promise<void> {
    const { calls, leases } = this.#deps;
    calls.limitsOf(new PassedOptions(options, CANCELLATION_OPTION_NAMES));
    this.#task.end(null);
    // Revoking is safe. If another process has registered the same id, the key is attached to that
    // process's lease, and is not deleted. Our own in-flight writes fail once their lease is gone.
    const revoke = async (id: LeaseId): Promise<void> => {
      await leases.revoke(id, options);
      this.#ownLeases.delete(id);
    };
    await Promise.all([...this.#ownLeases].map(revoke));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await awaitDisposal(this.#deps.calls.context, this.deregister());
  }

  async #reconcile(): Promise<void> {
    const { calls, reads } = this.#deps;
    const { lineage } = calls.context.nodes;
    const lease = await this.#ensureLease();
    const { value, version } = this.#desired;
    const readResult = await reads.list(this.key, this.#requestOptions());
    const [currentRecord = null] = readResult.kvs;
    let { revision } = readResult;
    if (lineage.endReason !== null) return;
    this.#isSuperseded = currentRecord !== null && this.#isSupersededBy(currentRecord, lineage);
    if (!this.#isSuperseded) {
      const putResult = await this.#repairKey(currentRecord, value, lease);
      if (putResult?.succeeded === false) return;
      revision = putResult?.revision ?? revision;
      this.#lastOwnedLineage = lineage;
      this.#storedVersion = version;
    }
    for (const id of this.#ownLeases) if (id !== lease.id) this.#ownLeases.delete(id);
    if (lease.signal.aborted) return;
    this.#task.reportSuccess(this.#isSuperseded ? "superseded" : "registered");
    if (this.#desired.version === version) await this.#untilChanged(revision, lease);
  }

  /** Writes the key unless it already has this value and lease, in which case the result is null. */
  async #repairKey(
    currentRecord: StoredRecord | null,
    value: Uint8Array,
    lease: Lease,
  ): Promise<ConditionalPutResult | null> {
    if (currentRecord?.lease === lease.id) {
      if (Buffer.compare(currentRecord.value, value) === 0) return null;
    } else if (this.#task.state === "registered") {
      const message = `${this.key} was deleted or detached from its lease`;
      this.#task.reportFailure(new RequestError("leaseNotFound", "notApplied", { message }));
    }
    return await this.#deps.writes.putIfUnchanged(currentRecord, this.key, value, {
      ...this.#requestOptions(),
      lease,
    });
  }

  /**
   * Whether another process owns the key, so that this registration must not overwrite it. A
   * registration overwrites another process's key only in two cases, so two live processes never
   * keep overwriting each other:
   * - It is registering for the first time.
   * - The cluster was restored, and this registration owned the key just before. The restore may
   * have brought back the key of a dead process.
   */
  #isSupersededBy({ lease }: StoredRecord, lineage: PinnedLineage): boolean {
    if (lease === null || this.#ownLeases.has(lease)) return false;
    return this.#isSuperseded || this.#lastOwnedLineage === lineage;
  }

  async #ensureLease(): Promise<Lease> {
    if (this.#lease?.signal.aborted === false) return this.#lease;
    const lease = await this.#deps.leases.grant(this.#ttlMs, this.#requestOptions());
    this.#lease = lease;
    this.#ownLeases.add(lease.id);
    // The registration may have been closed between the reply and this line.
    if (this.#task.signal.aborted) await lease[Symbol.asyncDispose]();
    const { signal } = lease;
    addAbortListener(signal, () => {
      const reason = signal.reason as RequestError;
      this.#task.reportFailure(reason.cause instanceof RequestError ? reason.cause : reason);
    });
    return lease;
  }

  /**
   * Resolves when the key changes, the lease ends, `update` sets a new value, or the watch is
   * denied.
   */
  async #untilChanged(revision: number, lease: Lease): Promise<void> {
    const interrupt = new JoinedSignal(this.#task.signal, lease.signal);
    const { signal } = interrupt;
    this.#cancelWaitSignal = interrupt;
    const onDisconnect = (error: RequestError): void => {
      if (isDenied(error)) interrupt.abort();
    };
    try {
      await this.#deps.watches
        .watch(this.key, { startRevision: revision + 1, signal, onDisconnect })
        .next();
    } catch (error) {
      if (!signal.aborted && !isCompacted(error)) throw error;
    } finally {
      interrupt.abort();
    }
  }

  #requestOptions(): RequestOptions {
    const { hasSucceededOnce, signal } = this.#task;
    const limits = hasSucceededOnce
      ? { timeoutMs: this.#deps.calls.timeoutMs }
      : this.#remainingStartupLimits();
    return toRequestOptions({ ...limits, signal });
  }
}

function randomHexDigits(random: () => number): string {
  return Math.floor(random() * 2 ** 32)
    .toString(16)
    .padStart(8, "0");
}

/** The prefix of a service's instances. @throws RequestError `invalid` or `tooLarge`. */
export function servicePrefix(service: unknown): string {
  return `${SERVICES_PREFIX}${validateName("service", service)}/`;
}

/**
 * Rejects slashes, so that one service's keys cannot fall under another's prefix.
 * @throws RequestError `invalid` or `tooLarge`.
 */
function validateName(argumentName: string, name: unknown): string {
  if (typeof name !== "string" || name === "" || name.includes("/")) {
    throw invalidArgument(
      argumentName,
      name,
      `a name without a slash (the key is ${SERVICES_PREFIX}SERVICE/ID)`,
    );
  }
  keyArgument(name);
  return name;
}
