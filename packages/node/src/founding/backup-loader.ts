import type { OriginId, RestorePlan } from "@quorate/wire";
import { QuorateError } from "@quorate/wire";
import { BackupDecoder } from "@quorate/wire/backup";
import { refuseForMemory } from "@quorate/wire/founding";
import type { AnyApplication } from "../ports/application.ts";
import { preservingApplicationState } from "../kv/application/application-copy.ts";
import { HostedApplication, loadsChunks } from "../kv/application/hosted-application.ts";
import { ApplicationReader } from "../kv/snapshot/application-records.ts";
import { queueOf } from "../kv/snapshot/saved-chunks.ts";
import type { Clock } from "../ports/clock.ts";
import type { KvState } from "../kv/state/kv-state.ts";
import { reportUnreferenced } from "../kv/memory/dropped-memory.ts";
import { finishBackupContent } from "../kv/snapshot/backup-content.ts";
import { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import { KvSnapshot } from "../kv/snapshot/kv-snapshot.ts";
import { resetForRestoredCluster } from "../kv/snapshot/restored-state.ts";
import { assert } from "../raft/index.ts";
import type { InitialState } from "../storage/directory/waiting-directory.ts";

const CHUNK_BYTES = 1024 * 1024;

/** The node's resources that restoring a backup may require. */
export interface RestoreDependencies {
  readonly application?: AnyApplication | undefined;
  readonly clock: Clock;
  readonly hasCertificate: boolean;
  /** The node's memory limit. Default: no limit. */
  readonly memoryLimitBytes?: number | undefined;
}

/** The backup is intact, but this node cannot start from it. */
class UnfitBackupError extends QuorateError {
  override readonly name = "UnfitBackupError";
  override readonly code = "unfitBackup";
}

/** Loads a backup as it arrives, and derives the restored cluster's initial state from it. */
export class BackupLoader {
  readonly #plan: RestorePlan;
  readonly #dependencies: RestoreDependencies;
  readonly #applicationReader = new ApplicationReader();
  readonly #restorer = new KvRestorer((state) => (this.#loadedState = state), {
    reader: this.#applicationReader,
  });
  readonly #decoder = new BackupDecoder((content) => this.#restorer.write(content));
  #loadedState: KvState | null = null;
  #receivedBytes = 0;

  constructor(plan: RestorePlan, dependencies: RestoreDependencies) {
    this.#plan = plan;
    this.#dependencies = dependencies;
  }

  /** @throws BackupError, or a QuorateError if the backup would not fit in memory. */
  write(chunk: Uint8Array): void {
    this.#decoder.write(chunk);
    this.#receivedBytes += chunk.length;
    const { sizeBytes } = this.#plan;
    // The application (the user's own state machine) normally needs extra memory to load its part
    // of the backup. An application that loads in chunks frees each chunk once loaded, and may keep
    // its state on disk. So the memory estimate below counts no extra memory for such an
    // application.
    const isStreamed = loadsChunks(this.#dependencies.application ?? {});
    // The header does not give the size of the application's state. That state comes last in the
    // file, so once it has begun, all remaining bytes belong to it.
    const applicationBytesSoFar = isStreamed ? 0 : this.#applicationReader.sizeBytes;
    const applicationBytes =
      applicationBytesSoFar === 0 ? 0 : applicationBytesSoFar + sizeBytes - this.#receivedBytes;
    // Check that the backup fits in memory. Two earlier checks are not enough: the CLI checks
    // before uploading, but older CLI versions do not. And this node checked when it agreed to the
    // restore, but did not yet know the number of keys.
    const size = { sizeBytes, applicationBytes, keys: this.#decoder.header?.keys ?? 0 };
    const refusal = refuseForMemory(size, this.#dependencies.memoryLimitBytes);
    if (refusal !== null) throw new UnfitBackupError(`the node ${refusal}`);
  }

  /**
   * Checks that the backup is intact and that this node can start from it. The node must check now,
   * because it cannot reject the backup once it is a member of the restored cluster. Returns that
   * cluster's initial state, and the chunks of its first snapshot. `origin` is the id that tells
   * the restored cluster apart from the one that was backed up.
   * @throws BackupError, or a QuorateError whose message says what is wrong.
   */
  finish(origin: OriginId): { initialState: InitialState; chunks: Iterable<Uint8Array> } {
    const dependencies = this.#dependencies;
    const { id, header } = this.#decoder.finish();
    const { backupId, revision } = this.#plan;
    if (id !== backupId) throw new UnfitBackupError("it is not the backup that was announced");
    finishBackupContent(this.#restorer, header);
    assert(this.#loadedState !== null, "the restorer finished without a state");
    const state = this.#loadedState;
    const applicationChunks = this.#restorer.hasApplication
      ? [...this.#applicationReader.chunks]
      : null;
    if (revision <= state.revision) {
      throw new UnfitBackupError(`its revision ${state.revision} is not below ${revision}`);
    }
    if (state.access.isTlsRequired && !dependencies.hasCertificate) {
      throw new UnfitBackupError(
        "it is from a cluster that requires TLS: start the nodes with a cluster key (quorate up --secure)",
      );
    }
    if (applicationChunks !== null && dependencies.application === undefined) {
      throw new UnfitBackupError(
        "it holds the state of an application: restore it on nodes that embed that application",
      );
    }
    // Use at least 1, because index 0 would mean that there is no snapshot.
    const [index, term] = [Math.max(1, header.index), Math.max(1, header.term)];
    resetForRestoredCluster(state, revision, index);
    const { unrecordedSinceMs: fromMs } = this.#plan;
    if (fromMs !== undefined) {
      // The backup has no record of user certificates that were issued after it was taken. Keep
      // accepting certificates issued between `fromMs` and the time of the restore. A restore sets
      // the cluster's first revision to the current time in microseconds, so `revision / 1000` is
      // the time of the restore in ms.
      state.access = state.access.restored({ fromMs, untilMs: Math.floor(revision / 1000) });
    }
    const initialState = { origin, index, term, stateHash: state.digest() };
    return { initialState, chunks: snapshotChunks(state, applicationChunks) };
  }

  /**
   * Verifies that the application can load its state from the backup. Afterwards the application is
   * reset to its previous state, because this restore may still be abandoned.
   * Call this only after reading all the snapshot chunks that {@link finish} returned. They are
   * built from the same application data, which this method frees as it goes.
   */
  async verifyApplicationState(
    withProgress: (chunks: Iterable<Uint8Array>) => Iterable<Uint8Array>,
  ): Promise<void> {
    const { application, clock } = this.#dependencies;
    if (application === undefined || !this.#restorer.hasApplication) return;
    const chunks = withProgress(consumeChunks(this.#applicationReader.chunks));
    await preservingApplicationState(application, clock, () =>
      new HostedApplication(application).load(chunks, clock),
    );
  }
}

function* consumeChunks(chunks: Uint8Array[]): Iterable<Uint8Array> {
  const queue = queueOf(chunks);
  for (let chunk; (chunk = queue.take()) !== null;) {
    reportUnreferenced(chunk.length);
    yield chunk;
  }
}

function* snapshotChunks(
  state: KvState,
  applicationChunks: Uint8Array[] | null,
): Iterable<Uint8Array> {
  const snapshot = new KvSnapshot(
    state,
    applicationChunks === null ? null : queueOf(applicationChunks),
    () => undefined,
  );
  try {
    for (let chunk; (chunk = snapshot.read(CHUNK_BYTES)) !== null;) yield chunk;
  } finally {
    // Report this state's memory as unused, to prompt a garbage collection. The node is about to
    // start as a member, and will then load a second copy from the snapshot.
    reportUnreferenced(state.versions.reservedBytes);
  }
}
