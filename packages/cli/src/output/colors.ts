import { styleText } from "node:util";

/** The meaning of a span of text. A word or symbol always conveys it too, never colour alone. */
export type Tone = "good" | "warning" | "bad" | "dim" | "strong";

/** Colours text, if colours are enabled. */
export type Painter = (tone: Tone, text: string) => string;

const FORMATS = {
  good: "green",
  warning: "yellow",
  bad: "red",
  dim: "dim",
  strong: "bold",
} as const;

const plainPainter: Painter = (_tone, text) => text;

const colorPainter: Painter = (tone, text) =>
  text === "" ? "" : styleText(FORMATS[tone], text, { validateStream: false });

/**
 * Uses colours only on a capable terminal, and not with `--no-color`, a non-empty NO_COLOR or
 * TERM=dumb.
 */
export function painterFor(
  stream: { readonly isTTY?: boolean },
  environment: Readonly<Record<string, string | undefined>>,
  colorFlag: boolean,
): Painter {
  const unwanted = !colorFlag || (environment["NO_COLOR"] ?? "") !== "";
  const unable = stream.isTTY !== true || environment["TERM"] === "dumb";
  return unwanted || unable ? plainPainter : colorPainter;
}
