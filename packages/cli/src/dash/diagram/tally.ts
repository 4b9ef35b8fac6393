/*
 * Formats a node's progress towards a majority, called a tally. A tally counts a candidate's votes,
 * the stored copies of a log entry, or the nodes that confirmed the leader for a read. The exported
 * functions return alternative wordings, longest first, so that the caller can pick one that fits
 * the screen.
 */
import type { QuorumCount, Scene, Tally } from "./scene.ts";
import type { Span } from "./spans.ts";

export const SINGULAR_NOUNS = {
  votes: "vote",
  "pre-votes": "pre-vote",
  copies: "copy",
  confirmations: "confirmation",
} as const;

export function progressSquares({ count, needed }: QuorumCount): Span[] {
  return [
    ["■".repeat(count), "good"],
    ["□".repeat(Math.max(0, needed - count)), "dim"],
  ];
}

function majorityText({ count, needed }: QuorumCount): string {
  return count < needed ? `, needs ${needed}` : ": majority";
}

/**
 * The wordings of one node's progress towards a majority, longest first. During a joint
 * configuration, `joint` lists the old and new voters. `supporters` are the nodes that voted for a
 * candidate, if all are known.
 */
export function tallyVariants(
  tally: Tally,
  joint: Scene["jointConfig"] = null,
  supporters: readonly string[] = [],
): Span[][] {
  const { count, counted, inNewConfig, index } = tally;
  const subject =
    counted === "confirmations" ? " for a read" : index === undefined ? "" : ` of entry ${index}`;
  if (inNewConfig === undefined) {
    const countText = ` ${count} ${count === 1 ? SINGULAR_NOUNS[counted] : counted}`;
    const names = supporters.join(" ");
    const ifNamed = (text: string): string[] => (names === "" ? [] : [text]);
    // The wordings for a log entry say "knows of" or "known", because the leader counts only
    // acknowledged copies. The diagram may already show the entry on more nodes.
    const texts =
      index === undefined
        ? [
            ...ifNamed(`${countText} (${names})${majorityText(tally)}`),
            ...ifNamed(` ${names}${majorityText(tally)}`),
            countText + subject + majorityText(tally),
            countText + majorityText(tally),
            ...ifNamed(` from ${names}`),
            countText,
            "",
          ]
        : [
            ` knows of${countText}${subject}${majorityText(tally)}`,
            ` entry ${index}: ${count} known`,
            ` #${index}: ${count} known`,
            ` entry ${index}`,
            ` #${index}`,
            "",
          ];
    return texts.map((text) => progressSquares(tally).concat([[text, "bold"]]));
  }
  const jointSpans = (oldName: string, newName: string, showsMajority: boolean): Span[] => [
    [`${oldName} `, "bold"],
    ...progressSquares(tally),
    [`${showsMajority ? ` ${count}${majorityText(tally)};` : ""} ${newName} `, "bold"],
    ...progressSquares(inNewConfig),
    [showsMajority ? ` ${inNewConfig.count}${majorityText(inNewConfig)}` : "", "bold"],
  ];
  const oldConfigLabel = `${counted === "copies" ? "known " : ""}${counted}${subject} in C_old`;
  return [
    ...(joint === null
      ? []
      : [
          jointSpans(
            `${oldConfigLabel} (${joint.old.join(" ")})`,
            `in C_new (${joint.new.join(" ")})`,
            true,
          ),
        ]),
    jointSpans(oldConfigLabel, "in C_new", true),
    jointSpans(oldConfigLabel, "in C_new", false),
    index === undefined
      ? jointSpans("C_old", "C_new", false)
      : jointSpans(`#${index}: old`, "new", false),
    jointSpans("old", "new", false),
  ];
}

/**
 * The alternative wordings of the line that shows every node's progress towards a majority. If
 * there is no progress to show and the configuration is joint, the line lists the old and new
 * voters instead.
 */
export function tallyLineVariants({ nodes, jointConfig = null }: Scene): Span[][] {
  const nodeTallies = nodes.flatMap(({ id, internals }) => {
    const tally = internals?.tally ?? null;
    return tally === null ? [] : [{ id, variants: tallyVariants(tally, jointConfig) }];
  });
  if (nodeTallies.length === 0 && jointConfig !== null) {
    const voterSetsText = `C_old (${jointConfig.old.join(" ")}) and C_new (${jointConfig.new.join(" ")})`;
    return [
      [[`joint: needs majorities of ${voterSetsText}`, "bold"]],
      [[`joint: ${voterSetsText}`, "bold"]],
    ];
  }
  const length = Math.max(0, ...nodeTallies.map(({ variants }) => variants.length));
  return Array.from({ length }, (_, variantIndex) =>
    nodeTallies.flatMap(({ id, variants }, nodeIndex) => {
      const nodeLabel: Span[] = [[`${nodeIndex === 0 ? "" : "   "}${id}: `, "bold"]];
      return nodeLabel.concat(variants[variantIndex] ?? variants.at(-1) ?? []);
    }),
  );
}
