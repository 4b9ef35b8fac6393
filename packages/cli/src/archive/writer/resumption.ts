import type { LineagePosition, ReadEntriesReply } from "@quorate/wire";
import {
  BackupDecoder,
  BackupError,
  type BackupHeader,
  headName,
  type SegmentHeader,
} from "@quorate/wire/backup";

import type { ArchiveTarget } from "../target.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";
import { type LineageSurvey, readHeader, surveyLineage } from "./lineage-survey.ts";
import { continues } from "./log-follower.ts";

/** Where a writer takes up the work of earlier ones. */
export interface Resumption {
  readonly reply: ReadEntriesReply;
  readonly survey: LineageSurvey;
  readonly head: SegmentHeader | null;
  /** Null if the cluster's log continues nothing in the archive. */
  readonly end: { readonly position: LineagePosition; readonly followsGap: boolean } | null;
}

/**
 * Continues after the last segment, or else after a later full backup. `seen` is the position in the
 * previous writer's claim.
 */
export async function findResumption(
  { source, target, log }: ArchiverPorts,
  known: { first: ReadEntriesReply; folder: string; seen: LineagePosition | null },
  signal: AbortSignal,
): Promise<Resumption | { readonly otherHistory: ReadEntriesReply }> {
  const { first, folder, seen } = known;
  const survey = await surveyLineage(target, folder);
  const head = await readHeader(target, headName(folder));
  const { lastSegment } = survey;
  const full = survey.fulls.at(-1);
  const parts = lastSegment === null ? [] : [lastSegment];
  if (full !== undefined && full.index > (lastSegment?.index ?? 0)) parts.push(full);
  let reply = await source.read(seen, signal);
  for (const part of parts) {
    if (!continues(reply, first)) break;
    const header = await (part === full ? readBackupHeader : readHeader)(target, part.name);
    if (header === null) {
      log("warning", `${target.location}/${part.name} is damaged`);
      continue;
    }
    const position = positionOf(header, seen);
    reply = await source.read(position, signal);
    if (continues(reply, first) && !reply.isCompacted) {
      return { reply, survey, head, end: { position, followsGap: part === full } };
    }
  }
  return continues(reply, first) ? { reply, survey, head, end: null } : { otherHistory: reply };
}

/** No archived epoch is later than the claim's, so the higher of the two revisions is in that epoch. */
function positionOf(
  end: SegmentHeader | BackupHeader,
  seen: LineagePosition | null,
): LineagePosition {
  const { epochNumber = 0, epochId = 0, revision = 0 } = seen ?? {};
  const { index, term } = end;
  return { index, term, revision: Math.max(revision, end.revision), epochNumber, epochId };
}

/** Reads only the start of the file. Null if that is damaged. */
async function readBackupHeader(target: ArchiveTarget, name: string): Promise<BackupHeader | null> {
  const decoder = new BackupDecoder();
  try {
    for await (const chunk of target.stream(name)) {
      decoder.write(chunk);
      if (decoder.header !== null) break;
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
  }
  return decoder.header;
}
