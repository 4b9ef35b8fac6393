/**
 * Matches one token of JavaScript source: a comment, string, number, name, arrow, or any other
 * character.
 */
const TOKEN =
  /\/\/.*|\/\*[^]*?\*\/|(["'`])(?:\\[^]|(?!\1)[^\\])*\1|\.?\d(?:e[+-]|[\w.])*|[\p{ID_Continue}$]+|=>|\S/giu;

/**
 * Matches a parameter whose default is a literal. `readParameters` has already reduced every number
 * to `0` and every string to `""`. The pattern allows `!`, because minifiers write `false` as `!1`.
 */
const PARAMETER_WITH_LITERAL_DEFAULT =
  /^[\p{ID_Continue}$]+=[!+-]*(?:true|false|NaN|Infinity|0|"")$/u;

/**
 * Whether it is safe to pass a context (the log entry's `index` and `timeMs`) as the second
 * argument of a user's `apply` function. Up to version 0.3, `apply` got only the command, so user
 * code may use the second parameter for its own purpose, as in `apply(command, dryRun = false)`.
 * Passing the context would silently turn `dryRun` on.
 *
 * The check inspects the function's source. The result is false only if the second parameter
 * defaults to a boolean, a number or a string, and the function does not visibly use it as the
 * context.
 */
export function takesContext(apply: object): boolean {
  const tokens = [...Function.prototype.toString.call(apply).matchAll(TOKEN)]
    .map(([token]) => token)
    .filter((token) => !/^\/[/*]/u.test(token));
  const [, secondParameter = ""] = readParameters(tokens);
  const [name = ""] = secondParameter.split("=");
  return !PARAMETER_WITH_LITERAL_DEFAULT.test(secondParameter) || usesAsContext(tokens, name);
}

/** Whether the source treats the parameter `name` as an object like the context. */
function usesAsContext(tokens: readonly string[], name: string): boolean {
  const escapedName = name.replaceAll("$", "[$]");
  const variable = String.raw`(?<![\p{ID_Continue}$]|\. ?)${escapedName}`;
  const field = String.raw`\b(?:index|timeMs)\b`;
  const patterns = [
    // x.index, x?.index, x["index"]
    String.raw`${variable}(?:[ ?]*\. ?| (?:\? \. )?\[ ["'])${field}`,
    // const { index } = x
    String.raw`\{[^{}]*${field}[^{}]*\} = ${variable} (?!\? [^?]|[=!] =)`,
    // x || {}, x ?? {}, x ? x : {}, in a function that mentions a field of the context
    String.raw`^(?=[^]*${field})[^]*${variable} (?:\| \||\? \?|\? ${variable} :) \{`,
    // { ...x }
    String.raw`\. \. \. ${escapedName} (?:,[^()[\]{]*)?\}`,
  ];
  return new RegExp(patterns.join("|"), "u").test(tokens.join(" "));
}

/**
 * The parameters in a function's source, without spaces, and with each literal reduced to `0` or
 * `""`.
 */
function readParameters(tokens: readonly string[]): string[] {
  const parameters: string[] = [];
  let current = "";
  let depth = 0;
  for (const token of tokens) {
    if (depth === 0 && token === "=>") break;
    if (depth === 1 && token === ")") return [...parameters, current];
    if (/^[([{]/u.test(token)) depth += 1;
    if (/^[)\]}]/u.test(token)) depth -= 1;
    if (depth === 1 && token === ",") {
      parameters.push(current);
      current = "";
    } else current += token.replace(/^\.?\d.*/u, "0").replace(/^["'`][^]+/u, '""');
  }
  return [];
}
