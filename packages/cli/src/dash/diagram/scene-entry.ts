import type { DescribedEntry } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import { printable, truncate } from "../text/format.ts";
import type { SceneEntry } from "./scene.ts";

const NAME_COLUMNS = 12;

/**
 * Caches each entry's label, truncated to fit. Measuring text is slow, and every frame draws the
 * labels in all nodes' logs.
 */
const NAMES = new WeakMap<DescribedEntry, string>();

/**
 * Matches the filler entries with which `quorate lab` recreates the logs in the Raft paper's
 * figures.
 */
const FIGURE_ENTRY = /^put log=\d/u;

/**
 * How many terms `followsJoint` searches back. A configuration entry is drawn as C_new if the
 * previous configuration is a joint one (C_old,new). That joint entry can be from an earlier term,
 * if the leader changed between the two.
 */
const TERMS_SEARCHED = 20;

interface StoredEntry {
  readonly index: number;
  readonly term: number;
  readonly isCommitted: boolean;
  readonly isApplied: boolean;
}

type EntryLookup = (index: number, term: number) => DescribedEntry | undefined;

/**
 * Converts an entry of one node's log for the scene, which is the model that the diagram draws. An
 * applied entry is shown with its outcome: applied, duplicate or refused. Until some node reports
 * that outcome, the entry is shown as only committed.
 */
export function sceneEntry(stored: StoredEntry, entryAt: EntryLookup): SceneEntry {
  const { index, term } = stored;
  const entry = entryAt(index, term);
  const unnamed = { index, term, name: null, stage: stageOf(stored, entry?.outcome) };
  if (entry === undefined || FIGURE_ENTRY.test(entry.text)) return { ...unnamed, kind: "bare" };
  const { kind, text } = entry;
  if (kind === "members" && followsJoint(stored, entryAt)) return { ...unnamed, kind: "new" };
  if (kind === "noop" || kind === "joint" || kind === "members") return { ...unnamed, kind };
  if (isBookkeeping(entry)) return unnamed;
  const name = NAMES.get(entry) ?? truncate(printable(text.replace(/^put /u, "")), NAME_COLUMNS);
  NAMES.set(entry, name);
  return { ...unnamed, name };
}

function followsJoint(stored: StoredEntry, entryAt: EntryLookup): boolean {
  let [index, term] = [stored.index - 1, stored.term];
  while (index > 0 && term >= stored.term - TERMS_SEARCHED) {
    const kind = entryAt(index, term)?.kind;
    if (kind === "joint" || kind === "members") return kind === "joint";
    if (kind === undefined) term -= 1;
    else index -= 1;
  }
  return false;
}

function stageOf({ isCommitted, isApplied }: StoredEntry, outcome?: string): SceneEntry["stage"] {
  if (!isCommitted) return "stored";
  const isOutcomeKnown = outcome === "applied" || outcome === "duplicate" || outcome === "refused";
  return isApplied && isOutcomeKnown ? outcome : "committed";
}
