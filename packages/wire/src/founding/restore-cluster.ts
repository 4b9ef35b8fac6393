import type { Reservation } from "../protocol/founding.ts";
import type { NodeId, OriginId } from "../protocol/ids.ts";
import type { NodeCaller, SurveyedNode } from "./ask-node.ts";
import type { UploadProgress, UploadSource } from "./backup-upload.ts";
import { uploadToAll } from "./backup-upload.ts";
import type { InitOptions, InitResult } from "./init-cluster.ts";
import { InitError } from "./init-error.ts";
import type { InitFailure, Survey } from "./init-plan.ts";
import { waitingStatus } from "./init-plan.ts";
import {
  withRequestTimeout,
  checkAuthCommitted,
  timeoutFailure,
  pauseBeforeRetry,
  sendInitStep,
  queryAllStatuses,
} from "./init-steps.ts";
import { originOf } from "./planned-origin.ts";
import { firstRevision, nextRestoreStep } from "./restore-plan.ts";

export interface RestoreOptions extends InitOptions {
  /** The backup to restore, as returned by `openBackup`. */
  readonly backup: UploadSource;
  /** The current time in ms since 1970. The restored cluster's first revision is derived from it. */
  readonly wallMs: number;
  /**
   * If true, the nodes at the addresses in `members` become the initial members, regardless of
   * their `initial-cluster` settings. The ids in `members` are ignored: each node keeps its
   * configured name. Default: false.
   */
  readonly ignoresInitialCluster?: boolean;
  /** The call fails after this long without progress. */
  readonly timeoutMs: number;
  readonly onProgress?: ((progress: UploadProgress) => void) | undefined;
  /** Ends the call with the signal's reason, once the requests in flight have ended. */
  readonly signal?: AbortSignal | undefined;
}

export interface RestoreResult extends InitResult {
  /** The unique id of the restored cluster. It differs from that of the cluster that was backed up. */
  readonly origin: OriginId;
  /**
   * The restored cluster's initial state. Null if an earlier or concurrent call created the
   * cluster.
   */
  readonly first: { readonly revision: number; readonly stateHash: string } | null;
}

/**
 * Creates a cluster from a backup on blank nodes (nodes without data), and waits until the cluster
 * can serve (docs/internals/decisions/0031-a-restore-founds-a-new-lineage.md). Like `initCluster`,
 * this function keeps no state, so it may be interrupted and repeated. If this backup has already
 * been restored, it changes nothing.
 *
 * @throws InitError, or the error of `backup.read`.
 */
export function restoreCluster(options: RestoreOptions): Promise<RestoreResult> {
  return new Restore(options).run();
}

class Restore {
  readonly #options: RestoreOptions;
  readonly #nodeCaller: NodeCaller;
  /**
   * Each node's high-water mark of bytes received and written, so that a restarted upload does not
   * count as progress.
   */
  readonly #maxProgressBytes = new Map<NodeId, number>();
  #deadlineMs = 0;
  /**
   * Whether this call has reserved the blank nodes for the new cluster, which is the step before
   * the upload.
   */
  #hasReservedNodes = false;
  #createdCluster: (NonNullable<RestoreResult["first"]> & { readonly origin: OriginId }) | null =
    null;

  constructor(options: RestoreOptions) {
    this.#options = options;
    this.#nodeCaller = withRequestTimeout(options);
  }

  async run(): Promise<RestoreResult> {
    const { backup, wallMs, stack, signal, ignoresInitialCluster = false } = this.#options;
    /**
     * If the backup was built from an archive, `backup.later` gives the archive's last revision.
     * The new cluster must start above that revision too.
     */
    const revision = Math.max(
      firstRevision(backup.header, wallMs),
      firstRevision(backup.later ?? backup.header, wallMs),
    );
    const goal = { backup, revision, mustMatchConfig: !ignoresInitialCluster };
    let { members } = this.#options;
    this.#extendDeadline();
    for (;;) {
      signal?.throwIfAborted();
      const survey = await queryAllStatuses(this.#nodeCaller, { ...this.#options, members });
      const step = nextRestoreStep(survey, { ...goal, hasReservedNodes: this.#hasReservedNodes });
      if (step.kind === "fail") throw new InitError(step);
      // A step of kind `found` means "bootstrap the cluster". Remember the initial members, because
      // the endpoint that reported them may go down before the cluster is ready.
      if (step.kind === "found") members ??= survey.members ?? undefined;
      let failure: InitFailure | null;
      if (step.kind === "done") {
        failure = await this.#checkServing(step.leader);
        if (failure === null) return this.#buildResult(step.leader, survey);
      } else {
        failure =
          step.kind === "found" ? await this.#createCluster(survey, step.reservation) : step;
      }
      if (stack.nowMs() >= this.#deadlineMs) {
        throw new InitError(timeoutFailure(failure, this.#createdCluster !== null));
      }
      await pauseBeforeRetry(this.#nodeCaller);
    }
  }

  /**
   * Creates the cluster in three steps: reserves the blank nodes, uploads the backup to each, and
   * tells them to create their data directories. The reservation's `ballot` identifies this
   * attempt.
   */
  async #createCluster(survey: Survey, reservation: Reservation): Promise<InitFailure | null> {
    const { backup, stack, signal } = this.#options;
    const { ballot, restore } = reservation;
    const caller = this.#nodeCaller;
    const beganMs = stack.nowMs();
    const refusal = await sendInitStep(caller, survey, "reserve", reservation);
    if (refusal !== null || restore === undefined) return refusal;
    this.#hasReservedNodes = true;
    const onReply = (progress: UploadProgress): boolean => this.#noteProgress(progress);
    const stateHash = await uploadToAll(restore.addresses, { caller, backup, ballot, onReply });
    signal?.throwIfAborted();
    if (typeof stateHash !== "string") return stateHash;
    // Failures are ignored, because it is enough that one node creates its data directory. That
    // node then reports the new cluster's unique id, its `origin`. The other nodes see the id, and
    // create their directories too.
    await sendInitStep(caller, survey, "create", reservation);
    // Nodes report no progress while they load the restored state. Extend the deadline by the time
    // that the steps above took, which is longer than loading takes.
    if (this.#createdCluster === null) this.#extendDeadline(stack.nowMs() - beganMs);
    this.#createdCluster = { origin: originOf(reservation), revision: restore.revision, stateHash };
    return null;
  }

  /** Returns whether the upload may go on. */
  #noteProgress(progress: UploadProgress): boolean {
    const { onProgress, signal, stack } = this.#options;
    const bytes = progress.receivedBytes + progress.writtenBytes;
    if (bytes > (this.#maxProgressBytes.get(progress.node) ?? 0)) {
      this.#maxProgressBytes.set(progress.node, bytes);
      this.#extendDeadline();
    }
    onProgress?.(progress);
    return signal?.aborted !== true && stack.nowMs() < this.#deadlineMs;
  }

  #extendDeadline(loadingAllowanceMs = 0): void {
    const { stack, timeoutMs, extraMs } = this.#options;
    this.#deadlineMs = stack.nowMs() + timeoutMs + loadingAllowanceMs + (extraMs?.() ?? 0);
  }

  async #checkServing(leader: SurveyedNode): Promise<InitFailure | null> {
    // The restored state counts as committed from the start, so only a later commit shows that
    // there is a quorum.
    const restoredIndex = Math.max(1, this.#options.backup.header.index);
    if (leader.status.commitIndex > restoredIndex) {
      return await checkAuthCommitted(this.#nodeCaller, leader);
    }
    return { code: "noLeader", what: "the cluster exists, but is not ready yet", why: [] };
  }

  #buildResult({ hello, status }: SurveyedNode, { nodes }: Survey): RestoreResult {
    const { origin = "" } = hello;
    const created = this.#createdCluster?.origin === origin ? this.#createdCluster : null;
    return {
      isNew: this.#hasReservedNodes,
      leader: status,
      waiting: nodes.flatMap((node) => waitingStatus(node)?.name ?? []),
      origin,
      first: created === null ? null : { revision: created.revision, stateHash: created.stateHash },
    };
  }
}
