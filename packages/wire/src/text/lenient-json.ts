import { parseShallowJson } from "./shallow-json.ts";

/**
 * Matches a JSON string, or a trailing comma in an array or object. The closing quote is optional,
 * because an unterminated string would otherwise be rescanned from each escaped quote in it.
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
