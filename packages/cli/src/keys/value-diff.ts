import { textOfBytes, visibleText } from "@quorate/wire/text";

import type { Printer } from "../output/printer.ts";
import { lineDiff } from "./line-diff.ts";
import { hexText } from "./record-printer.ts";

const DIFF_TONES = { "-": "bad", "+": "good", " ": "dim", "…": "dim" } as const;

export function linesOfValue({ isHex }: Printer, value: Uint8Array | null): string[] {
  if (value === null) return [];
  return isHex ? [hexText(value)] : textOfBytes(value).split("\n");
}

/** The printable lines of a change to a key. Null stands for a key that does not exist. */
export function valueDiff(
  printer: Printer,
  before: Uint8Array | null,
  after: Uint8Array | null,
): string[] {
  const { paint } = printer;
  const lines = lineDiff(linesOfValue(printer, before), linesOfValue(printer, after)).map(
    ({ sign, text }) => paint(DIFF_TONES[sign], `${sign} ${visibleText(text)}`),
  );
  return lines.length === 0 ? [paint("dim", "(the same value)")] : lines;
}
