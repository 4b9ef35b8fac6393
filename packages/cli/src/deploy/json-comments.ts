/*
 * Carries the comments of a hand-edited JSON file over to its new text. jsonc-parser's edits are not
 * used, because they delete or move the comment that follows the previous field.
 */

const TOKEN = /(?<comment>\/\/.*|\/\*[^]*?\*\/)|(?<string>"(?:[^"\\]|\\.)*")|[{}:\n]/gu;

/** A comment, or a place that one can belong to: a field's name, or a brace. */
type Mark = { readonly line: number } & ({ readonly comment: string } | { readonly place: string });

/**
 * Returns `fresh`, which must have one field a line, with every comment of `edited`. A comment stays
 * above or beside its field. If that field is gone, it goes above the next one.
 */
export function withCommentsOf(edited: string, fresh: string): string {
  const lines = fresh.trimEnd().split("\n");
  const lineByPlace = new Map(
    marksOf(fresh).flatMap((mark) => ("place" in mark ? [[mark.place, mark.line] as const] : [])),
  );
  const above = new Map<number, string[]>();
  const beside = new Map<number, string>();
  const waiting: string[] = [];
  let previous = { oldLine: -1, newLine: -1 };
  for (const mark of marksOf(edited)) {
    if ("comment" in mark) {
      const isBeside = mark.line === previous.oldLine && !beside.has(previous.newLine);
      if (isBeside) beside.set(previous.newLine, mark.comment);
      else waiting.push(mark.comment);
      continue;
    }
    const newLine = lineByPlace.get(mark.place);
    previous =
      newLine === undefined ? { oldLine: -1, newLine: -1 } : { oldLine: mark.line, newLine };
    if (newLine !== undefined) above.getOrInsert(newLine, []).push(...waiting.splice(0));
  }
  const commented = lines.flatMap((line, at) => {
    const indent = " ".repeat(line.search(/\S/u) + (/^\s*\}/u.test(line) ? 2 : 0));
    const comments = (above.get(at) ?? []).map((comment) => indent + comment);
    return [...comments, beside.has(at) ? `${line} ${beside.get(at)}` : line];
  });
  return `${[...commented, ...waiting].join("\n")}\n`;
}

function* marksOf(text: string): Generator<Mark, undefined> {
  /** The names of the fields that hold the open objects. */
  const path: string[] = [];
  let lastString = "";
  let line = 0;
  for (const { 0: token, groups = {} } of text.matchAll(TOKEN)) {
    if (groups["comment"] !== undefined) yield { line, comment: token };
    else if (groups["string"] !== undefined) lastString = token;
    else if (token === ":") yield { line, place: path.join("") + lastString };
    else if (token !== "\n") {
      if (token === "{") path.push(lastString);
      yield { line, place: path.join("") + token };
      if (token === "}") path.pop();
    }
    line += token.split("\n").length - 1;
  }
}
