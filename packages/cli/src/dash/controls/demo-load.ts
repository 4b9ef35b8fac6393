import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import {
  type Lease,
  type QuorateClient,
  RequestError,
  type RequestRetryMessage,
} from "@quorate/client/lib";
import { scaleIfSlow } from "../../connection/connection-settings.ts";
import type { FeedNote } from "../../dash-state/event-feed.ts";
import { LoadTally } from "./load-tally.ts";

/** Keys are `PREFIX/LEASE-ID/NUMBER`. The lease id is random, so no existing key is overwritten. */
export const LOAD_PREFIX = "quorate-demo-load/";

/**
 * The write rate. It is low enough for the dashboard to draw each new Raft log entry. Each write is
 * followed by one read.
 */
export const LOAD_WRITES_PER_SECOND = 15;

const KEY_COUNT = 16;

/** Bounds the requests that wait while there is no leader. */
const IN_FLIGHT_MAX = 4;

/** How long the keys outlive a dashboard that was killed. */
const LEASE_TTL_MS = 10_000;

/**
 * Returns the options for every request. The timeout is long enough to outlast a failover, and is
 * extended if the cluster runs in slow mode. The timeout also limits how long the dashboard waits
 * at exit for the lease to be revoked.
 */
const requestOptions = (): { timeoutMs: number } => ({ timeoutMs: scaleIfSlow(1_000) });

/** The client publishes each retry here, in the async context of the request's caller. */
const RETRY_CHANNEL = "quorate:request:retry";

/** Receives the report on each failover that the load has gone through. */
type OnReport = (note: FeedNote) => void;

/** One period of load, from its start to its stop. */
class LoadRun {
  readonly #client: QuorateClient;
  readonly #stopController = new AbortController();
  readonly #timer = setInterval(
    () => void this.#writeThenRead(),
    scaleIfSlow(1000) / LOAD_WRITES_PER_SECOND,
  );
  #lease: Lease | null = null;
  #pendingLeaseGrant: Promise<void> | null = null;
  #inFlight = 0;
  #writeCount = 0;
  readonly #tally = new LoadTally();
  readonly #onReport: OnReport;
  readonly #currentWrite = new AsyncLocalStorage<{ wasRetried: boolean }>();
  readonly #onRetry = (message: unknown): void => {
    const write = this.#currentWrite.getStore();
    const { operation } = (message as RequestRetryMessage).request;
    if (write !== undefined && operation === "put") write.wasRetried = true;
  };

  constructor(client: QuorateClient, onReport: OnReport) {
    this.#client = client;
    this.#onReport = onReport;
    subscribe(RETRY_CHANNEL, this.#onRetry);
  }

  /**
   * Stops the load and revokes its lease, which deletes the keys. Never rejects: if revoking fails,
   * the lease expires by itself.
   */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    unsubscribe(RETRY_CHANNEL, this.#onRetry);
    this.#stopController.abort();
    await this.#pendingLeaseGrant;
    await this.#lease?.revoke(requestOptions()).catch(ignoreFailure);
  }

  async #writeThenRead(): Promise<void> {
    if (this.#tally.hasFailedOver) {
      if (this.#inFlight === 0) await this.#reportFailover();
      return;
    }
    const lease = this.#lease;
    if (lease === null || lease.signal.aborted) {
      // The tally needs the writes of one lease to end before those of the next begin.
      if (this.#inFlight === 0) this.#pendingLeaseGrant ??= this.#grantLease();
      return;
    }
    if (this.#inFlight >= IN_FLIGHT_MAX) return;
    this.#inFlight += 1;
    this.#writeCount += 1;
    const key = `${LOAD_PREFIX}${lease.id}/${String(this.#writeCount % KEY_COUNT).padStart(2, "0")}`;
    const [write, startMs] = [{ wasRetried: false }, performance.now()];
    const result = await this.#currentWrite
      .run(write, () =>
        this.#client.put(key, String(this.#writeCount), { ...this.#options, lease }),
      )
      .then(
        ({ term }) => ({ term }),
        (error: unknown) => ({ outcome: asRequestError(error).outcome }),
      );
    this.#tally.add(lease.id, { ...write, ...result, tookMs: performance.now() - startMs });
    if ("term" in result) await this.#client.get(key, this.#options).catch(ignoreFailure);
    this.#inFlight -= 1;
  }

  get #options(): { timeoutMs: number; signal: AbortSignal } {
    return { ...requestOptions(), signal: this.#stopController.signal };
  }

  async #reportFailover(): Promise<void> {
    this.#inFlight += 1;
    const note = await this.#tally.report(
      async (leaseId) => (await this.#readVersions(leaseId).catch(ignoreFailure)) ?? null,
    );
    this.#inFlight -= 1;
    if (!this.#stopController.signal.aborted) this.#onReport(note);
  }

  async #readVersions(leaseId: string): Promise<number | null> {
    const { kvs } = await this.#client.list({ prefix: `${LOAD_PREFIX}${leaseId}/` }, this.#options);
    // A lease that has ended took its keys with it, which is no loss.
    const isAlive = (await this.#client.leases(this.#options)).includes(leaseId);
    return isAlive ? kvs.reduce((sum, { version }) => sum + version, 0) : null;
  }

  /**
   * Grants the lease for the load's keys: at the start, and again if it was lost while the cluster
   * had no quorum.
   */
  async #grantLease(): Promise<void> {
    this.#lease =
      (await this.#client
        .grantLease(scaleIfSlow(LEASE_TTL_MS), requestOptions())
        .catch(ignoreFailure)) ?? null;
    this.#pendingLeaseGrant = null;
  }
}

/**
 * Failed requests are expected while the user injects faults, and the graphs already show their
 * effect.
 */
function ignoreFailure(error: unknown): undefined {
  asRequestError(error);
}

function asRequestError(error: unknown): RequestError {
  if (!(error instanceof RequestError)) throw error;
  return error;
}

/** A few small writes and reads per second, so that an idle cluster has something to show. */
export class DemoLoad {
  readonly #getClient: () => QuorateClient;
  readonly #onReport: OnReport;
  #run: LoadRun | null = null;
  #pendingStops: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(getClient: () => QuorateClient, onReport: OnReport) {
    this.#onReport = onReport;
    this.#getClient = getClient;
  }

  setRunning(shouldRun: boolean): void {
    if (shouldRun && !this.#isClosed) this.#run ??= new LoadRun(this.#getClient(), this.#onReport);
    else if (this.#run !== null) {
      this.#pendingStops = Promise.all([this.#pendingStops, this.#run.stop()]).then(
        () => undefined,
      );
      this.#run = null;
    }
  }

  /** Stops for good, and waits until the keys are deleted or the cluster has failed to reply. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.setRunning(false);
    await this.#pendingStops;
  }
}
