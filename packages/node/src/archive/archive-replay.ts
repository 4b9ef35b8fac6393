import type { LogEntry, LogIndex } from "@quorate/wire";
import type {
  ArchiveGoal,
  ArchivePart,
  ArchivePosition,
  ArchiveProblem,
  BackupHeader,
} from "@quorate/wire/backup";
import { BackupError } from "@quorate/wire/backup";
import { mergeState } from "../handlers/object-state/effects.ts";
import { ApplicationError } from "../kv/application/application-error.ts";
import { upgradeLevelOf } from "../kv/commands/command-codec.ts";
import { hasApplicationAnswer, type KvResult } from "../kv/commands/kv-result.ts";
import { formatNumberOfLevel, hasFeature, NEWEST_LEVEL } from "../kv/primitives/features.ts";
import { KvStateMachine } from "../kv/kv-state-machine.ts";
import { LoggedMachine } from "../kv/machine/logged-machine.ts";
import { LoggedStateReader } from "../kv/machine/logged-state-reader.ts";
import type { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import type { Clock } from "../ports/clock.ts";
import { BackupStream } from "../service/backup/backup-stream.ts";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { damagedError, toProblem } from "./archive-catalog.ts";
import { readFullBackup, readLog } from "./archive-parts.ts";
import { revisionTimeMs, timedEntries, type TimedEntry } from "./archive-times.ts";

/** Fewer effects are not worth decoding a state machine's state. */
const EFFECTS_MIN_BYTES = 4 * 1024 * 1024;
/** With a clock that runs, the blocks of a backup would depend on the machine's speed. */
const STOPPED_CLOCK: Clock = {
  nowMs: () => 0,
  after: () => ({ cancel: () => undefined }),
  soon: queueMicrotask,
};

/**
 * Rebuilds an earlier state of the store by loading a full backup and applying the archived log
 * entries that follow it. Each restore or recovery starts a new history of the cluster, called a
 * lineage. The backup and the log must belong to the same lineage.
 *
 * The replay reads no clock, so replaying the same archive to the same revision or time always
 * gives the same bytes. A missing or damaged archive file is reported as an `ArchiveProblem`, which
 * the code recognizes by its `what` field.
 */
export class ArchiveReplay {
  /**
   * Whether the time at which the replay stopped is only an estimate, because the entry just before
   * or after that point has no timestamp of its own.
   */
  isStopTimeApproximate: boolean;
  /**
   * False once an entry has failed to apply. The store's state then no longer matches
   * {@link lastGoodPosition}.
   */
  isStateValid = true;
  readonly store: KvStateMachine;
  /**
   * When the keys in the full backup last changed. This replay cannot restore an earlier time. A state
   * machine does not record when it changed, so it may have done so until the backup was taken.
   */
  readonly earliestRestorableMs: number;
  /**
   * An estimate of when the full backup was taken. It is adjusted to lie between the last change in
   * the backup and the first command after it.
   */
  backupTimeMs: number;
  /** The timestamp of the last applied command, or `earliestRestorableMs` before the first. */
  lastCommandTimeMs: number;
  readonly #source: ArchiveSource;
  readonly #lineage: Lineage;
  readonly #backupHeader: BackupHeader;
  #lastApplied: Pick<BackupHeader, "index" | "term" | "timeMs">;
  /**
   * The highest timestamp among the applied changes to keys, users or a state machine. It need not
   * belong to the last change, because clocks may go back.
   */
  #maxChangeTimeMs = 0;
  /** The replayed users and permissions (`store.access`) include every change made up to this time. */
  #accessKnownUntilMs: number;
  /**
   * The position at which the store last hashed its state. The leader regularly appends a
   * `maintain` command, which makes the store compute that hash. A later `maintain` command carries
   * the leader's hash for the same position, and only then can the two hashes be compared.
   */
  #lastHashedPosition: ArchivePosition;
  /** The latest position at which the replayed state's hash matched the leader's. */
  #lastHashMatchPosition: ArchivePosition;
  #hasDiverged = false;

  static async load(
    source: ArchiveSource,
    lineage: Lineage,
    fullBackup: ArchivePart,
  ): Promise<ArchiveReplay | ArchiveProblem> {
    let store = new KvStateMachine();
    const reader = new LoggedStateReader();
    const backupHeader = await readFullBackup(source, lineage, fullBackup, ({ hasApplication }) => {
      if (!hasApplication) return store.restore() as KvRestorer;
      store = new KvStateMachine(new LoggedMachine());
      return store.restore("storeOnly", reader) as KvRestorer;
    });
    if ("what" in backupHeader) return backupHeader;
    if (store.machine !== null) await reader.loadInto(store.machine);
    if (store.machine?.version === 0) {
      const what = "it has the state of an application whose commands cannot be replayed";
      return { name: fullBackup.name, index: fullBackup.index, what };
    }
    return new ArchiveReplay(source, lineage, store, backupHeader);
  }

  private constructor(
    source: ArchiveSource,
    lineage: Lineage,
    store: KvStateMachine,
    backupHeader: BackupHeader,
  ) {
    this.#source = source;
    this.#lineage = lineage;
    this.store = store;
    this.#backupHeader = backupHeader;
    const changedMs = revisionTimeMs(store);
    const { head } = lineage;
    this.isStopTimeApproximate = changedMs === null;
    this.earliestRestorableMs = Math.max(
      changedMs ?? backupHeader.timeMs,
      store.machine === null ? 0 : backupHeader.timeMs,
    );
    this.lastCommandTimeMs = this.earliestRestorableMs;
    this.backupTimeMs = backupHeader.timeMs;
    this.#capBackupTime("what" in head ? Infinity : head.timeMs);
    this.#lastApplied = {
      ...backupHeader,
      timeMs: Math.max(backupHeader.timeMs, this.earliestRestorableMs),
    };
    this.#accessKnownUntilMs = backupHeader.timeMs;
    this.#lastHashedPosition = this.lastGoodPosition;
    this.#lastHashMatchPosition = this.lastGoodPosition;
  }

  /** The newest position at which the replayed state is known to be correct. */
  get lastGoodPosition(): ArchivePosition {
    if (this.#hasDiverged) return this.#lastHashMatchPosition;
    const timeMs = Math.max(this.backupTimeMs, this.#maxChangeTimeMs, this.lastCommandTimeMs);
    return { index: this.#lastApplied.index, revision: this.store.revision, timeMs };
  }

  /**
   * Applies entries until the store reaches `goal.revision`, or the next entry is later than
   * `goal.timeMs`. Returns `end` if the log is undamaged but ends before the goal. Call this method
   * only once.
   * `goal.earlierIndex`, if known, is the index of the last entry at or before the goal's time.
   * Entries up to that index are applied whatever their timestamps.
   */
  async run(
    goal: ArchiveGoal & { readonly earlierIndex?: LogIndex },
  ): Promise<"goal" | "end" | ArchiveProblem> {
    const { revision = Infinity, timeMs = Infinity, earlierIndex = 0 } = goal;
    this.#lastApplied = {
      ...this.#lastApplied,
      timeMs: Math.min(this.#lastApplied.timeMs, timeMs),
    };
    const { store } = this;
    if (store.revision >= revision) return "goal";
    store.stopAt(revision);
    for await (const segment of readLog(this.#source, this.#lineage, this.#lastApplied.index)) {
      if ("what" in segment) return segment;
      for (const { entry, timeMs: atMs, isApproximate } of timedEntries(segment)) {
        if (entry.index <= this.#lastApplied.index) continue;
        if (atMs !== null) {
          this.#capBackupTime(atMs - 1);
          if (atMs > timeMs && entry.index > earlierIndex) {
            this.isStopTimeApproximate ||= isApproximate;
            return "goal";
          }
          this.isStopTimeApproximate = isApproximate;
        }
        try {
          this.#apply({ entry, timeMs: atMs, isApproximate });
        } catch (error) {
          this.isStateValid = false;
          return toProblem(segment.name, this.lastGoodPosition.index, error);
        }
        if (store.revision >= revision) return "goal";
      }
    }
    return "end";
  }

  /** The state as a backup file. */
  async *backup(): AsyncGenerator<Uint8Array> {
    // Only the image counts against the restored cluster's quota, and it loads faster.
    this.#compactEffectsAbove(0);
    const { clusterId, origin, replaces, node } = this.#backupHeader;
    const { index, term, timeMs } = this.#lastApplied;
    const point = { clusterId, origin, replaces, node, index, term, timeMs, isStale: false };
    const header = { ...point, accessKnownUntilMs: this.#accessKnownUntilMs };
    const stream = new BackupStream(this.store, header);
    while (!stream.isEnded) {
      await stream.fill(STOPPED_CLOCK);
      yield stream.read();
    }
    stream.release();
  }

  #compactEffectsAbove(sizeBytes: number): void {
    const journal = this.store.machine?.journal ?? null;
    if (journal === null || journal.effectsBytes <= sizeBytes) return;
    journal.replaceImage(mergeState(journal.state), journal.end);
  }

  /**
   * Lowers `backupTimeMs` to at most `timeMs`. `backupTimeMs` comes from the clock of the node that
   * wrote the backup, which may be ahead of the leader's clock that timestamped the log.
   */
  #capBackupTime(timeMs: number): void {
    this.backupTimeMs = Math.max(this.earliestRestorableMs, Math.min(this.backupTimeMs, timeMs));
  }

  #apply({ entry, timeMs: atMs, isApproximate }: TimedEntry): void {
    const { store } = this;
    // If a command has no timestamp, `atMs` is an estimate: the next timestamp in its archive
    // segment, or the time in the segment header. That estimate would make the resulting backup
    // depend on where the log was cut into segments, so keep the time of the previous entry
    // instead. The exception is an old data format that has no timestamps at all (it lacks the
    // `stamps` feature). There, the estimate is used.
    const keepsPreviousTime = atMs === null || (isApproximate && hasFeature(store, "stamps"));
    const timeMs = keepsPreviousTime ? this.#lastApplied.timeMs : atMs;
    const { access, revision } = store;
    const result = entry.kind === "command" ? applyTo(store, entry) : null;
    // Free compacted history here. A node does that when it is idle, but a replay is never idle.
    while (store.isSweepBehind && store.sweep());
    this.#compactEffectsAbove(Math.max(EFFECTS_MIN_BYTES, store.machineBytes));
    this.#lastApplied = { index: entry.index, term: entry.term, timeMs };
    this.lastCommandTimeMs = atMs ?? this.lastCommandTimeMs;
    if (store.revision !== revision || store.access !== access || hasApplicationAnswer(result)) {
      this.#maxChangeTimeMs = Math.max(this.#maxChangeTimeMs, this.lastCommandTimeMs);
    }
    // A cluster restored from this state has no record of certificates issued after
    // `#accessKnownUntilMs`, so it accepts such certificates. Advance that time at every change to
    // users or permissions. Otherwise, if the replayed entries issue a certificate and then revoke
    // it, the restored cluster could accept that certificate again.
    if (store.access !== access) {
      this.#accessKnownUntilMs = Math.max(this.#accessKnownUntilMs, timeMs);
    }
    if (result?.kind === "maintained") this.#checkHash(result);
  }

  #checkHash(result: Extract<KvResult, { kind: "maintained" }>): void {
    if (result.difference !== null) {
      this.#hasDiverged = true;
      const { index } = result.difference;
      throw damagedError(
        `the replayed state at index ${index} is not the one that its leader recorded`,
      );
    }
    if (result.isConfirmed === true) this.#lastHashMatchPosition = this.#lastHashedPosition;
    this.#lastHashedPosition = this.lastGoodPosition;
  }
}

function applyTo(store: KvStateMachine, entry: LogEntry): ReturnType<KvStateMachine["apply"]> {
  const level = upgradeLevelOf(entry.data);
  // An upgrade command moves the store to a newer `level`. Refuse a level that this release does
  // not support, because the store would silently skip the commands that it does not know.
  if (level > NEWEST_LEVEL) {
    throw new BackupError(
      "unsupportedVersion",
      `it enables data format ${formatNumberOfLevel(level)}, which needs a newer version of Quorate`,
    );
  }
  try {
    return store.apply(entry);
  } catch (error) {
    if (!(error instanceof ApplicationError)) throw error;
    throw damagedError("it has commands of an embedded application, which cannot be replayed");
  }
}
