import type { LogIndex, ReadEntriesReply } from "@quorate/wire";
import { type ArchivePosition, BackupError, fullName } from "@quorate/wire/backup";
import { formatBytes } from "@quorate/wire/text";

import type { ArchiverPorts } from "./archiver-ports.ts";
import type { HistorySurvey } from "./history-survey.ts";
import { continues, type LogFollower } from "./log-follower.ts";
import { retry } from "./retry.ts";
import type { WriterClaim } from "./writer-claim.ts";

/** A restore replays this much in seconds, so a smaller store needs no backup sooner. */
const CHANGES_MIN_BYTES = 64 * 1024 * 1024;
/** Each costs a restore one request. */
const SEGMENTS_MAX = 10_000;
const AGE_MAX_MS = 86_400_000;
const CHECK_EVERY_MS = 100;

/** Decides when a history needs a full backup, and takes it. */
export class FullBackups {
  readonly #ports: ArchiverPorts;
  readonly #folder: string;
  #newest: (ArchivePosition & { readonly sizeBytes: number }) | null;
  #chainStart: LogIndex;
  #changes: HistorySurvey["changes"];

  constructor(ports: ArchiverPorts, folder: string, survey: HistorySurvey) {
    this.#ports = ports;
    this.#folder = folder;
    this.#newest = survey.fulls.at(-1) ?? null;
    this.#chainStart = survey.chainStart;
    this.#changes = survey.changes;
  }

  /** Null unless a full backup and the segments after it lead to the end of the archive. */
  get base(): ArchivePosition | null {
    return this.#newest !== null && this.#newest.index >= this.#chainStart ? this.#newest : null;
  }

  /** The entries up to `index` are not all archived. */
  require(index: LogIndex): void {
    this.#chainStart = Math.max(this.#chainStart, index);
  }

  noteSegment(index: LogIndex, bytes: number): void {
    if (index <= (this.#newest?.index ?? 0)) return;
    this.#changes.segments += 1;
    this.#changes.bytes += bytes;
  }

  /** Notices objects that someone else has deleted. */
  async recheck(survey: () => Promise<HistorySurvey>): Promise<void> {
    const before = this.#newest;
    const { fulls, chainStart } = await survey();
    this.require(chainStart);
    if (this.#newest === before && fulls.at(-1)?.index !== before?.index) {
      this.#newest = fulls.at(-1) ?? null;
    }
  }

  async run(
    parts: { follower: LogFollower; claim: WriterClaim; first: ReadEntriesReply },
    signal: AbortSignal,
  ): Promise<never> {
    for (;;) {
      const reason = this.#reason(parts.follower.timeMs);
      if (reason !== null) {
        this.#ports.log("info", `taking a full backup, because ${reason}`);
        const options = { what: "take a full backup", signal, pauseMaxMs: 60_000 };
        await retry(this.#ports, options, () => this.#take(parts, signal));
      }
      await this.#ports.clock.sleep(CHECK_EVERY_MS, signal);
    }
  }

  #reason(timeMs: number): string | null {
    const newest = this.#newest;
    const { segments, bytes } = this.#changes;
    if (newest === null) return "this history has none";
    if (this.base === null) return "changes since the last one are missing";
    if (bytes > Math.max(newest.sizeBytes, CHANGES_MIN_BYTES) || segments >= SEGMENTS_MAX) {
      return "there are many changes since the last one";
    }
    const isOld = Math.abs(timeMs - newest.timeMs) >= Math.min(AGE_MAX_MS, this.#ports.retentionMs);
    return isOld && segments > 0 ? "the last one is old" : null;
  }

  #take(
    { follower, claim, first }: Parameters<FullBackups["run"]>[0],
    signal: AbortSignal,
  ): Promise<void> {
    const { source, target, log, progress } = this.#ports;
    const before = { ...this.#changes };
    return source.withBackup(signal, async ({ header, sizeBytes }, file) => {
      // Its header names no epoch, so ask whether one history has both the backup and the archived log.
      const { index, term, revision, timeMs, origin, keys, node } = header;
      const reply = await source.read({ ...follower.position, index, term }, signal);
      if (origin !== first.origin || !continues(reply, first)) {
        throw new BackupError("foreign", "the cluster's history changed meanwhile");
      }
      await retry(
        this.#ports,
        { what: "store a full backup", signal, pauseMaxMs: 10_000 },
        async () => {
          await claim.confirm(reply.applied);
          await target.upload(fullName(this.#folder, header), file);
        },
      );
      this.#newest = { index, revision, timeMs, sizeBytes };
      const { segments, bytes } = this.#changes;
      this.#changes = { segments: segments - before.segments, bytes: bytes - before.bytes };
      progress.fullBackups += 1;
      const size = formatBytes(sizeBytes, "binary");
      log(
        "info",
        `stored a full backup: ${keys} keys at revision ${revision}, ${size}, from ${node}`,
      );
    });
  }
}
