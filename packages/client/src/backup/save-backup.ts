import type {
  NodeStatus,
  OpenBackupReply,
  OpenBackupRequest,
  ReadBackupReply,
} from "@quorate/wire";
import { BackupDecoder, type BackupSummary, storeBackupFile } from "@quorate/wire/backup";
import type { ClientCalls } from "../connection/client-calls.ts";
import { endpointArgument } from "../arguments/endpoint-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import {
  CANCELLATION_OPTION_NAMES,
  PassedOptions,
  type RequestLimits,
  effectiveTimeoutMs,
} from "../arguments/options-argument.ts";
import { type ClientErrorCode, RequestError } from "../runtime/request-error.ts";
import { trackRemainingLimits } from "../store/call-scope.ts";
import { surveyNodes } from "../connection/survey.ts";
import { type CallRequest, callRequest } from "../connection/call-request.ts";
import { JoinedSignal } from "../runtime/joined-signal.ts";
import { atDeadline } from "../runtime/long-timer.ts";
import { compareStateWithMajority } from "./majority-state.ts";

/**
 * The number of chunk requests in flight. Pipelining hides the round-trip time, and the limit
 * bounds memory use on both sides.
 */
const READS_IN_FLIGHT = 4;
/**
 * Closing is best effort: the node also releases an open backup when the connection closes, or
 * after a minute.
 */
const CLOSE_TIMEOUT_MS = 1000;

/**
 * Where to save a backup: a file's path, or a callback that receives each chunk. The callback may
 * be async.
 */
export type BackupTarget = string | ((chunk: Uint8Array) => unknown);

export interface BackupProgress {
  /** `verifying`: the written file is being read back, before it is renamed to its final name. */
  readonly stage: "receiving" | "verifying";
  /** The node that sends the backup. If that node fails, the backup restarts on another node. */
  readonly endpoint: string;
  readonly bytes: number;
  /** An estimate while receiving, and never less than `bytes`. */
  readonly totalBytes: number;
  /**
   * Set while receiving if the backup may be wrong: the sending node's state has diverged from
   * another node's, and no majority shows which is right.
   */
  readonly isDisputed?: true;
}

export interface SaveBackupOptions {
  /** `stale` needs no quorum, but the backup may lack acknowledged writes. */
  readonly consistency?: "linearizable" | "stale" | null | undefined;
  /**
   * The `host:port` of the only node to use. By default a node is chosen automatically: preferably
   * a follower, and never one whose state is known to have diverged from the majority's.
   */
  readonly endpoint?: string | null | undefined;
  /**
   * The timeout for finding a node, and for each wait for data. The backup as a whole has no
   * timeout.
   */
  readonly timeoutMs?: number | null | undefined;
  readonly signal?: AbortSignal | null | undefined;
  readonly onProgress?: ((progress: BackupProgress) => void) | null | undefined;
}

const OPTION_NAMES = [...CANCELLATION_OPTION_NAMES, "consistency", "endpoint", "onProgress"];

/** A backup starts again at most this many times, in case every attempt fails in the same way. */
const RESTARTS_MAX = 2;
/**
 * To choose the node that sends the backup, the client polls all nodes' statuses, repeatedly if
 * necessary. The first poll has this timeout, the second twice this timeout, and so on. The timeout
 * starts short, because one unresponsive node makes a poll last until its timeout.
 */
const STATUS_TIMEOUT_MS = 1000;
const STATUS_TIMEOUT_MIN_MS = 250;
const ROUND_PAUSE_MS = 100;

/** Errors that are not retried, because no other node would answer differently. */
const NON_RETRYABLE_CODES: ReadonlySet<ClientErrorCode> = new Set([
  "canceled",
  "closed",
  "permissionDenied",
  "unauthenticated",
]);

/** Saves one backup, and moves to another node if its source fails. */
export class BackupSaver {
  readonly #calls: ClientCalls;
  readonly #target: BackupTarget;
  readonly #limits: RequestLimits;
  readonly #allowsStale: boolean;
  readonly #historyOption: Pick<OpenBackupRequest, "omitsHistory">;
  readonly #requestedEndpoint: string | null;
  readonly #onProgress: (progress: BackupProgress) => void;
  /** Nodes whose transfer has failed. They are tried last. */
  readonly #failedEndpoints: string[] = [];
  /**
   * Endpoints whose state differed from another node's at the last status poll, with no majority to
   * show which is right.
   */
  #disputedEndpoints: readonly string[] = [];
  #transfer: BackupTransfer | null = null;

  /** @throws RequestError `invalid`. */
  constructor(
    calls: ClientCalls,
    target: BackupTarget,
    options: SaveBackupOptions,
    keepsHistory = false,
  ) {
    const passed = new PassedOptions(options, OPTION_NAMES);
    if (typeof target !== "function" && (typeof target !== "string" || target === "")) {
      throw invalidArgument("target", target, "the path of a file, or a function");
    }
    const onProgress = passed.get("onProgress") ?? ((): void => undefined);
    if (typeof onProgress !== "function") {
      throw invalidArgument("onProgress", onProgress, "a function");
    }
    const endpoint = passed.get("endpoint");
    this.#calls = calls;
    this.#target = target;
    this.#historyOption = keepsHistory ? {} : { omitsHistory: true };
    this.#limits = calls.limitsOf(passed);
    this.#allowsStale = passed.oneOf("consistency", ["linearizable", "stale"]) === "stale";
    this.#requestedEndpoint = endpoint === null ? null : endpointArgument("endpoint", endpoint);
    this.#onProgress = onProgress as (progress: BackupProgress) => void;
    if (this.#requestedEndpoint !== null) calls.context.nodes.trust(this.#requestedEndpoint);
    else if (calls.context.nodes.isEmpty) {
      throw invalidArgument("endpoints", [], "at least one host:port");
    }
  }

  async save(): Promise<BackupSummary> {
    const target = this.#target;
    for (;;) {
      try {
        const summary = await (typeof target === "string"
          ? this.#saveToFile(target)
          : this.#saveToCallback(target));
        await this.#closeTransfer(true);
        return summary;
      } catch (error) {
        const endpoint = await this.#closeTransfer(false);
        // Chunks that were already passed to a callback cannot be taken back.
        const mayRestart =
          typeof target === "string" && this.#failedEndpoints.length < RESTARTS_MAX;
        const isNodeFailure = error instanceof RequestError && !NON_RETRYABLE_CODES.has(error.code);
        if (endpoint === null || !mayRestart || !isNodeFailure) throw error;
        this.#failedEndpoints.push(endpoint);
      }
    }
  }

  #saveToFile(path: string): Promise<BackupSummary> {
    return storeBackupFile(path, this.#receive(), {
      onProgress: (bytes, totalBytes) => {
        if (this.#limits.signal?.aborted === true) throw canceledError();
        const endpoint = this.#transfer?.endpoint ?? "";
        this.#onProgress({ stage: "verifying", endpoint, bytes, totalBytes });
      },
    });
  }

  async #saveToCallback(write: (chunk: Uint8Array) => unknown): Promise<BackupSummary> {
    const decoder = new BackupDecoder();
    for await (const chunk of this.#receive()) {
      decoder.write(chunk);
      await write(chunk);
    }
    return decoder.finish();
  }

  async *#receive(): AsyncGenerator<Uint8Array> {
    const transfer = await this.#openTransfer();
    this.#transfer = transfer;
    const { endpoint, estimatedBytes } = transfer;
    const disputedField = this.#disputedEndpoints.includes(endpoint)
      ? { isDisputed: true as const }
      : {};
    let bytes = 0;
    for await (const chunk of transfer.chunks()) {
      bytes += chunk.length;
      const totalBytes = Math.max(bytes, estimatedBytes);
      this.#onProgress({ stage: "receiving", endpoint, bytes, totalBytes, ...disputedField });
      yield chunk;
    }
  }

  /** Returns the endpoint of the transfer, or null if none had begun. */
  async #closeTransfer(isSaved: boolean): Promise<string | null> {
    const transfer = this.#transfer;
    this.#transfer = null;
    await transfer?.close(isSaved);
    return transfer?.endpoint ?? null;
  }

  /** Tries every node in turn, in rounds, until the timeout. */
  async #openTransfer(): Promise<BackupTransfer> {
    const { stack } = this.#calls.context.platform;
    const beganMs = stack.nowMs();
    const remainingLimits = trackRemainingLimits(stack, this.#limits);
    for (let round = 1; ; round++) {
      const { endpoints, failures } = await this.#findSources(round, remainingLimits());
      const openErrors: RequestError[] = [];
      for (const endpoint of endpoints) {
        try {
          const fields = { isStale: this.#allowsStale, ...this.#historyOption };
          return await BackupTransfer.open(this.#calls, this.#limits, endpoint, fields);
        } catch (error) {
          if (!(error instanceof RequestError) || NON_RETRYABLE_CODES.has(error.code)) throw error;
          openErrors.push(error);
        }
      }
      const errors = [...openErrors, ...failures];
      const nonRetryableError = errors.find(({ code }) => NON_RETRYABLE_CODES.has(code));
      if (nonRetryableError !== undefined) throw nonRetryableError;
      // `conflict` means that the `save` method of the user's custom state machine failed on the
      // node. Do not retry, because every round would call that method again.
      const hasAppSaveFailed =
        openErrors.length > 0 && openErrors.every(({ code }) => code === "conflict");
      const isPermanent =
        hasAppSaveFailed ||
        errors.every(({ code }) => ["notUpgraded", "untrustedNode"].includes(code));
      const deadlineMs = beganMs + effectiveTimeoutMs(this.#limits);
      if ((isPermanent && errors.length > 0) || stack.nowMs() >= deadlineMs) {
        throw noSourceError(errors);
      }
      await new Promise<void>((resolve) => void stack.after(ROUND_PAUSE_MS, resolve));
    }
  }

  /**
   * Lists the nodes that may send the backup, the most suitable first. A node whose state differs
   * from the majority's ("outvoted") is left out.
   */
  async #findSources(round: number, remainingLimits: RequestLimits): Promise<BackupSources> {
    if (this.#requestedEndpoint !== null) {
      return { endpoints: [this.#requestedEndpoint], failures: [] };
    }
    // Allow some time for replies even when the deadline is near, so that the final error can say
    // why each node failed.
    const minTimeoutMs = Math.min(this.#limits.timeoutMs, STATUS_TIMEOUT_MIN_MS);
    const timeoutMs = Math.min(
      Math.max(remainingLimits.timeoutMs, minTimeoutMs),
      round * STATUS_TIMEOUT_MS,
    );
    const limits = { signal: remainingLimits.signal, timeoutMs };
    const { statuses, failures } = await surveyNodes(this.#calls, limits, "backup");
    const allStatuses = statuses.map(([, status]) => status);
    this.#disputedEndpoints = statuses
      .filter(([, status]) => compareStateWithMajority(status, allStatuses) === "disputed")
      .map(([endpoint]) => endpoint);
    const endpoints = statuses
      .filter(([, status]) => compareStateWithMajority(status, allStatuses) !== "outvoted")
      .toSorted(([, a], [, b]) => compareSources(a, b, this.#allowsStale))
      .map(([endpoint]) => endpoint);
    const lastFailureIndex = (endpoint: string): number =>
      this.#failedEndpoints.lastIndexOf(endpoint);
    return {
      endpoints: endpoints.toSorted((a, b) => lastFailureIndex(a) - lastFailureIndex(b)),
      failures,
    };
  }
}

/**
 * `errors` is ordered by the nodes' suitability as a source. The result takes its code from the
 * first one.
 */
function noSourceError(errors: readonly RequestError[]): RequestError {
  const [first] = errors;
  return new RequestError(first?.code ?? "unreachable", "notApplied", {
    message: `no node can send a backup: ${first?.message ?? "none belongs to this client's cluster"}`,
    attempts: errors.flatMap(({ attempts }) => attempts),
    cause: first?.cause,
  });
}

function canceledError(): RequestError {
  const message = "the backup was canceled by its abort signal";
  return new RequestError("canceled", "notApplied", { message });
}

interface BackupSources {
  /** Endpoints that belong to the client's own cluster, the most suitable first. */
  readonly endpoints: readonly string[];
  /** The errors of the endpoints that returned no status. */
  readonly failures: readonly RequestError[];
}

/**
 * Orders nodes by their suitability as the backup's source. For a linearizable backup every node
 * has the same state, so a follower is preferred, to spare the leader. For a stale one, the node
 * that has applied the most entries is preferred.
 */
function compareSources(a: NodeStatus, b: NodeStatus, isStale: boolean): number {
  // Prefer a node that reports no difference between its state and the leader's, because the
  // leader's state produced the replies that clients saw.
  const byDivergence = Number(differsFromLeader(a)) - Number(differsFromLeader(b));
  const byProgress = b.lastApplied - a.lastApplied;
  const byRole = roleRank(a) - roleRank(b);
  const criteria = isStale
    ? [byDivergence, byProgress, byRole]
    : [byDivergence, byRole, byProgress];
  return criteria.find((order) => order !== 0) ?? 0;
}

function differsFromLeader({ differsFrom }: NodeStatus): boolean {
  return (differsFrom ?? null) !== null;
}

function roleRank({ role, leaderId, storageState }: NodeStatus): number {
  if (role === "leader") return 1;
  return leaderId !== null && storageState === "ok" ? 0 : 2;
}

/** One backup, open at one node. */
class BackupTransfer {
  readonly endpoint: string;
  readonly estimatedBytes: number;
  readonly #calls: ClientCalls;
  readonly #limits: RequestLimits;
  readonly #handle: number;

  private constructor(
    calls: ClientCalls,
    limits: RequestLimits,
    endpoint: string,
    opened: OpenBackupReply,
  ) {
    this.#calls = calls;
    this.#limits = limits;
    this.endpoint = endpoint;
    this.estimatedBytes = opened.estimatedBytes;
    this.#handle = opened.handle;
    calls.context.nodes.link(endpoint).openBackups.add(this);
  }

  /** @param limits apply to each request, not to the whole transfer. */
  static async open(
    calls: ClientCalls,
    limits: RequestLimits,
    endpoint: string,
    fields: Pick<OpenBackupRequest, "isStale" | "omitsHistory">,
  ): Promise<BackupTransfer> {
    const request = callRequest("OpenBackup", {
      operationName: "backup",
      fields: () => fields,
      extractResult: (reply) => reply,
    });
    const opened = await calls.call(0, limits, { ...request, pinnedTo: endpoint });
    return new BackupTransfer(calls, limits, endpoint, opened);
  }

  /** The bytes of the backup file, not yet verified. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const pending: Promise<ReadBackupReply>[] = [];
    const readAbortController = new JoinedSignal(this.#limits.signal);
    try {
      for (;;) {
        while (pending.length < READS_IN_FLIGHT) {
          pending.push(this.#read(readAbortController.signal));
        }
        const next = pending.shift();
        if (next === undefined) return;
        const reply = await this.#withIdleTimeout(next);
        yield reply.data;
        if (reply.isLast) return;
      }
    } finally {
      readAbortController.abort();
    }
  }

  async close(isSaved: boolean): Promise<void> {
    const request = callRequest("CloseBackup", {
      operationName: "backup",
      fields: () => ({ handle: this.#handle, isSaved }),
      extractResult: (reply) => reply,
    });
    try {
      await this.#call({ timeoutMs: CLOSE_TIMEOUT_MS, signal: null }, request);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
    } finally {
      this.#calls.context.nodes.link(this.endpoint).openBackups.delete(this);
    }
  }

  /**
   * Awaits a chunk, and times out only if no data arrives for `timeoutMs`. The total time is not
   * limited, because a chunk can take very long on a slow link.
   */
  async #withIdleTimeout(reading: Promise<ReadBackupReply>): Promise<ReadBackupReply> {
    const { nodes, platform } = this.#calls.context;
    const { timeoutMs } = this.#limits;
    const idleTimeout = Promise.withResolvers<never>();
    const check = (): void => {
      const leftMs = timeoutMs - nodes.link(this.endpoint).idleMs("ReadBackup");
      const message = `${this.endpoint} has sent no part of the backup for ${Math.round(timeoutMs)} ms`;
      if (leftMs > 0) timer = atDeadline(platform.stack, Math.ceil(leftMs), check);
      else idleTimeout.reject(new RequestError("timeout", "notApplied", { message }));
    };
    let timer = atDeadline(platform.stack, timeoutMs, check);
    try {
      return await Promise.race([reading, idleTimeout.promise]);
    } finally {
      timer.cancel();
    }
  }

  #read(signal: AbortSignal): Promise<ReadBackupReply> {
    const request = callRequest("ReadBackup", {
      operationName: "backup",
      fields: () => ({ handle: this.#handle }),
      // Copy the data, because it is a view of the connection's read buffer.
      extractResult: (reply) => ({ ...reply, data: Buffer.from(reply.data) }),
    });
    const reading = this.#call({ timeoutMs: Infinity, signal }, request);
    // Avoid unhandled rejections: reads queued after a failed read or after the last chunk are
    // never awaited.
    reading.catch(() => undefined);
    return reading;
  }

  #call<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#calls.call(0, limits, { ...request, pinnedTo: this.endpoint });
  }
}
