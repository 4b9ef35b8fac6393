/** Draws a fraction from 0 to 1 as a bar `columns` wide. */
export function gauge(part: number, columns: number): string {
  const full = Math.round(Math.min(1, Math.max(0, part)) * columns);
  return "━".repeat(full) + "·".repeat(columns - full);
}
