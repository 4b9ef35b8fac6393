/*
 * The messages between the `quorate` command, which can reach an archive's target, and its helper
 * program, which has the store and replays the archive.
 */
import type { LogIndex, OriginId } from "../protocol/ids.ts";

/** The point to restore. At most one field is set. With neither, the newest state is restored. */
export interface ArchiveGoal {
  readonly revision?: number | undefined;
  readonly timeMs?: number | undefined;
}

export interface ArchiveJob {
  /** The last part of the target's path. */
  readonly rootName: string;
  /** Null checks the archive. Otherwise the state is written to `path` as a backup. */
  readonly restore: { readonly goal: ArchiveGoal; readonly path: string } | null;
}

/** `next` continues the stream that the last call of `stream` began. */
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
  /** Why this one object cannot be read, while the rest of the target may be fine. */
  readonly damage?: string;
}

export interface ArchivePoint {
  readonly revision: number;
  readonly timeMs: number;
}

export interface ArchiveSpan {
  readonly from: ArchivePoint;
  readonly to: ArchivePoint;
}

/** A part that is missing or damaged. */
export interface ArchiveProblem {
  /** Relative to the target. */
  readonly name: string;
  /** A clause that does not repeat the name. */
  readonly what: string;
  /** Of a full backup, or of the last entry that a replay reached before the part. */
  readonly index: LogIndex;
  /** Nothing was lost from the archive: the archiver never got these entries. */
  readonly isGap?: boolean;
}

/**
 * What the archive knows of the time after a backup. A restore must start above this revision, and
 * replace these lineages.
 */
export interface LaterLineage extends ArchivePoint {
  /** The lineages that succeeded the backup's, newest first. */
  readonly origins: readonly OriginId[];
}

export interface RestoredArchive {
  readonly kind: "restored";
  readonly folder: string;
  /** For the newest state: the archive has every write until then. */
  readonly untilMs: number | null;
  /** No leader had recorded a time there, so the clock of the node that was archived decided. */
  readonly isApproximate: boolean;
  /** The parts that the restore had to skip. Each also describes the effect on the restored state. */
  readonly bypassed: readonly ArchiveProblem[];
  readonly later: LaterLineage;
}

export type ArchiveRefusal =
  | {
      /** Several lineages fit the goal, or none does. */
      readonly kind: "ambiguous" | "outside";
      /** The spans are from a listing, and null without a full backup. */
      readonly histories: readonly { readonly folder: string; readonly span: ArchiveSpan | null }[];
    }
  | {
      /** A change that is stamped after the goal precedes one that is stamped before it. */
      readonly kind: "clockWentBack";
      readonly folder: string;
      /** The store's revision whenever the leaders' clocks passed the goal, oldest first. */
      readonly revisions: readonly number[];
    }
  | {
      readonly kind: "broken";
      readonly problems: readonly ArchiveProblem[];
      /** The newest point before the goal that a replay has reached. */
      readonly newest: (ArchivePoint & { readonly folder: string }) | null;
      /** Set if the goal is in a gap and nothing is damaged: the first restorable point after it. */
      readonly afterGap?: ArchivePoint;
    };

export interface CheckedLineage {
  readonly folder: string;
  readonly isReplaced: boolean;
  /** Oldest first. Every revision in them was reached by a replay. */
  readonly spans: readonly ArchiveSpan[];
  readonly problems: readonly ArchiveProblem[];
}
