/** `decimal`: "800 kB", "1.5 MB". `binary`: "640 KiB", "1.2 GiB". `compact`, for table cells: "70M", "1.2G". */
export type ByteNotation = "decimal" | "binary" | "compact";

interface Unit {
  readonly suffix: string;
  readonly bytes: number;
  /** The smallest size that is shown in this unit. */
  readonly fromBytes: number;
  /** Numbers below this get one decimal place. */
  readonly showsDecimalBelow: number;
}

const UNITS: Readonly<Record<ByteNotation, readonly [Unit, ...Unit[]]>> = {
  decimal: [
    { suffix: " B", bytes: 1, fromBytes: 0, showsDecimalBelow: 0 },
    { suffix: " kB", bytes: 1e3, fromBytes: 1e3, showsDecimalBelow: 0 },
    { suffix: " MB", bytes: 1e6, fromBytes: 1e6, showsDecimalBelow: Infinity },
    { suffix: " GB", bytes: 1e9, fromBytes: 1e9, showsDecimalBelow: Infinity },
  ],
  binary: [
    { suffix: " KiB", bytes: 2 ** 10, fromBytes: 0, showsDecimalBelow: 10 },
    { suffix: " MiB", bytes: 2 ** 20, fromBytes: 1000 * 2 ** 10, showsDecimalBelow: 10 },
    { suffix: " GiB", bytes: 2 ** 30, fromBytes: 1000 * 2 ** 20, showsDecimalBelow: 10 },
    { suffix: " TiB", bytes: 2 ** 40, fromBytes: 1000 * 2 ** 30, showsDecimalBelow: 10 },
  ],
  compact: [
    { suffix: "M", bytes: 2 ** 20, fromBytes: 0, showsDecimalBelow: 0 },
    { suffix: "G", bytes: 2 ** 30, fromBytes: 2 ** 30, showsDecimalBelow: Infinity },
  ],
};

/** Formats a size for display, rounded to a suitable unit. */
export function formatBytes(sizeBytes: number, notation: ByteNotation): string {
  const units = UNITS[notation];
  const unit = units.findLast(({ fromBytes }) => sizeBytes >= fromBytes) ?? units[0];
  const size = sizeBytes / unit.bytes;
  return size.toFixed(size < unit.showsDecimalBelow ? 1 : 0) + unit.suffix;
}
