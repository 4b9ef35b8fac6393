/*
 * Reads and verifies the full backups and the log segments of one lineage (a cluster's data between
 * restores or recoveries).
 */
import type { LogIndex } from "@quorate/wire";
import type {
  ArchivePart,
  ArchivePosition,
  ArchiveProblem,
  BackupHeader,
  ListedSegment,
  Segment,
} from "@quorate/wire/backup";
import {
  BackupDecoder,
  decodeSegment,
  inFolder,
  listGroups,
  listSegments,
  parseLineageName,
} from "@quorate/wire/backup";
import { finishBackupContent } from "../kv/snapshot/backup-content.ts";
import type { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { damaged, toProblem } from "./archive-catalog.ts";

/** Read-ahead limits. Most segments are tiny, and each costs a round trip to the archive's storage. */
const AHEAD_SEGMENTS = 32;
const AHEAD_BYTES = 16 * 1024 * 1024;

export async function readFullBackup(
  source: ArchiveSource,
  lineage: Lineage,
  full: ArchivePart,
  restorer: KvRestorer,
): Promise<BackupHeader | ArchiveProblem> {
  const decoder = new BackupDecoder((content) => restorer.write(content));
  try {
    let hasData = false;
    for await (const chunk of source.stream(full.name)) {
      hasData = true;
      decoder.write(chunk);
    }
    if (!hasData) throw damaged("it is missing or empty");
    const { header } = decoder.finish();
    if (header.origin !== parseLineageName(lineage.name).origin) {
      throw damaged(`it belongs to the lineage ${header.origin}`);
    }
    checkName(full, header);
    finishBackupContent(restorer, header);
    return header;
  } catch (error) {
    return toProblem(full.name, full.index, error);
  }
}

/**
 * Yields the segments that continue the log after `index`, each beginning at or before the end of
 * the last. If the log breaks off before the end of the lineage, the last item says why.
 */
export async function* readLog(
  source: ArchiveSource,
  lineage: Lineage,
  index: LogIndex,
): AsyncGenerator<(Segment & { readonly name: string }) | ArchiveProblem> {
  let reachedIndex = index;
  let afterGap: ListedSegment | null = null;
  // After a gap, list once more: a listing that runs during writes may show a segment without the
  // one before it.
  for (let listings = 0; listings === 0 || (listings === 1 && afterGap !== null); listings += 1) {
    afterGap = null;
    for await (const [listed, bytes] of readAhead(source, listLog(source, lineage, reachedIndex))) {
      if (listed.firstIndex > reachedIndex + 1) {
        afterGap = listed;
        break;
      }
      const segment = await checkSegment(lineage, listed, bytes, reachedIndex);
      yield segment;
      if ("what" in segment) return;
      reachedIndex = listed.index;
    }
  }
  const { head, folder } = lineage;
  const last = afterGap === null ? ("what" in head ? 0 : head.index) : afterGap.firstIndex - 1;
  if (last <= reachedIndex) return;
  const next =
    afterGap === null
      ? null
      : await checkSegment(lineage, afterGap, source.get(afterGap.name), reachedIndex);
  // The next stored object's `previousIndex` tells whether the missing entries were lost from the
  // archive, or were never archived.
  const nextHeader = next === null ? head : "what" in next ? next : next.header;
  const lastLost = "what" in nextHeader ? last : Math.min(last, nextHeader.previousIndex);
  const isGap = lastLost <= reachedIndex;
  const what = isGap
    ? `the log entries ${reachedIndex + 1} to ${last} were never archived, because the cluster had already dropped them`
    : `the segments with the log entries ${reachedIndex + 1} to ${lastLost} are missing`;
  yield { name: inFolder(folder, "log"), what, index: reachedIndex, isGap };
}

/** Yields those of the segments that pass their checks. */
export async function* readIntact(
  source: ArchiveSource,
  lineage: Lineage,
  segments: readonly ListedSegment[],
): AsyncGenerator<Segment, undefined> {
  for await (const [listed, bytes] of readAhead(source, segments)) {
    const segment = await checkSegment(lineage, listed, bytes, 0);
    if (!("what" in segment)) yield segment;
  }
}

/** The first entry after `index` that the lineage had and no listed segment has, or null. */
export async function firstMissingIndex(
  source: ArchiveSource,
  lineage: Lineage,
  index: LogIndex,
): Promise<LogIndex | null> {
  let reachedIndex = index;
  for await (const segment of listLog(source, lineage, index)) {
    if (segment.firstIndex > reachedIndex + 1) return reachedIndex + 1;
    reachedIndex = segment.index;
  }
  const parts = [lineage.head, ...lineage.fullBackups];
  return parts.some((part) => !("what" in part) && part.index > reachedIndex)
    ? reachedIndex + 1
    : null;
}

/** After the segments that continue the log, yields the first one beyond a gap, if there is one. */
async function* listLog(
  source: ArchiveSource,
  { folder }: Lineage,
  index: LogIndex,
): AsyncGenerator<ListedSegment> {
  const groups = await listGroups(source, folder);
  // Start two groups early: a paused archiver may have begun a group of segments in the middle of
  // its successor's group.
  const first = Math.max(0, groups.findLastIndex((group) => group <= index + 1) - 2);
  let reachedIndex = index;
  let afterGap: ListedSegment | null = null;
  for (const group of groups.slice(first)) {
    if (afterGap !== null && group > afterGap.firstIndex) break;
    for (const segment of await listSegments(source, folder, group)) {
      if (segment.index <= reachedIndex) continue;
      if (segment.firstIndex > reachedIndex + 1) {
        if (segment.firstIndex < (afterGap?.firstIndex ?? Infinity)) afterGap = segment;
        break;
      }
      yield segment;
      reachedIndex = segment.index;
      if (afterGap !== null && afterGap.firstIndex <= reachedIndex + 1) afterGap = null;
    }
  }
  if (afterGap !== null) yield afterGap;
}

async function* readAhead(
  source: ArchiveSource,
  segments: AsyncIterable<ListedSegment> | Iterable<ListedSegment>,
): AsyncGenerator<[ListedSegment, Promise<Uint8Array | null>]> {
  const queue: [ListedSegment, Promise<Uint8Array | null>][] = [];
  const isFull = (): boolean =>
    queue.length >= AHEAD_SEGMENTS ||
    queue.reduce((sum, [{ sizeBytes }]) => sum + sizeBytes, 0) >= AHEAD_BYTES;
  for await (const segment of segments) {
    const reading = source.get(segment.name);
    // A failure counts only if the replay gets that far.
    reading.catch(() => undefined);
    queue.push([segment, reading]);
    while (isFull()) yield* queue.splice(0, 1);
  }
  yield* queue;
}

/**
 * @param reachedIndex the last entry replayed so far, at which a problem is reported. It lies
 * inside this segment if the segment straddles the replay's full backup.
 */
async function checkSegment(
  lineage: Lineage,
  listed: ListedSegment,
  reading: Promise<Uint8Array | null>,
  reachedIndex: LogIndex,
): Promise<(Segment & { readonly name: string }) | ArchiveProblem> {
  try {
    const bytes = await reading;
    if (bytes === null) throw damaged("it is missing");
    const { header, entries } = decodeSegment(bytes);
    if (header.history !== lineage.name) {
      throw damaged(`it belongs to the lineage ${header.history}`);
    }
    checkName(listed, header);
    if (entries[0]?.index !== listed.firstIndex) {
      throw damaged("it has other entries than its name says");
    }
    return { header, entries, name: listed.name };
  } catch (error) {
    return toProblem(listed.name, reachedIndex, error);
  }
}

function checkName(named: ArchivePosition, { index, revision, timeMs }: ArchivePosition): void {
  if (named.index === index && named.revision === revision && named.timeMs === timeMs) return;
  throw damaged(`its contents do not match its name: they end at index ${index}`);
}
