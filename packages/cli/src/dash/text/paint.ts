import type { Term } from "@quorate/wire";
import { foreground, PALETTE, styled, TONE_CODES } from "../../output/colors.ts";

/**
 * How many colours to use. `none` also turns off bold text. With `256`, a terminal that has fewer
 * colours picks the nearest ones.
 */
export type ColourDepth = "none" | "256";

/** A text style. Never convey information by colour alone: a symbol or word must convey it too. */
export type Tone =
  | "plain"
  | "bold"
  | "dim"
  | "good"
  | "warning"
  | "bad"
  | "leader"
  /** Keyboard shortcuts, the selected item, and throughput figures. */
  | "accent"
  /** Latencies. */
  | "latency"
  /** Frames, axes and idle links. */
  | "frame";

/** Adds terminal colours to text. Painted text must not be painted again. */
export interface Paint {
  tone(tone: Tone, text: string): string;
  /**
   * Paints `text` in the colour assigned to a Raft term. `solid` uses that colour as the
   * background, and `open` as the foreground.
   */
  term(term: Term, text: string, fill: "solid" | "open"): string;
}

const CODES: Readonly<Record<Exclude<Tone, "plain">, string>> = {
  ...TONE_CODES,
  bold: TONE_CODES.strong,
  leader: `1;${TONE_CODES.good}`,
  accent: foreground("blue"),
  latency: foreground("pink"),
  frame: foreground("darkGrey"),
};

/**
 * The colours of Raft terms. Warm and cool colours alternate, so that colour-blind users can tell
 * successive terms apart.
 */
const TERM_COLOURS = ["pink", "blue", "orange", "violet", "amber", "teal"] as const;

const BLACK_TEXT = "38;5;16";

export function createPaint(depth: ColourDepth): Paint {
  if (depth === "none") return { tone: (_tone, text) => text, term: (_term, text) => text };
  return {
    tone: (tone, text) => (tone === "plain" ? text : styled(CODES[tone], text)),
    term: (term, text, fill) => styled(termCode(term, fill), text),
  };
}

function termCode(term: Term, fill: "solid" | "open"): string {
  const colour = TERM_COLOURS[term % TERM_COLOURS.length] ?? TERM_COLOURS[0];
  return fill === "solid" ? `${BLACK_TEXT};48;5;${PALETTE[colour]}` : `1;${foreground(colour)}`;
}
