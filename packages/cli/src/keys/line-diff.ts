export interface DiffLine {
  /** `…` stands for unchanged lines that are left out. */
  readonly sign: "-" | "+" | " " | "…";
  readonly text: string;
}

/** Unchanged lines shown around a change. */
const CONTEXT = 2;
/**
 * The limit on line comparisons, which bounds time and memory. A changed block that would need more
 * is shown as entirely replaced.
 */
const COMPARISONS_MAX = 4_000_000;

/** The lines that were removed and added, with a little context. Empty if the two are equal. */
export function lineDiff(before: readonly string[], after: readonly string[]): DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head += 1;
  if (head === before.length && head === after.length) return [];
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const lines = [
    ...withSign(" ", before.slice(0, head)),
    ...edits(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    ...withSign(" ", before.slice(before.length - tail)),
  ];
  const isShown = (at: number): boolean =>
    lines.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(({ sign }) => sign !== " ");
  return lines.flatMap((line, at): DiffLine[] => {
    if (isShown(at)) return [line];
    return at === 0 || isShown(at - 1) ? [{ sign: "…", text: "" }] : [];
  });
}

function withSign(sign: DiffLine["sign"], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ sign, text }));
}

/** Diffs two blocks of lines, using their longest common subsequence as the unchanged lines. */
function edits(before: readonly string[], after: readonly string[]): DiffLine[] {
  if (before.length * after.length > COMPARISONS_MAX) {
    return [...withSign("-", before), ...withSign("+", after)];
  }
  const width = after.length + 1;
  const lengths = new Uint16Array((before.length + 1) * width);
  const commonLength = (from: number, to: number): number => lengths[from * width + to] ?? 0;
  for (let from = before.length - 1; from >= 0; from--) {
    for (let to = after.length - 1; to >= 0; to--) {
      lengths[from * width + to] =
        before[from] === after[to]
          ? commonLength(from + 1, to + 1) + 1
          : Math.max(commonLength(from + 1, to), commonLength(from, to + 1));
    }
  }
  const lines: DiffLine[] = [];
  let [from, to] = [0, 0];
  while (from < before.length && to < after.length) {
    const isKept = before[from] === after[to];
    const sign = isKept
      ? " "
      : commonLength(from + 1, to) >= commonLength(from, to + 1)
        ? "-"
        : "+";
    lines.push({ sign, text: (sign === "+" ? after[to] : before[from]) ?? "" });
    if (sign !== "+") from += 1;
    if (sign !== "-") to += 1;
  }
  return [...lines, ...withSign("-", before.slice(from)), ...withSign("+", after.slice(to))];
}
