import type { DescribedEntry } from "@quorate/wire";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import { printable, truncate, truncateStart, widthOf } from "../text/format.ts";
import type { SceneEntry } from "./scene.ts";

const LABEL_MAX_COLUMNS = 12;
/** Leaves room for the start of a value. */
const KEY_MAX_COLUMNS = 9;

/** How far back to look for a key to tell an entry's key from. Bookkeeping may lie between them. */
const KEY_SEARCH_MAX_ENTRIES = 4;

/** Matches the text of an entry with one operation on a key, or with a list of them. */
const OPERATIONS_PATTERN =
  /^(?<txn>txn: )?(?:(?<count>\d+) operations: (?:txn: )?)?(?<verb>put|del|get) (?<rest>.*)/u;

/** Matches the text of an entry that several commands of a state machine share. */
const COMMANDS_PATTERN = /^(?<count>\d+) operations: (?<first>apply .*?)(?:, apply .*)?$/u;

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
 * applied entry is shown with its outcome: applied, duplicate, refused or failed. Until some node reports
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
    LABEL_CACHE.get(entry) ?? commandLabel(printable(text), earlierKeys(stored, entryAt));
  LABEL_CACHE.set(entry, commandText);
  return { ...unlabelledEntry, commandText };
}

/** Shortens an entry's text for a box: `x=1`, `…/07=12`, or `x=1 +2` for three operations. */
function commandLabel(text: string, otherKeys: readonly string[]): string {
  const shared = COMMANDS_PATTERN.exec(text)?.groups;
  if (shared !== undefined) {
    return `${withWholeName(shared["first"] ?? "")} +${Number(shared["count"]) - 1}`;
  }
  const { txn, count, verb, rest } = OPERATIONS_PATTERN.exec(text)?.groups ?? {};
  if (rest === undefined) return withWholeName(text);
  const first = count === undefined ? rest : rest.replace(/, (?:put|del|get|txn)\b.*/u, "");
  const [key = ""] = first.split("=", 1);
  const shortKey = distinctivePart(key, otherKeys.find((other) => other !== key) ?? key);
  return [
    ...(txn === undefined ? [] : ["txn"]),
    ...(verb === "put" ? [] : [verb]),
    widthOf(first) <= LABEL_MAX_COLUMNS
      ? first
      : truncate(shortKey + first.slice(key.length), LABEL_MAX_COLUMNS),
    ...(count === undefined ? [] : [`+${Number(count) - 1}`]),
  ].join(" ");
}

/** Shortens a text, but keeps the name of a state machine's command. A narrow grid cuts it further. */
function withWholeName(text: string): string {
  const name = /^apply [\w.$-]{1,24}/u.exec(text)?.[0] ?? "";
  return truncate(text, Math.max(LABEL_MAX_COLUMNS, name.length + 1));
}

/** The key's end, from a slash on if there is one, unless it differs from `other` only before that. */
function distinctivePart(key: string, other: string): string {
  const end = truncateStart(key, KEY_MAX_COLUMNS).replace(/^…[^/]*(?=\/.)/u, "…");
  if (key === other || !other.endsWith(end.slice(1))) return end;
  const [characters, otherCharacters] = [Array.from(key), Array.from(other)];
  const at = characters.findIndex((character, offset) => character !== otherCharacters[offset]);
  const start = Math.max(characters.lastIndexOf("/", at), at - 3);
  return start <= 1 ? key : `…${characters.slice(start).join("")}`;
}

/** The nearest comes first. */
function earlierKeys({ index, term }: StoredEntry, entryAt: EntryLookup): string[] {
  return Array.from({ length: KEY_SEARCH_MAX_ENTRIES }, (_, back) => {
    const text = printable(entryAt(index - 1 - back, term)?.text ?? "");
    return OPERATIONS_PATTERN.exec(text)?.groups?.["rest"]?.split("=", 1) ?? [];
  }).flat();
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
  const known = (["applied", "duplicate", "refused", "failed"] as const).find(
    (one) => one === outcome,
  );
  return isApplied && known !== undefined ? known : "committed";
}
