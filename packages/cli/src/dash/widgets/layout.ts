/** Splits `total` cells into `parts` nearly equal shares, the larger ones first. */
export function shares(total: number, parts: number): number[] {
  return Array.from({ length: parts }, (_, at) => Math.floor((total + parts - 1 - at) / parts));
}

/** Puts blocks of equal height side by side. The lines of a block must all be equally wide. */
export function beside(...blocks: readonly (readonly string[])[]): string[] {
  return (blocks[0] ?? []).map((_, row) => blocks.map((block) => block[row] ?? "").join(""));
}

/** `count` empty lines; none if `count` is negative. */
export function blanks(count: number): readonly string[] {
  return Array.from({ length: Math.max(0, count) }, () => "");
}
