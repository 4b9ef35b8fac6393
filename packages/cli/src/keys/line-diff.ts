export interface DiffLine {
  /** `…` stands for unchanged lines that are left out. */
  readonly sign: "-" | "+" | " " | "…";
  readonly text: string;
}

/** Unchanged lines shown around a change. */
const CONTEXT_LINES = 2;
/**
 * The limit on line comparisons, which bounds time and memory. A changed block that would need more
 * is shown as entirely replaced.
 */
const COMPARISONS_MAX = 4_000_000;

/** The lines that were removed and added, with a little context. Empty if the two are equal. */
export function lineDiff(before: readonly string[], after: readonly string[]): DiffLine[] {
  const shorterLength = Math.min(before.length, after.length);
  let commonPrefixLength = 0;
  while (
    commonPrefixLength < shorterLength &&
    before[commonPrefixLength] === after[commonPrefixLength]
  ) {
    commonPrefixLength += 1;
  }
  if (commonPrefixLength === before.length && commonPrefixLength === after.length) return [];
  let commonSuffixLength = 0;
  while (
    commonPrefixLength + commonSuffixLength < shorterLength &&
    before.at(-1 - commonSuffixLength) === after.at(-1 - commonSuffixLength)
  ) {
    commonSuffixLength += 1;
  }
  const lines = [
    ...withSign(" ", before.slice(0, commonPrefixLength)),
    ...diffBlocks(
      before.slice(commonPrefixLength, before.length - commonSuffixLength),
      after.slice(commonPrefixLength, after.length - commonSuffixLength),
    ),
    ...withSign(" ", before.slice(before.length - commonSuffixLength)),
  ];
  const isShown = (lineIndex: number): boolean =>
    lines
      .slice(Math.max(0, lineIndex - CONTEXT_LINES), lineIndex + CONTEXT_LINES + 1)
      .some(({ sign }) => sign !== " ");
  return lines.flatMap((line, lineIndex): DiffLine[] => {
    if (isShown(lineIndex)) return [line];
    return lineIndex === 0 || isShown(lineIndex - 1) ? [{ sign: "…", text: "" }] : [];
  });
}

function withSign(sign: DiffLine["sign"], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ sign, text }));
}

/** Diffs two blocks of lines, using their longest common subsequence as the unchanged lines. */
function diffBlocks(before: readonly string[], after: readonly string[]): DiffLine[] {
  if (before.length * after.length > COMPARISONS_MAX) {
    return [...withSign("-", before), ...withSign("+", after)];
  }
  const width = after.length + 1;
  const commonSubsequenceLengths = new Uint16Array((before.length + 1) * width);
  const commonLength = (beforeIndex: number, afterIndex: number): number =>
    commonSubsequenceLengths[beforeIndex * width + afterIndex] ?? 0;
  for (let beforeIndex = before.length - 1; beforeIndex >= 0; beforeIndex--) {
    for (let afterIndex = after.length - 1; afterIndex >= 0; afterIndex--) {
      commonSubsequenceLengths[beforeIndex * width + afterIndex] =
        before[beforeIndex] === after[afterIndex]
          ? commonLength(beforeIndex + 1, afterIndex + 1) + 1
          : Math.max(
              commonLength(beforeIndex + 1, afterIndex),
              commonLength(beforeIndex, afterIndex + 1),
            );
    }
  }
  const lines: DiffLine[] = [];
  let [beforeIndex, afterIndex] = [0, 0];
  while (beforeIndex < before.length && afterIndex < after.length) {
    const isKept = before[beforeIndex] === after[afterIndex];
    const sign = isKept
      ? " "
      : commonLength(beforeIndex + 1, afterIndex) >= commonLength(beforeIndex, afterIndex + 1)
        ? "-"
        : "+";
    lines.push({ sign, text: (sign === "+" ? after[afterIndex] : before[beforeIndex]) ?? "" });
    if (sign !== "+") beforeIndex += 1;
    if (sign !== "-") afterIndex += 1;
  }
  return [
    ...lines,
    ...withSign("-", before.slice(beforeIndex)),
    ...withSign("+", after.slice(afterIndex)),
  ];
}
