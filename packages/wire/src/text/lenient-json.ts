import { parseShallowJson } from "./shallow-json.ts";

/**
 * Matches a trailing comma in an array or object. It also matches whole strings, so that commas
 * inside them are skipped. A string's closing quote is optional to avoid quadratic time: otherwise
 * an unterminated string would fail to match, and be scanned again from each escaped quote in it.
 */
const STRING_OR_TRAILING_COMMA = /"(?:[^"\\]|\\.)*"?|,(?=\s*[\]}])/gsu;

/** In valid JSON, matches a brace, or a string with the colon that makes it a key. */
const BRACE_OR_STRING = /[{}]|("(?:[^"\\]|\\.)*")(\s*:)?/gsu;

export class RepeatedKeyError extends SyntaxError {}

/**
 * Parses hand-edited JSON, which may have trailing commas.
 * @throws SyntaxError, or RepeatedKeyError where `JSON.parse` would silently drop a value.
 */
export function parseLenientJson(text: string): unknown {
  const value = parseWithTrailingCommas(text);
  const openObjects: Set<unknown>[] = [];
  for (const [token, string = "", colon] of text.matchAll(BRACE_OR_STRING)) {
    if (token === "{") openObjects.push(new Set());
    if (token === "}") openObjects.pop();
    if (colon === undefined) continue;
    const [keys, key] = [openObjects.at(-1), parseShallowJson(string)];
    if (keys?.has(key) === true) throw new RepeatedKeyError(`it names ${string} twice`);
    keys?.add(key);
  }
  return value;
}

function parseWithTrailingCommas(text: string): unknown {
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
