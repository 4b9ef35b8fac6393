import type { LogIndex, OriginId } from "@quorate/wire";
import { isIdentifier } from "@quorate/wire";
import type {
  ArchiveLister,
  ArchivePart,
  ArchivePoint,
  ArchiveProblem,
  SegmentHeader,
} from "@quorate/wire/backup";
import {
  BackupDecoder,
  BackupError,
  decodeSegment,
  headName,
  inFolder,
  listFulls,
  listGroups,
  listSegments,
  parseLineageName,
} from "@quorate/wire/backup";

/**
 * Read-only access to the directory or bucket that stores a backup archive. The folder name `..`
 * refers to the parent of the archive's root. Reading an object that exists but is unreadable
 * throws a BackupError.
 */
export interface ArchiveSource extends ArchiveLister {
  /** The last component of the path of the archive's root. */
  readonly rootName: string;
  /** Null if the object is missing. */
  get(name: string): Promise<Uint8Array | null>;
  /** Yields nothing if the object is missing. One stream is open at a time. */
  stream(name: string): AsyncIterable<Uint8Array>;
}

/**
 * A cluster's history from one init, restore or recovery until the next. Each of those operations
 * gives the cluster a new origin id. In an archive, each lineage has a folder with full backups,
 * log segments, and an object named `head`, which records the archiver's progress.
 */
export interface Lineage {
  readonly folder: string;
  readonly name: string;
  /** The origin ids of the earlier lineages that this one has superseded. */
  readonly replaces: readonly OriginId[];
  readonly head: SegmentHeader | ArchiveProblem;
  readonly fullBackups: readonly ArchivePart[];
  /** The highest revision and time in its head, full backups and log segments. */
  readonly end: ArchivePoint;
}

/**
 * Finds the lineages under `folder`, which may be the archive's root, one cluster's folder, or a
 * lineage's own folder.
 */
export async function findLineages(
  source: ArchiveSource,
  folder = "",
  depth = 2,
): Promise<Lineage[]> {
  const entries = [];
  for await (const entry of source.list(folder)) entries.push(entry);
  const hasHead = entries.some(({ name, isFolder }) => name === "head" && !isFolder);
  const hasDataFolders = entries.some(({ name }) => name === "full" || name === "log");
  const lineage = hasHead || hasDataFolders ? await readLineage(source, folder, hasHead) : null;
  if (lineage !== null) return [lineage];
  const lineages: Lineage[] = [];
  for (const { name, isFolder } of depth === 0 ? [] : entries) {
    if (!isFolder || !isIdentifier(name)) continue;
    lineages.push(...(await findLineages(source, inFolder(folder, name), depth - 1)));
  }
  return lineages;
}

/**
 * The lineages that came after `lineage` through restores, recoveries and forks, newest first. A
 * fork is a lineage that begins when the cluster's log diverges from the archived log. It has the
 * same origin as its predecessor, and a higher fork number.
 */
export function successorsOf(lineage: Lineage, allLineages: readonly Lineage[]): Lineage[] {
  const successors = new Set([lineage]);
  // A lineage lists only its last few predecessors, so compute the transitive closure. The loop
  // also visits the lineages that it adds.
  for (const earlier of successors) {
    const { origin, fork } = parseLineageName(earlier.name);
    for (const other of allLineages) {
      const parsed = parseLineageName(other.name);
      if (parsed.origin === origin ? parsed.fork > fork : other.replaces.includes(origin)) {
        successors.add(other);
      }
    }
  }
  successors.delete(lineage);
  return [...successors].toSorted((left, right) => right.end.revision - left.end.revision);
}

export function maxPoint(points: readonly ArchivePoint[]): ArchivePoint {
  return {
    revision: points.reduce((max, { revision }) => Math.max(max, revision), 0),
    timeMs: points.reduce((max, { timeMs }) => Math.max(max, timeMs), 0),
  };
}

/** Describes an archive object that failed verification with a BackupError. Rethrows other errors. */
export function toProblem(name: string, index: LogIndex, error: unknown): ArchiveProblem {
  if (!(error instanceof BackupError)) throw error;
  const problem = { name, index, what: error.message };
  return error.code === "unsupportedVersion" ? { ...problem, isNewerFormat: true } : problem;
}

export function damagedError(what: string): BackupError {
  return new BackupError("damaged", what);
}

async function readLineage(
  source: ArchiveSource,
  folder: string,
  hasHead: boolean,
): Promise<Lineage | null> {
  // Read the head before listing the folders. The archiver writes the head last, so the listings
  // then include everything that the head refers to.
  const head = await readHead(source, folder, hasHead);
  const fullBackups = await listFulls(source, folder);
  const groups = await listGroups(source, folder);
  if (!hasHead && fullBackups.length === 0 && groups.length === 0) return null;
  const ends = [maxPoint(fullBackups), ...("what" in head ? [] : [head])];
  // Log segments are stored in subfolders, called groups. The newest entries may not be in the last
  // group. That happens if one archiver stalls, another takes over and stores later entries, and
  // the first then resumes and creates a group. So check the last three groups.
  for (const group of groups.slice(-3)) {
    ends.push(maxPoint(await listSegments(source, folder, group)));
  }
  const commonFields = { folder, head, fullBackups, end: maxPoint(ends) };
  if (!("what" in head)) return { ...commonFields, name: head.history, replaces: head.replaces };
  const name = folder === "" ? source.rootName : baseName(folder);
  return { ...commonFields, name, replaces: await readReplacedOrigins(source, fullBackups.at(-1)) };
}

async function readHead(
  source: ArchiveSource,
  folder: string,
  hasHead: boolean,
): Promise<SegmentHeader | ArchiveProblem> {
  const name = headName(folder);
  try {
    const bytes = hasHead ? await source.get(name) : null;
    if (bytes === null) throw damagedError("it is missing");
    const { header, entries } = decodeSegment(bytes);
    if (entries.length > 0) throw damagedError("it is a segment");
    // `header.history` is the lineage's name. If the folder's name differs, the lineage was copied
    // under another name.
    if (folder === "" || header.history === baseName(folder)) return header;
    throw damagedError(`it belongs to the lineage ${header.history}`);
  } catch (error) {
    const problem = toProblem(name, Infinity, error);
    return { ...problem, what: `${problem.what}; without it, the newest changes may be missing` };
  }
}

async function readReplacedOrigins(
  source: ArchiveSource,
  fullBackup: ArchivePart | undefined,
): Promise<readonly OriginId[]> {
  const decoder = new BackupDecoder();
  try {
    for await (const chunk of fullBackup === undefined ? [] : source.stream(fullBackup.name)) {
      decoder.write(chunk);
      if (decoder.header !== null) return decoder.header.replaces;
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
  }
  return [];
}

function baseName(folder: string): string {
  return folder.slice(folder.lastIndexOf("/") + 1);
}
