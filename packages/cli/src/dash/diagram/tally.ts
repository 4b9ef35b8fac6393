/*
 * Formats a node's progress towards a majority of votes, replicas or read confirmations. The
 * exported functions return alternative wordings, longest first, so that the caller can pick one
 * that fits.
 */
import type { Majority, Scene, Tally } from "./scene.ts";
import type { Span } from "./spans.ts";

export const SINGULAR = { votes: "vote", copies: "copy", confirmations: "confirmation" } as const;

function ballots({ count, needed }: Majority): Span[] {
  return [
    ["■".repeat(count), "good"],
    ["□".repeat(Math.max(0, needed - count)), "dim"],
  ];
}

function majorityText({ count, needed }: Majority): string {
  return count < needed ? `, needs ${needed}` : ": majority";
}

export function tallyVariants(tally: Tally, joint: Scene["joint"] = null): Span[][] {
  const { count, of, inNew, index } = tally;
  const subject =
    of === "confirmations" ? " for a read" : index === undefined ? "" : ` of entry ${index}`;
  if (inNew === undefined) {
    const counted = ` ${count} ${count === 1 ? SINGULAR[of] : of}`;
    // Say "known", because the screen may show more copies of the entry than have been acknowledged
    // to the leader.
    const texts =
      index === undefined
        ? [counted + subject + majorityText(tally), counted + majorityText(tally), counted, ""]
        : [
            ` knows of${counted}${subject}${majorityText(tally)}`,
            ` entry ${index}: ${count} known`,
            ` #${index}: ${count} known`,
            ` entry ${index}`,
            ` #${index}`,
            "",
          ];
    return texts.map((text) => ballots(tally).concat([[text, "bold"]]));
  }
  const jointSpans = (oldName: string, newName: string, showsMajority: boolean): Span[] => [
    [`${oldName} `, "bold"],
    ...ballots(tally),
    [`${showsMajority ? ` ${count}${majorityText(tally)};` : ""} ${newName} `, "bold"],
    ...ballots(inNew),
    [showsMajority ? ` ${inNew.count}${majorityText(inNew)}` : "", "bold"],
  ];
  const start = `${of === "copies" ? "known " : ""}${of}${subject} in C_old`;
  return [
    ...(joint === null
      ? []
      : [
          jointSpans(
            `${start} (${joint.old.join(" ")})`,
            `in C_new (${joint.new.join(" ")})`,
            true,
          ),
        ]),
    jointSpans(start, "in C_new", true),
    jointSpans(start, "in C_new", false),
    index === undefined
      ? jointSpans("C_old", "C_new", false)
      : jointSpans(`#${index}: old`, "new", false),
    jointSpans("old", "new", false),
  ];
}

/**
 * One line with every node's progress towards a majority. If no node has any, the old and new
 * voters of a joint configuration.
 */
export function countingVariants({ nodes, joint = null }: Scene): Span[][] {
  const counts = nodes.flatMap(({ id, workings: internals }) => {
    const tally = internals?.tally ?? null;
    return tally === null ? [] : [{ id, variants: tallyVariants(tally, joint) }];
  });
  if (counts.length === 0 && joint !== null) {
    const halves = `C_old (${joint.old.join(" ")}) and C_new (${joint.new.join(" ")})`;
    return [[[`joint: needs majorities of ${halves}`, "bold"]], [[`joint: ${halves}`, "bold"]]];
  }
  const length = Math.max(0, ...counts.map(({ variants }) => variants.length));
  return Array.from({ length }, (_, level) =>
    counts.flatMap(({ id, variants }, at) => {
      const name: Span[] = [[`${at === 0 ? "" : "   "}${id}: `, "bold"]];
      return name.concat(variants[level] ?? variants.at(-1) ?? []);
    }),
  );
}
