/** Comments, strings, numbers, names, an arrow, and any other character. */
const TOKEN =
  /\/\/.*|\/\*[^]*?\*\/|(["'`])(?:\\[^]|(?!\1)[^\\])*\1|\.?\d(?:e[+-]|[\w.])*|[\p{ID_Continue}$]+|=>|\S/giu;

/** A name whose default is a literal. Minifiers write `false` as `!1`. */
const PRIMITIVE_DEFAULT = /^[\p{ID_Continue}$]+=[!+-]*(?:true|false|NaN|Infinity|0|"")$/u;

/**
 * Whether an application's `apply` can be passed the command's context as its second argument. Up
 * to version 0.3 it got only one, so a program could use the second parameter itself, as in
 * `apply(command, dryRun = false)`. Passing the context there would silently change its state. Such
 * use is detected only if the parameter's default is a boolean, a number or a string.
 */
export function takesContext(apply: object): boolean {
  const [, second = ""] = readParameters(Function.prototype.toString.call(apply));
  return !PRIMITIVE_DEFAULT.test(second);
}

/** The parameters in a function's source, without spaces, and with each literal reduced to `0` or `""`. */
function readParameters(source: string): string[] {
  const parameters: string[] = [];
  let current = "";
  let depth = 0;
  for (const [token] of source.matchAll(TOKEN)) {
    if (/^\/[/*]/u.test(token)) continue;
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
