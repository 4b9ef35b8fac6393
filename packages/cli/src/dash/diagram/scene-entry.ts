import type { DescribedEntry } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import { printable, truncate } from "../text/format.ts";
import type { SceneEntry } from "./scene.ts";

const LABEL_MAX_COLUMNS = 12;

/**
 * Caches each entry's label, truncated to fit. Measuring text is slow, and every frame draws the
 * labels in all nodes' logs.
 */
const LABEL_CACHE = new WeakMap<DescribedEntry, string>();

/**
 * Matches the filler entries with which `quorate lab` recreates the logs in the Raft paper's
 * figures.
 */
const FILLER_ENTRY_PATTERN = /^put log=\d/u;

/**
 * How many terms `followsJointConfiguration` searches back. A configuration entry is drawn as C_new
 * if the previous configuration is a joint one (C_old,new). That joint entry can be from an earlier
 * term, if the leader changed between the two.
 */
const JOINT_SEARCH_MAX_TERMS = 20;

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
  const unlabelledEntry = {
    index,
    term,
    commandText: null,
    stage: stageOf(stored, entry?.outcome),
  };
  if (entry === undefined || FILLER_ENTRY_PATTERN.test(entry.text)) {
    return { ...unlabelledEntry, kind: "bare" };
  }
  const { kind, text } = entry;
  if (kind === "members" && followsJointConfiguration(stored, entryAt)) {
    return { ...unlabelledEntry, kind: "new" };
  }
  if (kind === "noop" || kind === "joint" || kind === "members") {
    return { ...unlabelledEntry, kind };
  }
  if (isBookkeeping(entry)) return unlabelledEntry;
  const commandText =
    LABEL_CACHE.get(entry) ?? truncate(printable(text.replace(/^put /u, "")), LABEL_MAX_COLUMNS);
  LABEL_CACHE.set(entry, commandText);
  return { ...unlabelledEntry, commandText };
}

function followsJointConfiguration(stored: StoredEntry, entryAt: EntryLookup): boolean {
  let [index, term] = [stored.index - 1, stored.term];
  while (index > 0 && term >= stored.term - JOINT_SEARCH_MAX_TERMS) {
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
