import type { LogEntry } from "@quorate/wire";
import type {
  ArchiveGoal,
  ArchivePart,
  ArchivePosition,
  ArchiveProblem,
  BackupHeader,
} from "@quorate/wire/backup";
import { ApplicationError } from "../../kv/application-error.ts";
import { decodeCommand } from "../../kv/commands/command-codec.ts";
import { wallClockOf } from "../../kv/commands/time-codec.ts";
import { hasFeature } from "../../kv/features.ts";
import { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { KvRestorer } from "../../kv/snapshot/kv-restorer.ts";
import { BackupStream } from "../../service/backup/backup-stream.ts";
import type { ArchiveSource, History } from "./archive-catalog.ts";
import { damaged, problemOf } from "./archive-catalog.ts";
import { readFull, readLog } from "./archive-parts.ts";

/**
 * A store that was loaded from a full backup, and applies the archived log as the members did. It
 * reads no clock, so the same parts and goal always give the same bytes.
 */
export class ArchiveReplay {
  /** Whether it stopped at a time that it knew only from a segment. */
  isApproximate = false;
  /** False once an entry has failed, so that the store is not in the state that it has `reached`. */
  isSound = true;
  readonly #source: ArchiveSource;
  readonly #history: History;
  readonly #store: KvStateMachine;
  readonly #base: BackupHeader;
  #last: Pick<BackupHeader, "index" | "term" | "timeMs">;
  /** The highest time so far, because clocks may go back. */
  #latestMs: number;
  #accessKnownUntilMs: number;
  /** Where the store last computed a hash, and the last such point that a leader has confirmed. */
  #hashed: ArchivePosition;
  #confirmed: ArchivePosition;
  #hasDiverged = false;

  static async load(
    source: ArchiveSource,
    history: History,
    full: ArchivePart,
  ): Promise<ArchiveReplay | ArchiveProblem> {
    const store = new KvStateMachine();
    const base = await readFull(source, history, full, store.restore() as KvRestorer);
    return "what" in base ? base : new ArchiveReplay(source, history, store, base);
  }

  private constructor(
    source: ArchiveSource,
    history: History,
    store: KvStateMachine,
    base: BackupHeader,
  ) {
    this.#source = source;
    this.#history = history;
    this.#store = store;
    this.#base = base;
    this.#last = base;
    this.#latestMs = base.timeMs;
    this.#accessKnownUntilMs = base.timeMs;
    this.#hashed = this.reached;
    this.#confirmed = this.reached;
  }

  /** The newest point that it can vouch for. */
  get reached(): ArchivePosition {
    if (this.#hasDiverged) return this.#confirmed;
    return { index: this.#last.index, revision: this.#store.revision, timeMs: this.#latestMs };
  }

  /**
   * Applies entries until the store has the goal's revision, or the next entry is after its time.
   * Returns `end` if the log ends intact before that. Call it once.
   */
  async run(goal: ArchiveGoal): Promise<"goal" | "end" | ArchiveProblem> {
    const { revision = Infinity, timeMs = Infinity } = goal;
    const store = this.#store;
    if (store.revision >= revision) return "goal";
    store.stopAt(revision);
    for await (const segment of readLog(this.#source, this.#history, this.#last.index)) {
      if ("what" in segment) return segment;
      for (const entry of segment.entries) {
        if (entry.index <= this.#last.index) continue;
        const ownMs = timeOf(entry);
        const atMs =
          ownMs ?? (hasFeature(store, "stamps") ? this.#last.timeMs : segment.header.timeMs);
        if (atMs > timeMs) {
          this.isApproximate = ownMs === null;
          return "goal";
        }
        try {
          this.#apply(entry, atMs);
        } catch (error) {
          this.isSound = false;
          return problemOf(segment.name, this.reached.index, error);
        }
        if (store.revision >= revision) return "goal";
      }
    }
    return "end";
  }

  /** The state as a backup file. */
  *backup(): Generator<Uint8Array> {
    const { clusterId, origin, replaces, node } = this.#base;
    const { index, term, timeMs } = this.#last;
    const point = { clusterId, origin, replaces, node, index, term, timeMs, isStale: false };
    const known = { ...point, accessKnownUntilMs: this.#accessKnownUntilMs };
    const stream = new BackupStream(this.#store, known);
    while (!stream.isEnded) yield stream.read();
    stream.release();
  }

  #apply(entry: LogEntry, timeMs: number): void {
    const store = this.#store;
    const { access } = store;
    const result = entry.kind === "command" ? applyTo(store, entry) : null;
    // A node frees compacted history when it is idle, which a replay never is.
    while (store.isSweepBehind && store.sweep());
    this.#last = { index: entry.index, term: entry.term, timeMs };
    this.#latestMs = Math.max(this.#latestMs, timeMs);
    // A restore accepts unrecorded certificates from after this time, so it must follow revocations.
    if (store.access !== access) {
      this.#accessKnownUntilMs = Math.max(this.#accessKnownUntilMs, timeMs);
    }
    if (result?.kind !== "maintained") return;
    if (result.difference !== null) {
      this.#hasDiverged = true;
      const { index } = result.difference;
      throw damaged(`the replayed state at index ${index} is not the one that its leader recorded`);
    }
    if (result.isConfirmed === true) this.#confirmed = this.#hashed;
    this.#hashed = this.reached;
  }
}

function applyTo(store: KvStateMachine, entry: LogEntry): ReturnType<KvStateMachine["apply"]> {
  try {
    return store.apply(entry);
  } catch (error) {
    if (!(error instanceof ApplicationError)) throw error;
    throw damaged("it has commands of an embedded application, which cannot be replayed");
  }
}

/** Changes of users have always had a time. From the level of stamps on, so has every change of keys. */
function timeOf({ kind, data }: LogEntry): number | null {
  if (kind !== "command") return null;
  const stampedMs = wallClockOf(data);
  if (stampedMs !== null) return stampedMs;
  const command = decodeCommand(data);
  return command.kind === "changeAccess" ? (command.wallClockMs ?? null) : null;
}
