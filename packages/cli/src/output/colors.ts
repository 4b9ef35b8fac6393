/**
 * Indexes into xterm's 256-colour palette. These colours are of medium brightness, so they are
 * legible on light and dark backgrounds. The 16 basic ANSI colours are avoided, because their
 * yellow, green and cyan vanish on white.
 */
export const PALETTE = {
  green: 28,
  amber: 136,
  red: 196,
  blue: 32,
  violet: 99,
  pink: 169,
  orange: 166,
  teal: 30,
  grey: 244,
  darkGrey: 242,
} as const;

/** The parameters of the ANSI escape sequence (SGR) that gives text this colour. */
export function foreground(colour: keyof typeof PALETTE): string {
  return `38;5;${PALETTE[colour]}`;
}

/** Applies SGR parameters to `text`. */
export function styled(code: string, text: string): string {
  return text === "" ? "" : `\u001B[${code}m${text}\u001B[0m`;
}

/**
 * What a span of text signals, which determines its colour. The text must also say so with a word
 * or symbol, so that it is clear without colours.
 */
export type Tone = "good" | "warning" | "bad" | "dim" | "strong";

/** Colours text, if colours are enabled. */
export type Painter = (tone: Tone, text: string) => string;

/** The SGR parameters of each tone. */
export const TONE_CODES: Readonly<Record<Tone, string>> = {
  good: foreground("green"),
  warning: foreground("amber"),
  bad: foreground("red"),
  dim: foreground("grey"),
  strong: "1",
};

const plainPainter: Painter = (_tone, text) => text;

const colorPainter: Painter = (tone, text) => styled(TONE_CODES[tone], text);

/**
 * Whether the environment permits colours. VT100-family terminals are excluded: they have none, and
 * read the 5 in the colour code `38;5;N` as "blink".
 */
export function allowsColours(environment: Readonly<Record<string, string | undefined>>): boolean {
  const { NO_COLOR = "", TERM = "" } = environment;
  return NO_COLOR === "" && !/^(?:dumb|vt\d+)$/u.test(TERM);
}

/** Uses colours only on a capable terminal, and not with `--no-color`. */
export function painterFor(
  stream: { readonly isTTY?: boolean },
  environment: Readonly<Record<string, string | undefined>>,
  colorFlag: boolean,
): Painter {
  return colorFlag && stream.isTTY === true && allowsColours(environment)
    ? colorPainter
    : plainPainter;
}
