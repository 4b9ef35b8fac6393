/*
 * The messages between the `quorate` command and the helper process that restores or verifies a
 * backup archive. An archive consists of objects (files): full backups and log segments. The
 * command reads these objects from the archive's storage location. The helper has the state
 * machine's code, and replays the archived log.
 *
 * Each init, restore or recovery starts a new history of the cluster, called a lineage. An archive
 * has one folder per lineage.
 */
import type { LogIndex, OriginId } from "../protocol/ids.ts";

/** The point to restore. At most one field is set. With neither, the newest state is restored. */
export interface ArchiveGoal {
  readonly revision?: number | undefined;
  readonly timeMs?: number | undefined;
}

export interface ArchiveJob {
  /** The last component of the archive's path. */
  readonly rootName: string;
  /** If null, the archive is only verified. Otherwise the state is written to `path` as a backup. */
  readonly restore: { readonly goal: ArchiveGoal; readonly path: string } | null;
}

/**
 * The helper's request to read from the archive. The method `stream` starts reading an object in
 * chunks, and the method `next` continues the latest such stream.
 */
export interface ArchiveCall {
  readonly id: number;
  readonly method: "list" | "get" | "stream" | "next";
  readonly name: string;
}

export interface ArchiveReply {
  readonly id: number;
  /** Null if the object is missing, or the stream has ended. */
  readonly value: unknown;
  readonly hasFailed: boolean;
  /** Why this object cannot be read. The rest of the archive may still be readable. */
  readonly damage?: string;
}

export interface ArchivePoint {
  readonly revision: number;
  readonly timeMs: number;
  /** Its commands need not raise the revision, so only the time names the point. */
  readonly hasStateMachine?: boolean;
}

export interface ArchiveSpan {
  readonly from: ArchivePoint;
  readonly to: ArchivePoint;
}

/** A full backup or log segment that is missing or damaged. */
export interface ArchiveProblem {
  /** The object's path, relative to the archive's root. */
  readonly name: string;
  /** Describes the problem, as a clause that does not repeat `name`. */
  readonly what: string;
  /**
   * For a full backup, its log index. For a segment, the index of the last entry replayed before
   * that segment.
   */
  readonly index: LogIndex;
  /** True if these entries were never archived, as opposed to lost or damaged afterwards. */
  readonly isGap?: boolean;
  /** True if a later version of Quorate may be able to read the object. */
  readonly isNewerFormat?: boolean;
}

/**
 * The latest point that the archived cluster reached, which may be later than the state being
 * restored. The restored cluster must start at a revision above `revision`, and supersede the
 * lineages listed in `origins`.
 */
export interface LaterLineage extends ArchivePoint {
  /** The ids of the lineages that came after the backup's own, newest first. */
  readonly origins: readonly OriginId[];
}

export interface RestoredArchive {
  readonly kind: "restored";
  readonly folder: string;
  /** If the newest state was restored: the time up to which the archive has every write. */
  readonly untilMs: number | null;
  /**
   * Whether the restored point may not match the requested time exactly. This happens if the nearby
   * entries have no leader timestamps, so that the clock of the node that archived them was used
   * instead.
   */
  readonly isApproximate: boolean;
  /**
   * The missing or damaged objects that the restore skipped, each with its effect on the restored
   * state.
   */
  readonly bypassed: readonly ArchiveProblem[];
  /** How far the archived cluster got after the restored point. */
  readonly later: LaterLineage;
}

export type ArchiveRefusal =
  | {
      /** `ambiguous`: several lineages contain the requested point. `outside`: none does. */
      readonly kind: "ambiguous" | "outside";
      /**
       * For each lineage, its first and last point, judging by the list of its objects. `span` is
       * null if the lineage has no full backup.
       */
      readonly histories: readonly { readonly folder: string; readonly span: ArchiveSpan | null }[];
    }
  | {
      /**
       * The clock went backwards across the requested time, so that time matches several points in
       * the log.
       */
      readonly kind: "clockWentBack";
      readonly folder: string;
      /**
       * The store's revision at each point where the timestamps crossed the requested time, oldest
       * first.
       */
      readonly revisions: readonly number[];
    }
  | {
      readonly kind: "broken";
      readonly problems: readonly ArchiveProblem[];
      /**
       * The newest point that replaying the log reached before it had to stop short of the
       * requested point.
       */
      readonly newest: (ArchivePoint & { readonly folder: string }) | null;
      /**
       * The first restorable point after the requested point. Set only if the requested point lies
       * among entries that were never archived, and nothing is damaged.
       */
      readonly afterGap?: ArchivePoint;
    };

export interface CheckedLineage {
  readonly folder: string;
  /** Whether a later lineage has superseded this one. */
  readonly isReplaced: boolean;
  /** The restorable ranges, oldest first. Replay has verified every revision in them. */
  readonly spans: readonly ArchiveSpan[];
  readonly problems: readonly ArchiveProblem[];
}
