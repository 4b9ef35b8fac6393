const COLUMNS = 80;
/**
 * If less width than this is left for descriptions, they are placed below their labels (flags or
 * commands) instead of beside them.
 */
const DESCRIPTION_MIN_COLUMNS = 28;

/** An indented label, a gap, and its description. */
const ROW = /^( +\S.*? {2,})(\S.*)$/u;
/**
 * Matches the heading of a block of example commands. There, each description goes below its
 * command, so that the command's whole line can be pasted into a shell.
 */
const EXAMPLES = /^Examples:$/mu;

/**
 * Wraps help text to 80 columns: prose, indented rows of a label and its description, and indented
 * commands. This is done at run time, because the length of the program's name varies (`npx
 * quorate`).
 */
export function wrapHelp(text: string): string {
  return text
    .split("\n\n")
    .map((block) =>
      block.split("\n").every(fits) && !EXAMPLES.test(block) ? block : wrapBlock(block),
    )
    .join("\n\n");
}

function fits(line: string): boolean {
  return line.length <= COLUMNS;
}

function wrapBlock(block: string): string {
  // Join each line of prose that ends mid-sentence with the next line, so that the text can be
  // wrapped anew.
  const lines = block.replaceAll(/(?<=^\S.*[^.:\n])\n(?=\S)/gmu, " ").split("\n");
  const isDescriptionBelow =
    EXAMPLES.test(block) ||
    lines.some(
      (line) =>
        !fits(line) && (ROW.exec(line)?.[1]?.length ?? 0) > COLUMNS - DESCRIPTION_MIN_COLUMNS,
    );
  return lines.map((line) => wrapLine(line, isDescriptionBelow)).join("\n");
}

function wrapLine(line: string, isDescriptionBelow: boolean): string {
  const indent = " ".repeat(line.length - line.trimStart().length);
  const [, label, description = ""] = ROW.exec(line) ?? [];
  if (label !== undefined) {
    if (!isDescriptionBelow) return wrapWords(label, description, " ".repeat(label.length));
    const below = `${indent}    `;
    return `${wrapLine(label.trimEnd(), false)}\n${wrapWords(below, description, below)}`;
  }
  if (fits(line)) return line;
  return indent === ""
    ? wrapWords("", line, "")
    : wrapWords(indent, line.trim(), `${indent}  `, " \\");
}

/** Breaks `text` at spaces outside quotes. Each line but the last ends with `ending`. */
function wrapWords(start: string, text: string, indent: string, ending = ""): string {
  const [first = "", ...words] = text.match(/(?:"[^"]*"|(?<!\S)'[^']*'|\S)+/gu) ?? [];
  let [wrapped, line] = ["", start + first];
  for (const word of words) {
    if (fits(`${line} ${word}${ending}`)) line += ` ${word}`;
    else [wrapped, line] = [`${wrapped}${line}${ending}\n`, indent + word];
  }
  return wrapped + line;
}
