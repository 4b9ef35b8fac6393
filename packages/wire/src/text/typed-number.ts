const WHOLE_NUMBER = /^\+?\d+(?:_\d+)*$/u;

/** Normalizes full-width characters (NFKC), and trims surrounding whitespace, including CR. */
export function plainSpelling(text: string): string {
  return text.normalize("NFKC").trim();
}

/**
 * Parses a whole number from 0 to 2^53 - 1 as people type it: `1000`, `+1000`, `1_000`, `１０００`.
 * Returns null for anything else, including the ambiguous `1,000` and `1.000`.
 */
export function parseWholeNumber(text: string): number | null {
  const plain = plainSpelling(text);
  if (!WHOLE_NUMBER.test(plain)) return null;
  const value = Number(plain.replaceAll("_", ""));
  return Number.isSafeInteger(value) ? value : null;
}
