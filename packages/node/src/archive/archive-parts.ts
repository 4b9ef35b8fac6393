/*
 * Reads and verifies a cluster's backup archive, which holds full backups and segments (files of
 * consecutive log entries). The archive is divided into lineages. A lineage is one unbroken history
 * of the cluster: each restore or recovery starts a new lineage. A lineage's `head` file records
 * the last archived log index.
 *
 * A missing or damaged file is returned as an `ArchiveProblem`, not thrown. Only that type has a
 * `what` field (the problem's description), so `"what" in result` tests for a problem.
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
import { damagedError, toProblem } from "./archive-catalog.ts";

/** Read-ahead limits. Most segments are tiny, and each costs a round trip to the archive's storage. */
const READ_AHEAD_MAX_SEGMENTS = 32;
const READ_AHEAD_MAX_BYTES = 16 * 1024 * 1024;

export async function readFullBackup(
  source: ArchiveSource,
  lineage: Lineage,
  fullBackup: ArchivePart,
  createRestorer: (header: BackupHeader) => KvRestorer,
): Promise<BackupHeader | ArchiveProblem> {
  let restorer: KvRestorer | undefined;
  const decoder: BackupDecoder = new BackupDecoder((content) =>
    (restorer ??= createRestorer(decoder.header as BackupHeader)).write(content),
  );
  try {
    let hasData = false;
    for await (const chunk of source.stream(fullBackup.name)) {
      hasData = true;
      decoder.write(chunk);
    }
    if (!hasData) throw damagedError("it is missing or empty");
    const { header } = decoder.finish();
    if (header.origin !== parseLineageName(lineage.name).origin) {
      throw damagedError(`it belongs to the lineage ${header.origin}`);
    }
    checkPositionMatchesName(fullBackup, header);
    finishBackupContent(restorer ?? createRestorer(header), header);
    return header;
  } catch (error) {
    return toProblem(fullBackup.name, fullBackup.index, error);
  }
}

/**
 * Yields the segments that continue the log after `index` without a gap. They may overlap. If the
 * log breaks off before the end of the lineage, the last item says why.
 */
export async function* readLog(
  source: ArchiveSource,
  lineage: Lineage,
  index: LogIndex,
): AsyncGenerator<(Segment & { readonly name: string }) | ArchiveProblem> {
  let reachedIndex = index;
  let segmentAfterGap: ListedSegment | null = null;
  // If the first listing has a gap, list the segments a second time. A listing taken while the
  // archiver is writing may include a segment but miss the preceding one.
  for (
    let listings = 0;
    listings === 0 || (listings === 1 && segmentAfterGap !== null);
    listings += 1
  ) {
    segmentAfterGap = null;
    for await (const [listed, bytes] of readAhead(source, listLog(source, lineage, reachedIndex))) {
      if (listed.firstIndex > reachedIndex + 1) {
        segmentAfterGap = listed;
        break;
      }
      const segment = await checkSegment(lineage, listed, bytes, reachedIndex);
      yield segment;
      if ("what" in segment) return;
      reachedIndex = listed.index;
    }
  }
  const { head, folder } = lineage;
  const lastMissingIndex =
    segmentAfterGap === null ? ("what" in head ? 0 : head.index) : segmentAfterGap.firstIndex - 1;
  if (lastMissingIndex <= reachedIndex) return;
  const nextSegment =
    segmentAfterGap === null
      ? null
      : await checkSegment(
          lineage,
          segmentAfterGap,
          source.get(segmentAfterGap.name),
          reachedIndex,
        );
  // Find out why entries are missing. Look at the next file that the archiver wrote: the following
  // segment, or else `head`. That file's `previousIndex` is the last index that the archive held at
  // the time. Missing entries up to `previousIndex` were archived and then lost. Missing entries
  // after `previousIndex` were never archived.
  const nextHeader =
    nextSegment === null ? head : "what" in nextSegment ? nextSegment : nextSegment.header;
  const lastLostIndex =
    "what" in nextHeader ? lastMissingIndex : Math.min(lastMissingIndex, nextHeader.previousIndex);
  const wasNeverArchived = lastLostIndex <= reachedIndex;
  const what = wasNeverArchived
    ? `the log entries ${reachedIndex + 1} to ${lastMissingIndex} were never archived, because the cluster had already dropped them or had just gained a state machine`
    : `the segments with the log entries ${reachedIndex + 1} to ${lastLostIndex} are missing`;
  yield { name: inFolder(folder, "log"), what, index: reachedIndex, isGap: wasNeverArchived };
}

/** Reads `segments` and yields each one, skipping any that is missing or damaged. */
export async function* readIntactSegments(
  source: ArchiveSource,
  lineage: Lineage,
  segments: readonly ListedSegment[],
): AsyncGenerator<Segment, undefined> {
  for await (const [listed, bytes] of readAhead(source, segments)) {
    const segment = await checkSegment(lineage, listed, bytes, 0);
    if (!("what" in segment)) yield segment;
  }
}

/**
 * Returns the first log index after `index` that the archive should contain, but that no segment
 * covers. Null if none is missing. The segments are only listed, not read.
 */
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

/**
 * Lists the segments that continue the log after `index`. If the log has a gap, the last item is
 * the first segment after that gap.
 */
async function* listLog(
  source: ArchiveSource,
  { folder }: Lineage,
  index: LogIndex,
): AsyncGenerator<ListedSegment> {
  const groupStartIndexes = await listGroups(source, folder);
  // Segments are grouped into folders, each named after its first log index. Start two groups
  // before the one that should contain the next entry, because groups can overlap. That happens
  // when an archiver stalls, another takes over, and the stalled archiver then starts a group at an
  // index that is already archived.
  const skippedGroupCount = Math.max(
    0,
    groupStartIndexes.findLastIndex((groupStartIndex) => groupStartIndex <= index + 1) - 2,
  );
  let reachedIndex = index;
  let segmentAfterGap: ListedSegment | null = null;
  for (const groupStartIndex of groupStartIndexes.slice(skippedGroupCount)) {
    if (segmentAfterGap !== null && groupStartIndex > segmentAfterGap.firstIndex) break;
    for (const segment of await listSegments(source, folder, groupStartIndex)) {
      if (segment.index <= reachedIndex) continue;
      if (segment.firstIndex > reachedIndex + 1) {
        if (segment.firstIndex < (segmentAfterGap?.firstIndex ?? Infinity)) {
          segmentAfterGap = segment;
        }
        break;
      }
      yield segment;
      reachedIndex = segment.index;
      if (segmentAfterGap !== null && segmentAfterGap.firstIndex <= reachedIndex + 1) {
        segmentAfterGap = null;
      }
    }
  }
  if (segmentAfterGap !== null) yield segmentAfterGap;
}

async function* readAhead(
  source: ArchiveSource,
  segments: AsyncIterable<ListedSegment> | Iterable<ListedSegment>,
): AsyncGenerator<[ListedSegment, Promise<Uint8Array | null>]> {
  const queue: [ListedSegment, Promise<Uint8Array | null>][] = [];
  const isFull = (): boolean =>
    queue.length >= READ_AHEAD_MAX_SEGMENTS ||
    queue.reduce((sum, [{ sizeBytes }]) => sum + sizeBytes, 0) >= READ_AHEAD_MAX_BYTES;
  for await (const segment of segments) {
    const pendingBytes = source.get(segment.name);
    // Avoid an unhandled rejection. A failed read matters only if the caller reaches this segment.
    pendingBytes.catch(() => undefined);
    queue.push([segment, pendingBytes]);
    while (isFull()) yield* queue.splice(0, 1);
  }
  yield* queue;
}

/**
 * Decodes a segment, and checks that its contents match its file name and that it belongs to
 * `lineage`.
 * @param reachedIndex the last log index that the caller has read. It is used only as the `index`
 * of a returned `ArchiveProblem`. It can lie inside this segment, if the caller started from a full
 * backup taken partway through the segment.
 */
async function checkSegment(
  lineage: Lineage,
  listed: ListedSegment,
  pendingBytes: Promise<Uint8Array | null>,
  reachedIndex: LogIndex,
): Promise<(Segment & { readonly name: string }) | ArchiveProblem> {
  try {
    const bytes = await pendingBytes;
    if (bytes === null) throw damagedError("it is missing");
    const { header, entries } = decodeSegment(bytes);
    if (header.history !== lineage.name) {
      throw damagedError(`it belongs to the lineage ${header.history}`);
    }
    checkPositionMatchesName(listed, header);
    if (entries[0]?.index !== listed.firstIndex) {
      throw damagedError("it has other entries than its name says");
    }
    return { header, entries, name: listed.name };
  } catch (error) {
    return toProblem(listed.name, reachedIndex, error);
  }
}

function checkPositionMatchesName(
  positionInName: ArchivePosition,
  { index, revision, timeMs }: ArchivePosition,
): void {
  if (
    positionInName.index === index &&
    positionInName.revision === revision &&
    positionInName.timeMs === timeMs
  ) {
    return;
  }
  throw damagedError(`its contents do not match its name: they end at index ${index}`);
}
