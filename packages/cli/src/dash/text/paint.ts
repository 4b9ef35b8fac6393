import type { Term } from "@quorate/wire";

/** How many colours the terminal has; `none` also means no bold and no dim. */
export type ColourDepth = "none" | "16" | "256";

/** A text style. A tone never carries information that the glyph or word does not. */
export type Tone =
  | "plain"
  | "bold"
  | "dim"
  | "good"
  | "warning"
  | "bad"
  | "leader"
  /** Keys, the selection and throughput. */
  | "accent"
  /** Latencies. */
  | "latency"
  /** Frames, axes and idle links: fainter than `dim`. */
  | "frame";

/** Adds terminal colours to text. Painted text must not be painted again. */
export interface Paint {
  tone(tone: Tone, text: string): string;
  /** `solid` uses the term's colour as the background; `open`, as the foreground. */
  term(term: Term, text: string, fill: "solid" | "open"): string;
}

const TONE_CODES: Readonly<Record<Exclude<Tone, "plain">, string>> = {
  bold: "1",
  dim: "2",
  good: "32",
  warning: "33",
  bad: "31",
  leader: "1;32",
  accent: "36",
  latency: "35",
  frame: "2",
};

/** With 256 colours. These are legible on dark and on light backgrounds. */
const TONE_CODES_256: typeof TONE_CODES = {
  ...TONE_CODES,
  accent: "38;5;38",
  latency: "38;5;140",
  frame: "38;5;60",
};

/** Terms cycle through six colours that the colour-blind can tell apart (Okabe and Ito). */
const TERM_COLOURS_256 = [166, 74, 214, 175, 227, 36] as const;
const TERM_COLOURS_16 = [1, 6, 3, 5, 7, 2] as const;

export function createPaint(depth: ColourDepth): Paint {
  if (depth === "none") return { tone: (_tone, text) => text, term: (_term, text) => text };
  const codes = depth === "256" ? TONE_CODES_256 : TONE_CODES;
  return {
    tone: (tone, text) => (tone === "plain" ? text : wrap(codes[tone], text)),
    term: (term, text, fill) => wrap(termCode(term, fill, depth), text),
  };
}

function wrap(code: string, text: string): string {
  return text === "" ? "" : `\u001B[${code}m${text}\u001B[0m`;
}

function termCode(term: Term, fill: "solid" | "open", depth: "16" | "256"): string {
  const at = term % TERM_COLOURS_256.length;
  if (depth === "256") {
    const colour = TERM_COLOURS_256[at] ?? TERM_COLOURS_256[0];
    return fill === "solid" ? `30;48;5;${colour}` : `38;5;${colour}`;
  }
  const colour = TERM_COLOURS_16[at] ?? TERM_COLOURS_16[0];
  return fill === "solid" ? `30;4${colour}` : `3${colour}`;
}

/** Detects the colour depth from `NO_COLOR`, `COLORTERM` and `TERM`. */
export function colourDepthOf(env: Readonly<Record<string, string | undefined>>): ColourDepth {
  const term = env["TERM"] ?? "";
  if ((env["NO_COLOR"] ?? "") !== "" || term === "dumb") return "none";
  return term.includes("256") || (env["COLORTERM"] ?? "") !== "" ? "256" : "16";
}
