import type { DescribedEntry } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { LogEnd, LoggedEntry } from "../../playback/node-detail.ts";
import type { SceneEntry } from "../diagram/scene.ts";
import { printable, truncate } from "../text/format.ts";
import type { Activity, LiveEvent } from "./activity.ts";

const NAME_COLUMNS = 12;
const OUTCOMES = ["applied", "duplicate", "refused"] as const;

/** Measuring text is slow, and every frame needs the names in every log. */
const NAMES = new WeakMap<DescribedEntry, string>();

function shown(
  { index, term, kind }: LoggedEntry,
  { entryAt }: Activity,
): Pick<SceneEntry, "name" | "kind"> {
  if (kind !== "command") return { name: null, kind };
  const entry = entryAt(index, term);
  if (entry === undefined || entry.text.startsWith("put log=")) return { name: null, kind: "bare" };
  if (isBookkeeping(entry) || entry.kind === "members" || entry.kind === "joint") {
    return { name: null };
  }
  const name =
    NAMES.get(entry) ?? truncate(printable(entry.text.replace(/^put /u, "")), NAME_COLUMNS);
  NAMES.set(entry, name);
  return { name };
}

export function sceneLog(
  { log, lastApplied }: LogEnd,
  commitIndex: number,
  activity: Activity,
): SceneEntry[] {
  return log.map((entry) => {
    const { index, term } = entry;
    const outcome = index <= lastApplied ? activity.entryAt(index, term)?.outcome : undefined;
    const stage =
      index > commitIndex ? "stored" : (OUTCOMES.find((one) => one === outcome) ?? "committed");
    return { index, term, stage, ...shown(entry, activity) };
  });
}

/** An entry that is worth a mention. */
export interface Named extends LoggedEntry {
  /** Such as `x=1`, `C_new` or `entry 4`. */
  readonly name: string;
  readonly isWrite: boolean;
}

/** Leaves out bookkeeping, and commands whose content is not known yet. */
export function named(entries: readonly LoggedEntry[], activity: Activity): Named[] {
  return entries.flatMap((entry): Named[] => {
    const { index, term } = entry;
    const { name, kind } = shown(entry, activity);
    if (name !== null) return [{ ...entry, name, isWrite: true }];
    if (kind === "joint") return [{ ...entry, name: "C_old,new", isWrite: false }];
    if (kind === "new") return [{ ...entry, name: "C_new", isWrite: false }];
    const isOfFigure = kind === "bare" && activity.entryAt(index, term) !== undefined;
    return isOfFigure ? [{ ...entry, name: `entry ${index}`, isWrite: false }] : [];
  });
}

/** The entries of a node's log after `afterIndex`, up to `lastIndex`. */
export function between(
  { detail }: LiveEvent,
  afterIndex: number,
  lastIndex: number = Infinity,
): LoggedEntry[] {
  return detail?.log.filter(({ index }) => afterIndex < index && index <= lastIndex) ?? [];
}

/** The entries that a leader commits in this event. */
export function committedBy(event: LiveEvent): LoggedEntry[] {
  const { before, after, fact } = event;
  // A leader that commits its own removal steps down in the same moment.
  const isOwn = before.role === "leader" && before.term === after.term && fact.kind !== "snapshot";
  return isOwn ? between(event, before.commitIndex, after.commitIndex) : [];
}

/** The entries that a leader appends in this event. */
export function appendedBy(event: LiveEvent): LoggedEntry[] {
  const { after, detail, detailBefore } = event;
  if (after.role !== "leader" || detail?.log === detailBefore?.log) return [];
  return between(event, (detailBefore?.log.at(-1) ?? detailBefore?.snapshot)?.index ?? 0);
}
