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
 * still have a value that only it had, such as an id. An item was removed if no new one may be it.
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
    const owner = soleOf(ownersOf(written[at]).filter((one) => gone.has(one)));
    if (owner === undefined || successors[owner] !== null) continue;
    if (owner !== at && !isPartOf(written[at], stored[owner])) continue;
    successors[owner] = written[at];
    unpaired.delete(at);
  }
  for (const at of suspectsOf(stored, known, written, unpaired).intersection(gone)) {
    successors[at] ??= undefined;
  }
  return successors;
}

function soleOf(indexes: readonly number[]): number | undefined {
  return new Set(indexes).size === 1 ? indexes[0] : undefined;
}

/** An item that looks new may be the one whose index or unique value it has, or one without such a value. */
function suspectsOf(
  stored: readonly unknown[],
  known: readonly unknown[],
  written: readonly unknown[],
  newIndexes: ReadonlySet<number>,
): Set<number> {
  if (newIndexes.size === 0) return new Set();
  const storedOwnersOf = indexOwners(stored);
  const knownOwnersOf = indexOwners(known);
  const ownersOf = (item: unknown): number[] => [...storedOwnersOf(item), ...knownOwnersOf(item)];
  return new Set([
    ...newIndexes,
    ...[...newIndexes].flatMap((at) => ownersOf(written[at])),
    ...known.keys().filter((at) => knownOwnersOf(known[at]).length === 0),
  ]);
}

/** Recognises an unchanged item where the schema has sorted or filtered the list. */
function isPartOf(item: unknown, stored: unknown): boolean {
  if (!isFields(item) || !isFields(stored)) return false;
  return Object.entries(item).every(([name, value]) => textOf(value) === textOf(stored[name]));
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

/** A schema may have made a bigint, or a cycle. The text of a cycle is empty, and matches no written item. */
function textOf(value: unknown): string {
  try {
    return JSON.stringify(value, (_, part: unknown) =>
      typeof part === "bigint" ? String(part) : part,
    );
  } catch {
    return "";
  }
}
