import { parseShallowJson } from "./shallow-json.ts";

/**
 * Matches a trailing comma in an array or object. It also matches whole strings, so that commas
 * inside them are skipped. A string's closing quote is optional to avoid quadratic time: otherwise
 * an unterminated string would fail to match, and be scanned again from each escaped quote in it.
 */
const STRING_OR_TRAILING_COMMA = /"(?:[^"\\]|\\.)*"?|,(?=\s*[\]}])/gsu;

/** Parses hand-edited JSON, which may have trailing commas. @throws SyntaxError. */
export function parseLenientJson(text: string): unknown {
  try {
    return parseShallowJson(text);
  } catch (error) {
    try {
      return parseShallowJson(
        text.replace(STRING_OR_TRAILING_COMMA, (found) => (found === "," ? "" : found)),
      );
    } catch {
      throw error;
    }
  }
}
