/*
 * Tells what became of each item of a list in an update, by the items' values alone. An index proves
 * nothing, because the list may have been sorted or filtered: one user would get another's fields.
 */

/** An object or an array. */
export type Fields = Readonly<Record<string, unknown>>;

export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

/** Whether the schema has left each item at its index. */
export function areAligned(stored: readonly unknown[], read: readonly unknown[]): boolean {
  if (stored.length !== read.length) return false;
  const ownersOf = indexOwners(stored);
  return read.every((item, at) => ownersOf(item).every((owner) => owner === at));
}

/**
 * For each stored item: the written one that it became, null if it was removed, or undefined if that is in
 * doubt. An unchanged item is found wherever it has moved. A changed one must be at its old index, and
 * still have a value that only it had, such as an id.
 *
 * @param read the items as the schema gave them, or undefined if that is unknown.
 */
export function pairItems(
  stored: readonly unknown[],
  read: readonly unknown[] | undefined,
  written: readonly unknown[],
): unknown[] {
  const known = read ?? stored;
  const successors: unknown[] = stored.map(() => null);
  const unpaired = new Set(written.keys().filter((at) => isFields(written[at])));
  const writtenByText = Map.groupBy(unpaired, (at) => textOf(written[at]));
  const gone = new Set<number>();
  for (const [text, equals] of Map.groupBy(known.keys(), (at) => textOf(known[at]))) {
    const found = writtenByText.get(text) ?? [];
    const isInDoubt = isUnclearWhichRemain(
      equals.map((at) => stored[at]),
      found.length,
    );
    for (const [rank, at] of equals.entries()) {
      const writtenAt = found[rank];
      if (isInDoubt) successors[at] = undefined;
      else if (writtenAt === undefined) gone.add(at);
      else successors[at] = written[writtenAt];
      if (writtenAt !== undefined) unpaired.delete(writtenAt);
    }
  }
  const ownersOf = indexOwners(known);
  for (const at of unpaired) {
    const owners = ownersOf(written[at]).filter((owner) => gone.has(owner));
    if (owners.length === 0 || owners.some((owner) => owner !== at)) continue;
    successors[at] = written[at];
    unpaired.delete(at);
  }
  // Any item that looks new may be one that looks removed.
  if (unpaired.size > 0) for (const at of gone) successors[at] ??= undefined;
  return successors;
}

/** Of stored items that look alike through the schema, any may be one that has gone. */
function isUnclearWhichRemain(items: readonly unknown[], remainingCount: number): boolean {
  if (remainingCount === 0 || remainingCount >= items.length) return false;
  return new Set(items.map(textOf)).size > 1;
}

/** Returns a function that lists the indexes of the items which alone have one of a given item's values. */
function indexOwners(items: readonly unknown[]): (item: unknown) => number[] {
  const owners = new Map<string, number | null>();
  for (const [at, item] of items.entries()) {
    for (const mark of marksOf(item)) owners.set(mark, owners.has(mark) ? null : at);
  }
  return (item) => marksOf(item).flatMap((mark) => owners.get(mark) ?? []);
}

/** An item's fields as text, except those with too few possible values to identify it. */
function marksOf(item: unknown): string[] {
  if (!isFields(item)) return [];
  return Object.entries(item)
    .filter(([, value]) => typeof value !== "boolean" && value !== null && value !== undefined)
    .map((field) => textOf(field));
}

/** A schema may have made a bigint, on which `JSON.stringify` would throw. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    typeof part === "bigint" ? String(part) : part,
  );
}
