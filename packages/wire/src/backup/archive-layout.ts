/*
 * A backup archive is a directory or bucket to which an archiver process keeps copying a cluster's
 * data (since 0.3; docs/reference/backup-file.md). A cluster's history begins anew when the cluster
 * is created, restored or recovered. Each such history is called a lineage, and has its own folder
 * with these objects:
 *
 * - `CLUSTER/LINEAGE/head`: records the archiver's progress.
 * - `CLUSTER/LINEAGE/full/INDEX-REVISION-TIME.snap`: a full backup.
 * - `CLUSTER/LINEAGE/log/GROUP/FIRST-INDEX-REVISION-TIME.seg`: a segment, which holds log entries
 * FIRST to INDEX.
 *
 * GROUP is a folder of segments, named after the first log index in it. Numbers have 16 digits, so
 * names sort by index.
 */
import type { LogIndex, OriginId } from "../protocol/ids.ts";

/** The most segments in one group. An archiver also begins a new group each time it starts. */
export const GROUP_SEGMENTS = 1000;

/** The numbers in an object's name. */
export interface ArchivePosition {
  /** The last log entry that the object includes. */
  readonly index: LogIndex;
  /** The store's revision after that entry: exact for a full backup, and otherwise an upper bound. */
  readonly revision: number;
  /** A node's wall clock after it had applied that entry, in whole ms since 1970. */
  readonly timeMs: number;
}

/** A full backup or a segment, as a listing shows it. */
export interface ArchivePart extends ArchivePosition {
  /** Relative to the archive's root. */
  readonly name: string;
  readonly sizeBytes: number;
}

export interface ListedSegment extends ArchivePart {
  readonly firstIndex: LogIndex;
}

/** Lists a folder in the archive's storage, sorted by name. A missing folder is treated as empty. */
export interface ArchiveLister {
  list(folder: string): AsyncIterable<{
    readonly name: string;
    readonly isFolder: boolean;
    readonly sizeBytes: number;
  }>;
}

/**
 * The folder name of a lineage, which is one unbroken history of a cluster.
 * @param origin the id that the cluster got when it was created, restored or recovered.
 * @param fork normally 0. It increases each time the cluster loses entries that were already
 * archived, because its log then no longer continues the archived one.
 */
export function lineageName(origin: OriginId, fork = 0): string {
  return fork === 0 ? origin : `${origin}.${fork}`;
}

export function parseLineageName(name: string): { origin: OriginId; fork: number } {
  const [, origin = name, fork = "0"] = /^(.+)\.(\d+)$/u.exec(name) ?? [];
  return { origin, fork: Number(fork) };
}

/**
 * The name of a lineage's `head` object. In this and the following functions, `folder` is the
 * lineage's folder relative to the archive's root: `CLUSTER/LINEAGE`, or `""` if the root is the
 * lineage's folder.
 */
export function headName(folder: string): string {
  return inFolder(folder, "head");
}

export function fullName(folder: string, { index, revision, timeMs }: ArchivePosition): string {
  return inFolder(folder, `full/${formatNumbers(index, revision, timeMs)}.snap`);
}

export function segmentName(
  folder: string,
  group: LogIndex,
  { firstIndex, index, revision, timeMs }: Omit<ListedSegment, "name" | "sizeBytes">,
): string {
  return `${groupName(folder, group)}/${formatNumbers(firstIndex, index, revision, timeMs)}.seg`;
}

export function inFolder(folder: string, name: string): string {
  return folder === "" ? name : `${folder}/${name}`;
}

/**
 * Lists the full backups. Like the listings below, it returns the oldest first, and ignores objects
 * with unrecognized names.
 */
export async function listFulls(target: ArchiveLister, folder: string): Promise<ArchivePart[]> {
  const backups: ArchivePart[] = [];
  const parent = inFolder(folder, "full");
  for await (const { name, sizeBytes } of target.list(parent)) {
    if (!/^\d{16}(?:-\d{16}){2}\.snap$/u.test(name)) continue;
    const [index = 0, revision = 0, timeMs = 0] = parseNumbers(name);
    backups.push({ name: `${parent}/${name}`, sizeBytes, index, revision, timeMs });
  }
  return backups;
}

export async function listGroups(target: ArchiveLister, folder: string): Promise<LogIndex[]> {
  const groups: LogIndex[] = [];
  for await (const { name, isFolder } of target.list(inFolder(folder, "log"))) {
    if (isFolder && /^\d{16}$/u.test(name)) groups.push(Number(name));
  }
  return groups;
}

/**
 * Lists the segments of one group. They may overlap with those of another group, if one archiver
 * has taken over from another.
 */
export async function listSegments(
  target: ArchiveLister,
  folder: string,
  group: LogIndex,
): Promise<ListedSegment[]> {
  const segments: ListedSegment[] = [];
  const parent = groupName(folder, group);
  for await (const { name, sizeBytes } of target.list(parent)) {
    if (!/^\d{16}(?:-\d{16}){3}\.seg$/u.test(name)) continue;
    const [firstIndex = 0, index = 0, revision = 0, timeMs = 0] = parseNumbers(name);
    segments.push({ name: `${parent}/${name}`, sizeBytes, firstIndex, index, revision, timeMs });
  }
  return segments;
}

function groupName(folder: string, group: LogIndex): string {
  return inFolder(folder, `log/${formatNumbers(group)}`);
}

function formatNumbers(...numbers: number[]): string {
  return numbers.map((number) => String(number).padStart(16, "0")).join("-");
}

function parseNumbers(name: string): number[] {
  return (name.match(/\d+/gu) ?? []).map(Number);
}
