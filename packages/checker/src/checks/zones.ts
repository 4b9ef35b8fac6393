import { countWhile } from "../model/binary-search.ts";
import { isLeftOut } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import type { OperationTable } from "../model/terms.ts";
import { ABSENT, NO_REVISION, TERM_EFFECT, TERM_GUARD } from "../model/terms.ts";

/**
 * - `order`: a valid order of the operations provably exists.
 * - `none`: no valid order exists, and the operations in `rows` are enough to show it.
 * - `notApplicable`: this check cannot decide.
 */
export type ZonesOutcome =
  | { readonly kind: "order" }
  | { readonly kind: "none"; readonly rows: readonly number[] }
  | { readonly kind: "notApplicable" };

/** The interval spanned by one value's write and reads. */
interface Zone {
  /** The earliest end time among the value's write and reads. */
  firstEnd: number;
  firstEndRow: number;
  /** The latest call time among the value's write and reads. */
  lastCall: number;
  lastCallRow: number;
  writer: number;
}

/** The `writer` of the key's initial value. */
const INITIAL_WRITER = -2;
const NO_ROW = -1;

/**
 * Decides a key that has only reads and unconditional puts of unique values (Gibbons & Korach,
 * "Testing shared memories", 1997). Each value has a zone: the interval between the earliest end
 * time and the latest call time of its operations. The zone is forward if the earliest end comes
 * first, and otherwise backward. The history is linearizable if and only if no read ends before its
 * write begins, no two forward zones overlap, and no backward zone lies within a forward one.
 */
export function checkZones(compiled: CompiledHistory, partition: Partition): ZonesOutcome {
  const zones = buildZones(compiled, partition);
  if (zones === null) return { kind: "notApplicable" };
  const { table } = compiled;
  for (const { writer, firstEnd, firstEndRow, lastCallRow } of zones) {
    if (writer === NO_ROW) return { kind: "none", rows: [lastCallRow] };
    if (writer === INITIAL_WRITER || firstEnd >= (table.call[writer] ?? 0)) continue;
    return { kind: "none", rows: [writer, firstEndRow] };
  }
  const conflict = findConflict(zones);
  if (conflict === null) {
    return { kind: hasRevisions(table, partition) ? "notApplicable" : "order" };
  }
  return { kind: "none", rows: conflict.flatMap((zone) => rowsOf(zone)) };
}

function rowsOf({ writer, firstEndRow, lastCallRow }: Zone): number[] {
  return [writer, firstEndRow, lastCallRow].filter((row) => row >= 0);
}

/** Finds two values, each of which would have to precede the other. */
function findConflict(zones: readonly Zone[]): readonly [Zone, Zone] | null {
  const forward = zones.filter((zone) => zone.firstEnd < zone.lastCall);
  forward.sort((a, b) => a.firstEnd - b.firstEnd);
  for (let at = 1; at < forward.length; at++) {
    const [before, after] = [forward[at - 1], forward[at]];
    if (before === undefined || after === undefined) break;
    if (after.firstEnd < before.lastCall) return [before, after];
  }
  for (const zone of zones) {
    if (zone.firstEnd < zone.lastCall) continue;
    const enclosing = lastBefore(forward, zone.lastCall);
    if (enclosing !== undefined && zone.firstEnd < enclosing.lastCall) return [enclosing, zone];
  }
  return null;
}

/** The last forward zone that starts before `time`: the only one that can contain it. */
function lastBefore(forward: readonly Zone[], time: number): Zone | undefined {
  return forward[countWhile(forward, (zone) => zone.firstEnd < time) - 1];
}

/** Returns null if the key has anything other than reads and puts of unique values. */
function buildZones(compiled: CompiledHistory, partition: Partition): Zone[] | null {
  const { table, initialValues } = compiled;
  const { firstRow, endRow, firstValue, endValue, firstCell, endCell } = partition;
  if (endCell - firstCell !== 1) return null;
  const zones: (Zone | undefined)[] = [];
  const absentZoneIndex = endValue - firstValue;
  const initial = initialValues[firstCell] ?? ABSENT;
  zones[initial === ABSENT ? absentZoneIndex : initial - firstValue] = {
    ...newZone(),
    firstEnd: -Infinity,
    writer: INITIAL_WRITER,
  };
  for (let row = firstRow; row < endRow; row++) {
    if (isLeftOut(table, row)) continue;
    if (!isSimpleReadOrWrite(table, row)) return null;
    const value = table.termValue[table.firstTerm[row] ?? 0] ?? 0;
    const zone = (zones[value === ABSENT ? absentZoneIndex : value - firstValue] ??= newZone());
    if (!extend(zone, table, row)) return null;
  }
  return zones.filter((zone) => zone !== undefined);
}

function newZone(): Zone {
  const rows = { firstEndRow: NO_ROW, lastCallRow: NO_ROW, writer: NO_ROW };
  return { firstEnd: Infinity, lastCall: -Infinity, ...rows };
}

/** Adds a row to a zone. Returns false for a second writer of the value, or a delete. */
function extend(zone: Zone, table: OperationTable, row: number): boolean {
  const term = table.firstTerm[row] ?? 0;
  if (table.termKind[term] === TERM_EFFECT) {
    if (zone.writer !== NO_ROW || (table.termValue[term] ?? 0) < 0) return false;
    zone.writer = row;
  }
  const end = table.end[row] ?? 0;
  const call = table.call[row] ?? 0;
  // On a tie, prefer the read. A write with an unknown outcome has no end time of its own: it was
  // given the end time of the read that observed it.
  if (end < zone.firstEnd || (end === zone.firstEnd && table.readOnly[row] === 1)) {
    zone.firstEnd = end;
    zone.firstEndRow = row;
  }
  if (call > zone.lastCall) {
    zone.lastCall = call;
    zone.lastCallRow = row;
  }
  return true;
}

/**
 * Whether the partition records any revisions. Zones ignore revisions, so for such a partition they
 * can prove a violation, but not linearizability.
 */
function hasRevisions(table: OperationTable, { firstRow, endRow }: Partition): boolean {
  const end = table.firstTerm[endRow] ?? 0;
  for (let term = table.firstTerm[firstRow] ?? 0; term < end; term++) {
    if (table.termRevision[term] !== NO_REVISION) return true;
  }
  return false;
}

/** Whether the row is known to have taken effect, and is a single read or write of one value. */
function isSimpleReadOrWrite(table: OperationTable, row: number): boolean {
  const term = table.firstTerm[row] ?? 0;
  if ((table.firstTerm[row + 1] ?? 0) !== term + 1 || table.required[row] !== 1) return false;
  if (table.rangeFrom[row] !== -1) return false;
  const kind = table.termKind[term];
  return (kind === TERM_GUARD || kind === TERM_EFFECT) && (table.termValue[term] ?? 0) >= ABSENT;
}
