import { CommandError } from "../shell/errors.ts";
import { counted, type DecodedKeys } from "./import-formats.ts";
import { invalidAt, type NumberedKey } from "./read-keys.ts";
import { checkedKey, InvalidLineError, utf8Of } from "./record-line.ts";

/** A string, a punctuation mark, or a number or keyword. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]|[^\s"{}[\]:,]+/gu;

/**
 * Decodes a JSON object: each field is a key. A string is stored as its text, and any other value as
 * JSON. It reads the text, because `JSON.parse` rounds large numbers and hides repeated fields.
 *
 * @param text valid JSON.
 * @param flatten whether the fields of a nested object become keys of their own, joined with `/`.
 * @throws CommandError `usage`.
 */
export function decodePlainJson(text: string, flatten: boolean): DecodedKeys {
  const tokens = text.matchAll(TOKEN);
  const next = (): string => tokens.next().value?.[0] ?? "";
  if (next() !== "{") {
    throw new CommandError("usage", 'the input is not a JSON object such as {"a": "1"}');
  }
  const keys = new Map<string, NumberedKey>();
  let nested = 0;
  /** For each open object, the prefix of its keys. */
  const prefixes = [""];
  let previous = "{";
  while (prefixes.length > 0) {
    const token = next();
    const prefix = prefixes.at(-1) ?? "";
    let first = token;
    if (token === "}") {
      prefixes.pop();
      // An empty object has no field that could stand for it.
      if (previous === "{" && prefixes.length > 0) add(keys, prefix.slice(0, -1), "{}");
    } else if (token !== ",") {
      const name = prefix + String(JSON.parse(token));
      next(); // the colon
      first = next();
      if (flatten && first === "{") prefixes.push(`${name}/`);
      else add(keys, name, valueText(first, next));
      if (!flatten && first === "{") nested += 1;
    }
    previous = flatten ? first : token;
  }
  const advice = "add --flatten for one key per field";
  const notes =
    nested > 0 ? [`stored as JSON: ${counted(nested, "nested object")}; ${advice}`] : [];
  return { keys: [...keys.values()], notes };
}

/** Reads the value that begins with `first`. */
function valueText(first: string, next: () => string): string {
  if (first.startsWith('"')) return String(JSON.parse(first));
  let text = "";
  let depth = 0;
  for (let token = first; ; token = next()) {
    text += token;
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (depth === 0) return text;
  }
}

function add(keys: Map<string, NumberedKey>, name: string, value: string): void {
  try {
    if (keys.has(name)) throw new InvalidLineError("occurs twice: remove one of its values");
    const key = checkedKey(utf8Of("key", name), utf8Of("value", value), false);
    keys.set(name, { ...key, line: keys.size + 1 });
  } catch (error) {
    if (!(error instanceof InvalidLineError)) throw error;
    throw invalidAt(`the field ${JSON.stringify(name.slice(0, 60))}`, error);
  }
}
