import type { Configuration, NodeId } from "@quorate/wire";
import { listed } from "../../../output/listed.ts";
import { SINGULAR } from "../../diagram/tally.ts";
import type { LiveEvent } from "../activity.ts";
import { countIn, type Situation } from "../situation.ts";

/** Two lines of a terminal with 80 columns. */
const SENTENCE_MAX = 156;

/** A candidate for the sentence. The latest one is shown. */
export interface News {
  readonly text: string;
  readonly atMs: number;
  /** For how many flights of a message it outranks later news. Default: 0. */
  readonly weight?: number;
}

/** The first wording that fits, or else the last. */
export function fitting(...wordings: readonly string[]): string {
  return wordings.find(({ length }) => length <= SENTENCE_MAX) ?? wordings.at(-1) ?? "";
}

/** "n1 votes" or "n1 and n2 vote". */
export function they(ids: readonly NodeId[], singular: string, plural: string): string {
  return `${listed(ids)} ${ids.length === 1 ? singular : plural}`;
}

/** "2 of the 3 copies that it needs", with both majorities in a joint configuration. */
export function counted(
  configuration: Configuration,
  ids: readonly NodeId[],
  what: keyof typeof SINGULAR,
  purpose = "",
): string {
  const { count, needed, inNew } = countIn(configuration, ids);
  return inNew === undefined
    ? `${count} of the ${needed} ${what} that it needs${purpose}`
    : `${count} ${count === 1 ? SINGULAR[what] : what} in C_old (needs ${needed}) and ${inNew.count} in C_new (needs ${inNew.needed})`;
}

/** The last of `events` and those just before it in the same term, which are told together. */
export function lastWave<Event extends LiveEvent>(
  events: readonly Event[],
  { flightMs }: Situation,
): Event[] {
  const last = events.at(-1);
  return events.filter(({ atMs, term }) => term === last?.term && last.atMs - atMs < flightMs);
}
