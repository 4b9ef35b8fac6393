import type { Configuration, NodeId } from "@quorate/wire";
import { formatList } from "../../../output/format-list.ts";
import { SINGULAR_NOUNS } from "../../diagram/tally.ts";
import type { LiveEvent } from "../activity.ts";
import { countVoters, type LiveContext } from "../live-context.ts";

/** The maximum length of a sentence: two lines of an 80-column terminal. */
const SENTENCE_MAX = 156;

/**
 * A sentence that could be shown to explain what is happening. Of all such sentences, the most
 * recent is shown.
 */
export interface Narration {
  readonly text: string;
  readonly atMs: number;
  /**
   * Added to `atMs` when the most recent sentence is chosen, so a positive bonus favours this
   * sentence. The unit is `messageDelayMs`, the time that a message takes between two nodes. May be
   * negative. Default: 0.
   */
  readonly recencyBonus?: number;
}

/** The first wording of at most `SENTENCE_MAX` characters, or else the last. */
export function firstThatFits(...wordings: readonly string[]): string {
  return wordings.find(({ length }) => length <= SENTENCE_MAX) ?? wordings.at(-1) ?? "";
}

/** "n1 votes" or "n1 and n2 vote". */
export function subjectAndVerb(ids: readonly NodeId[], singular: string, plural: string): string {
  return `${formatList(ids)} ${ids.length === 1 ? singular : plural}`;
}

/**
 * Describes progress towards a quorum, such as "2 of the 3 copies that it needs". In a joint
 * configuration, it gives the counts for both C_old and C_new.
 */
export function describeQuorumCount(
  configuration: Configuration,
  ids: readonly NodeId[],
  pluralNoun: keyof typeof SINGULAR_NOUNS,
  purpose = "",
): string {
  const { count, needed, inNewConfig } = countVoters(configuration, ids);
  return inNewConfig === undefined
    ? `${count} of the ${needed} ${pluralNoun} that it needs${purpose}`
    : `${count} ${count === 1 ? SINGULAR_NOUNS[pluralNoun] : pluralNoun} in C_old (needs ${needed}) and ${inNewConfig.count} in C_new (needs ${inNewConfig.needed})`;
}

/**
 * The last of `events`, plus those in the same term that happened less than one message delay
 * before it. They are described together in one sentence.
 */
export function lastBatch<Event extends LiveEvent>(
  events: readonly Event[],
  { messageDelayMs }: LiveContext,
): Event[] {
  const last = events.at(-1);
  return events.filter(
    ({ atMs, term }) => term === last?.term && last.atMs - atMs < messageDelayMs,
  );
}
