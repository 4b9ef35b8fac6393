import type { LogIndex } from "@quorate/wire";
import {
  encodeSegment,
  GROUP_SEGMENTS,
  headName,
  type SegmentHeader,
  segmentName,
} from "@quorate/wire/backup";

import type { ArchiverPorts } from "./archiver-ports.ts";
import type { FullBackups } from "./full-backups.ts";
import type { Batch, LogFollower } from "./log-follower.ts";
import { noteAge } from "./retention.ts";
import { retry } from "./retry.ts";
import { HEARTBEAT_MS, type WriterClaim } from "./writer-claim.ts";

/** A segment is written this long after the previous one, or as soon as it is this large. */
const SEGMENT_EVERY_MS = 1000;
const SEGMENT_BYTES = 8 * 1024 * 1024;
const CHECK_EVERY_MS = 50;

export interface SegmentWriterParts {
  readonly folder: string;
  readonly identity: Pick<SegmentHeader, "clusterId" | "history" | "replaces">;
  readonly claim: WriterClaim;
  readonly follower: LogFollower;
  readonly fulls: FullBackups;
  /** The time in the head that an earlier writer has left, or 0. */
  readonly headTimeMs: number;
  /** Where the segments of earlier writers end, including lost ones, or 0. */
  readonly previousIndex: LogIndex;
}

/** Moves the follower's entries into segments, and keeps the head up to date. */
export class SegmentWriter {
  readonly #ports: ArchiverPorts;
  readonly #parts: SegmentWriterParts;
  #group = { name: 0 as LogIndex, segments: GROUP_SEGMENTS };
  #segmentAtMs = -Infinity;
  #head = { atMs: -Infinity, isRestorable: false };
  #previousIndex: LogIndex;
  #completeTimeMs: number;
  #completeAtMs: number | null = null;

  constructor(ports: ArchiverPorts, parts: SegmentWriterParts) {
    this.#ports = ports;
    this.#parts = parts;
    this.#completeTimeMs = parts.headTimeMs;
    this.#previousIndex = parts.previousIndex;
  }

  /** Once `isEnding`, writes what is pending and returns. */
  async run(isEnding: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const { follower } = this.#parts;
    while (!isEnding() || follower.pending.length > 0) {
      const isDue = isEnding() || clock.nowMs() - this.#segmentAtMs >= SEGMENT_EVERY_MS;
      if (follower.pending.length > 0 && (isDue || follower.pendingBytes >= SEGMENT_BYTES)) {
        await this.#write(takeBatches(follower.pending), signal);
      } else await clock.sleep(CHECK_EVERY_MS, signal);
    }
  }

  async #write(batches: readonly Batch[], signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const { fulls, identity } = this.#parts;
    const [first, last] = [batches[0], batches.at(-1)];
    if (first === undefined || last === undefined) return;
    const header = { ...identity, ...last.position, previousIndex: this.#previousIndex };
    const written = batches.findLast(({ entries }) => entries.length > 0);
    if (written !== undefined) {
      await this.#writeSegment({ ...header, timeMs: written.timeMs }, batches, signal);
    }
    const complete = batches.findLast(({ completeAtMs }) => completeAtMs !== null);
    if (complete !== undefined) this.#completeTimeMs = complete.timeMs;
    const { base } = fulls;
    const isRestorable = base !== null;
    const isHeadDue =
      clock.nowMs() - this.#head.atMs >= HEARTBEAT_MS || isRestorable !== this.#head.isRestorable;
    // After a gap, a position without a segment is archived only once a full backup has it.
    const isArchived = !first.followsGap || base?.index === header.index;
    if (written !== undefined || (isHeadDue && isArchived)) {
      this.#head = { atMs: clock.nowMs(), isRestorable };
      const head = { ...header, previousIndex: this.#previousIndex, timeMs: this.#completeTimeMs };
      await this.#put(headName(this.#parts.folder), encodeSegment(head), last, signal);
      if (isRestorable && complete !== undefined) this.#noteCurrent(complete);
    }
  }

  async #writeSegment(
    header: SegmentHeader,
    batches: readonly Batch[],
    signal: AbortSignal,
  ): Promise<void> {
    const entries = batches.flatMap((batch) => batch.entries);
    const firstIndex = header.index - entries.length + 1;
    if (batches[0]?.followsGap === true || this.#group.segments >= GROUP_SEGMENTS) {
      this.#group = { name: firstIndex, segments: 0 };
    }
    this.#group.segments += 1;
    this.#segmentAtMs = this.#ports.clock.nowMs();
    const name = segmentName(this.#parts.folder, this.#group.name, { ...header, firstIndex });
    const bytes = encodeSegment(header, entries);
    await this.#put(name, bytes, batches.at(-1), signal);
    this.#previousIndex = Math.max(this.#previousIndex, header.index);
    this.#parts.fulls.noteSegment(header.index, bytes.length);
  }

  #put(name: string, bytes: Buffer, last: Batch | undefined, signal: AbortSignal): Promise<void> {
    return retry(this.#ports, { what: "write to the archive", signal }, async () => {
      await this.#parts.claim.confirm(last?.applied);
      await this.#ports.target.put(name, bytes);
    });
  }

  #noteCurrent({ completeAtMs, position }: Batch): void {
    const { progress, retentionMs } = this.#ports;
    if (completeAtMs === null) return;
    const passedMs = completeAtMs - (this.#completeAtMs ?? completeAtMs);
    // A longer interval was an outage.
    const currentMs = Math.min(passedMs, 2 * HEARTBEAT_MS);
    noteAge(this.#parts.claim.notes, retentionMs, currentMs, position.index);
    this.#completeAtMs = completeAtMs;
    progress.currentAtMs = completeAtMs;
    progress.revision = position.revision;
  }
}

/** Removes the batches of one segment: they are contiguous, and end once they are large enough. */
function takeBatches(pending: Batch[]): Batch[] {
  let bytes = 0;
  const end = pending.findIndex((batch, at) => {
    const isPast = at > 0 && (batch.followsGap || bytes >= SEGMENT_BYTES);
    bytes += batch.bytes;
    return isPast;
  });
  return pending.splice(0, end === -1 ? pending.length : end);
}
