import type { OriginId, RestorePlan, UploadReply, UploadRequest } from "@quorate/wire";
import { QuorateError } from "@quorate/wire";
import { BackupError } from "@quorate/wire/backup";
import { ApplicationError } from "../kv/application/application-error.ts";
import { forceGarbageCollection } from "../kv/memory/dropped-memory.ts";
import type { Log } from "../reports/log.ts";
import type { RestoreDependencies } from "./backup-loader.ts";
import { BackupLoader } from "./backup-loader.ts";
import type { RestoreStaging } from "../storage/directory/waiting-directory.ts";

export type ReceiveProgress = Omit<UploadReply, "type" | "requestId">;

export interface BackupReceiverOptions extends RestoreDependencies {
  /** The on-disk staging area that holds the restored state until the cluster is created. */
  readonly restoreStaging: RestoreStaging;
  readonly log: Log;
  /** Called with an unexpected error from the background write. */
  readonly onUnexpectedError: (error: unknown) => void;
}

/**
 * One attempt to receive a backup. It is kept only in memory, so the upload starts over after a
 * restart.
 */
interface Attempt {
  /** The unique id of the cluster that this restore creates. */
  readonly origin: OriginId;
  /** Null once every byte has arrived. */
  loader: BackupLoader | null;
  receivedBytes: number;
  writtenBytes: number;
  /** Why writing failed. Kept until it has been reported in a reply. */
  failure: string | null;
}

/**
 * Receives a backup on a node without data, and durably stores the restored cluster's initial
 * state.
 */
export class BackupReceiver {
  readonly #options: BackupReceiverOptions;
  #attempt: Attempt | null = null;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: BackupReceiverOptions) {
    this.#options = options;
  }

  /**
   * Accepts a chunk of the backup for the restore that this node has agreed to (`plan`). Returns
   * the progress, or why the backup cannot be restored.
   */
  acceptChunk(origin: OriginId, plan: RestorePlan, chunk: UploadRequest): ReceiveProgress | string {
    if (this.#attempt?.origin !== origin) this.#attempt = null;
    const { state } = this.#options.restoreStaging;
    if (state?.origin === origin) {
      const writtenBytes = this.#attempt?.writtenBytes ?? 0;
      return { receivedBytes: plan.sizeBytes, writtenBytes, stateHash: state.stateHash };
    }
    const attempt = (this.#attempt ??= createAttempt(origin, plan, this.#options));
    try {
      if (chunk.offset === attempt.receivedBytes) this.#appendChunk(attempt, plan, chunk.bytes);
    } catch (error) {
      attempt.failure = messageOrRethrow(error);
    }
    const { receivedBytes, writtenBytes, failure } = attempt;
    if (failure === null) return { receivedBytes, writtenBytes, stateHash: null };
    this.#attempt = null;
    this.#options.log.warn({ backup: plan.backupId }, `cannot restore the backup: ${failure}`);
    return failure;
  }

  /** Abandons an unfinished attempt. Resolves once nothing is being written. */
  stop(): Promise<void> {
    this.#attempt = null;
    return this.#writing;
  }

  #appendChunk(attempt: Attempt, plan: RestorePlan, bytes: Uint8Array): void {
    const { loader, origin } = attempt;
    if (loader === null) return;
    loader.write(bytes);
    attempt.receivedBytes += bytes.length;
    if (attempt.receivedBytes < plan.sizeBytes) return;
    attempt.loader = null;
    const { initialState, chunks } = loader.finish(origin);
    const { restoreStaging, log, onUnexpectedError } = this.#options;
    const write = async (): Promise<void> => {
      try {
        if (this.#attempt !== attempt || restoreStaging.state?.origin === origin) return;
        await restoreStaging.write(initialState, this.#withProgress(attempt, chunks), async () => {
          await loader.verifyApplicationState((applicationChunks) =>
            this.#withProgress(attempt, applicationChunks),
          );
          this.#throwIfAbandoned(attempt);
        });
        log.info(
          { backup: plan.backupId, stateHash: initialState.stateHash },
          "has verified the backup",
        );
      } catch (error) {
        if (this.#attempt === attempt) attempt.failure = messageOrRethrow(error);
      }
    };
    this.#writing = this.#writing.then(write).catch(onUnexpectedError);
  }

  *#withProgress(attempt: Attempt, chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
    for (const chunk of chunks) {
      yield chunk;
      attempt.writtenBytes += chunk.length;
      this.#throwIfAbandoned(attempt);
    }
  }

  #throwIfAbandoned(attempt: Attempt): void {
    if (this.#attempt !== attempt) throw new Error("the restore was abandoned");
  }
}

function createAttempt(
  origin: OriginId,
  plan: RestorePlan,
  dependencies: RestoreDependencies,
): Attempt {
  // Free memory before loading the backup. An unused store may still be on the heap, either from an
  // earlier attempt, or from the cluster that this node belonged to before a quorum recovery.
  forceGarbageCollection();
  const loader = new BackupLoader(plan, dependencies);
  return { origin, loader, receivedBytes: 0, writtenBytes: 0, failure: null };
}

/** Returns the message of an expected error, and rethrows any other. */
function messageOrRethrow(error: unknown): string {
  const isExpected =
    error instanceof QuorateError ||
    error instanceof BackupError ||
    error instanceof ApplicationError;
  if (isExpected) return error.message;
  throw error;
}
