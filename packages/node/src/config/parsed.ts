/** The result of parsing one setting: its value, or the problem and a remedy. */
export type Parsed<T> =
  | { readonly kind: "value"; readonly value: T }
  | { readonly kind: "fault"; readonly problem: string; readonly remedy: string };

/** Formats a value for an error message: short, and on one line. */
export function show(raw: unknown): string {
  const text = raw === undefined ? "nothing" : stringify(raw);
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}

function stringify(raw: unknown): string {
  if (typeof raw === "bigint") return `${raw}n`;
  if (typeof raw === "function" || typeof raw === "symbol") return `a ${typeof raw}`;
  try {
    return JSON.stringify(raw);
  } catch {
    return "an object that refers to itself";
  }
}
