const COLUMNS = 80;
/**
 * If less width than this is left for descriptions, they are placed below their labels (flags or
 * commands) instead of beside them.
 */
const DESCRIPTION_MIN_COLUMNS = 28;

/** An indented label, a gap, and its description. */
const LABELED_ROW_PATTERN = /^( +\S.*? {2,})(\S.*)$/u;
/**
 * Matches the heading of a block of example commands. There, each description goes below its
 * command, so that the command's whole line can be pasted into a shell.
 */
const EXAMPLES_HEADING_PATTERN = /^Examples:$/mu;

/**
 * Wraps help text to 80 columns. It handles prose, indented commands, and indented rows that have a
 * label and a description. The text cannot be wrapped in advance, because the program's name may be
 * `quorate` or something longer, such as `npx quorate`.
 */
export function wrapHelp(text: string): string {
  return text
    .split("\n\n")
    .map((block) =>
      block.split("\n").every(fits) && !EXAMPLES_HEADING_PATTERN.test(block)
        ? block
        : wrapBlock(block),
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
    EXAMPLES_HEADING_PATTERN.test(block) ||
    lines.some(
      (line) =>
        !fits(line) &&
        (LABELED_ROW_PATTERN.exec(line)?.[1]?.length ?? 0) > COLUMNS - DESCRIPTION_MIN_COLUMNS,
    );
  return lines.map((line) => wrapLine(line, isDescriptionBelow)).join("\n");
}

function wrapLine(line: string, isDescriptionBelow: boolean): string {
  const indent = " ".repeat(line.length - line.trimStart().length);
  const [, label, description = ""] = LABELED_ROW_PATTERN.exec(line) ?? [];
  if (label !== undefined) {
    if (!isDescriptionBelow) return wrapWords(label, description, " ".repeat(label.length));
    const descriptionIndent = `${indent}    `;
    return `${wrapLine(label.trimEnd(), false)}\n${wrapWords(descriptionIndent, description, descriptionIndent)}`;
  }
  if (fits(line)) return line;
  return indent === ""
    ? wrapWords("", line, "")
    : wrapWords(indent, line.trim(), `${indent}  `, " \\");
}

/** Breaks `text` at spaces outside quotes. Each line but the last ends with `continuationSuffix`. */
function wrapWords(
  firstLinePrefix: string,
  text: string,
  indent: string,
  continuationSuffix = "",
): string {
  const [first = "", ...words] = text.match(/(?:"[^"]*"|(?<!\S)'[^']*'|\S)+/gu) ?? [];
  let [wrapped, line] = ["", firstLinePrefix + first];
  for (const word of words) {
    if (fits(`${line} ${word}${continuationSuffix}`)) line += ` ${word}`;
    else [wrapped, line] = [`${wrapped}${line}${continuationSuffix}\n`, indent + word];
  }
  return wrapped + line;
}
