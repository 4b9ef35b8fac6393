const DEPTH_MAX = 2000;

/**
 * `JSON.parse` with a nesting limit, for untrusted input. In Node.js 26.10, a syntax error inside
 * some ten thousand nested objects corrupts the heap and crashes the process.
 *
 * @throws SyntaxError, also for text that is nested too deeply.
 */
export function parseShallowJson(text: string): unknown {
  let depth = 0;
  let isInString = false;
  for (let at = 0; text.length > DEPTH_MAX && at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === "\\" ? 1 : 0;
    else if (character === "{" || character === "[") depth += 1;
    else if (character === "}" || character === "]") depth -= 1;
    if (depth > DEPTH_MAX) throw new SyntaxError(`it is nested more than ${DEPTH_MAX} levels deep`);
  }
  return JSON.parse(text);
}
