import type { DescribedEntry, NodeId, NodeStatus } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { Append } from "../../playback/trace-event.ts";
import type { SceneEntry } from "../diagram/scene.ts";
import { printable, truncate } from "../text/format.ts";
import { termIn } from "../widgets/log-strip.ts";
import { type Activity, ENTRIES_SHOWN } from "./live-traces.ts";

const NAME_COLUMNS = 12;

/** Measuring text is slow, and every frame needs the names in every log. */
const NAMES = new WeakMap<DescribedEntry, string>();

/** A write's short name, such as `x=1`. Null for bookkeeping, or if its content is not known yet. */
export function nameOf(entry: DescribedEntry | undefined): string | null {
  if (entry === undefined || isBookkeeping(entry)) return null;
  // Every log begins with its members, and the diagram shows them anyway.
  if (entry.kind === "members" || entry.kind === "joint") return null;
  const name =
    NAMES.get(entry) ?? truncate(printable(entry.text.replace(/^put /u, "")), NAME_COLUMNS);
  NAMES.set(entry, name);
  return name;
}

/** The latest entries of a node's log. */
export function logOf(
  status: NodeStatus,
  { scale }: ClusterView,
  { entryAt }: Activity,
): SceneEntry[] {
  const { lastLogIndex, commitIndex, lastApplied } = status;
  const entries: SceneEntry[] = [];
  for (let index = Math.max(1, lastLogIndex - ENTRIES_SHOWN + 1); index <= lastLogIndex; index++) {
    const term = termIn(status, index, scale);
    if (term === null) continue;
    const stage = index <= lastApplied ? "applied" : index <= commitIndex ? "committed" : "stored";
    entries.push({ index, term, name: nameOf(entryAt(index, term)), stage });
  }
  return entries;
}

/** The names of the writes in this part of the log of `sender`. */
export function writesIn(
  {
    prevLogIndex,
    prevLogTerm,
    lastIndex,
    lastTerm,
  }: Pick<Append, "prevLogIndex" | "prevLogTerm" | "lastIndex" | "lastTerm">,
  sender: NodeId,
  { rows, scale }: ClusterView,
  { entryAt }: Activity,
): string[] {
  const status = rows.find(({ id }) => id === sender)?.status ?? null;
  const names: string[] = [];
  for (
    let index = Math.max(prevLogIndex, lastIndex - ENTRIES_SHOWN) + 1;
    index <= lastIndex;
    index++
  ) {
    const isOfLastTerm = index === lastIndex || prevLogTerm === lastTerm || status === null;
    const name = nameOf(
      entryAt(index, isOfLastTerm ? lastTerm : (termIn(status, index, scale) ?? 0)),
    );
    if (name !== null) names.push(name);
  }
  return names;
}
