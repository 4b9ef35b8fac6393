import type { LogTail, LoggedEntry } from "../../playback/node-detail.ts";
import type { SceneEntry } from "../diagram/scene.ts";
import { sceneEntry } from "../diagram/scene-entry.ts";
import type { Activity, LiveEvent } from "./activity.ts";

/**
 * Converts a log entry, as reported in a node's trace events, to the form that the dashboard's
 * cluster diagram draws. Trace events omit the contents of commands, so `entryAt` looks the
 * contents up.
 */
function toSceneEntry(
  { nodeId, index, term, kind, keepsMembers }: LoggedEntry,
  { entryAt }: Activity,
  commitIndex = 0,
  lastApplied = 0,
): SceneEntry {
  const entryState = {
    index,
    term,
    isCommitted: index <= commitIndex,
    isApplied: index <= lastApplied,
  };
  if (kind === "command") {
    return sceneEntry(entryState, (...indexAndTerm) => entryAt(...indexAndTerm, nodeId));
  }
  return {
    index,
    term,
    ...(keepsMembers === true ? {} : { kind }),
    commandText: null,
    stage: entryState.isCommitted ? "committed" : "stored",
  };
}

export function sceneLog(
  { log, lastApplied }: LogTail,
  commitIndex: number,
  activity: Activity,
): SceneEntry[] {
  return log.map((entry) => toSceneEntry(entry, activity, commitIndex, lastApplied));
}

/** A log entry, with the name by which the dashboard's narration refers to the entry. */
export interface NamedEntry extends LoggedEntry {
  /** Such as `x=1`, `C_new` or `entry 4`. */
  readonly name: string;
  readonly isWrite: boolean;
}

/**
 * The entries that the narration can mention. Leaves out internal entries, such as no-ops, and
 * commands whose content is not known yet.
 */
export function userVisibleEntries(
  entries: readonly LoggedEntry[],
  activity: Activity,
): NamedEntry[] {
  return entries.flatMap((entry): NamedEntry[] => {
    const { index, term } = entry;
    const { commandText, kind } = toSceneEntry(entry, activity);
    if (commandText !== null) return [{ ...entry, name: commandText, isWrite: true }];
    if (kind === "joint") return [{ ...entry, name: "C_old,new", isWrite: false }];
    if (kind === "new") return [{ ...entry, name: "C_new", isWrite: false }];
    /**
     * An entry has the kind "bare" when there is no command to show, for one of two reasons: the
     * entry's content is not known yet, or the entry is a placeholder that reproduces a figure of
     * the Raft paper. `entryAt` finds only the placeholders.
     */
    const isFromPaperFigure =
      kind === "bare" && activity.entryAt(index, term, entry.nodeId) !== undefined;
    return isFromPaperFigure ? [{ ...entry, name: `entry ${index}`, isWrite: false }] : [];
  });
}

/** The entries of a node's log after `afterIndex`, up to `lastIndex`. */
export function entriesBetween(
  { detail }: LiveEvent,
  afterIndex: number,
  lastIndex: number = Infinity,
): LoggedEntry[] {
  return detail?.log.filter(({ index }) => afterIndex < index && index <= lastIndex) ?? [];
}

/** The entries that a leader commits in this event. */
export function entriesCommittedIn(event: LiveEvent): LoggedEntry[] {
  const { before, after, fact } = event;
  // Check the role before the event: a leader that commits its own removal steps down in the same
  // event.
  const isLeaderCommit =
    before.role === "leader" && before.term === after.term && fact.kind !== "snapshot";
  return isLeaderCommit ? entriesBetween(event, before.commitIndex, after.commitIndex) : [];
}

/** The entries that a leader appends in this event. */
export function entriesAppendedIn(event: LiveEvent): LoggedEntry[] {
  const { after, detail, detailBefore } = event;
  if (after.role !== "leader" || detail?.log === detailBefore?.log) return [];
  return entriesBetween(event, (detailBefore?.log.at(-1) ?? detailBefore?.snapshot)?.index ?? 0);
}
