import type { LogIndex, ReadEntriesReply } from "@quorate/wire";
import { type ArchivePart, BackupError, fullName } from "@quorate/wire/backup";
import { formatBytes } from "@quorate/wire/text";

import { describeBackupContents } from "../../output/backup-contents.ts";
import { isTargetFailure } from "../target.ts";
import { type ArchiverPorts, initialProgress } from "./archiver-ports.ts";
import { type LineageListing, isIntact, listLineage } from "./lineage-listing.ts";
import { isSameLineage, type LogReader } from "./log-reader.ts";
import { retry } from "./retry.ts";
import type { WriterClaim } from "./writer-claim.ts";

/**
 * A new full backup is due when the log archived since the last backup is larger than both that
 * backup and this minimum. A smaller log is not worth a backup, because a restore replays it within
 * seconds.
 */
const LOG_PER_BACKUP_MIN_BYTES = 64 * 1024 * 1024;
/**
 * A full backup is taken after this many log segments, because a restore needs one request per
 * segment.
 */
const SEGMENTS_PER_BACKUP_MAX = 10_000;
const BACKUP_AGE_MAX_MS = 86_400_000;
const BACKUP_DUE_POLL_MS = 100;
const SUSPECTED_LOSS_POLL_MS = 500;

/**
 * Decides when the archiver takes a full backup, and takes it. An archive holds full backups and
 * log segments as objects (files). A restore loads a full backup, and replays the segments after
 * it.
 *
 * Each instance covers one lineage, which is an unbroken history of a cluster's data. Every restore
 * or recovery starts a new lineage.
 */
export class FullBackups {
  readonly #ports: ArchiverPorts;
  readonly #folder: string;
  #newestBackup: ArchivePart | null;
  /**
   * When the newest backup was taken. This uses the archiver's clock, because the nodes' clocks may
   * disagree permanently.
   */
  #newestBackupAtMs: number;
  /** The archived log has no gaps after this index. */
  #gaplessAfterIndex: LogIndex;
  #logSinceBackup: LineageListing["logSinceBackup"];
  #lastSegmentIndex: LogIndex;
  /**
   * The archiver increments `progress.suspectedLosses` whenever archived objects may have been
   * lost, for example after a failed storage request. This field holds the count at the last check
   * of the archive, so a higher count means that a new check is due. Null until the first check,
   * which also verifies the backup left by the previous archiver.
   */
  #suspectedLossesAtLastCheck: number | null = null;

  constructor(ports: ArchiverPorts, folder: string, listing: LineageListing, wallMs: number) {
    this.#ports = ports;
    this.#folder = folder;
    this.#newestBackup = listing.fullBackups.at(-1) ?? null;
    this.#newestBackupAtMs =
      ports.clock.nowMs() - Math.abs(wallMs - (this.#newestBackup?.timeMs ?? 0));
    this.#gaplessAfterIndex = listing.gaplessAfterIndex;
    this.#logSinceBackup = listing.logSinceBackup;
    this.#lastSegmentIndex = listing.lastSegment?.index ?? 0;
  }

  /**
   * The newest full backup, if log segments continue from it to the end of the archive without a
   * gap. Otherwise null.
   */
  get baseBackup(): ArchivePart | null {
    return this.#newestBackup !== null && this.#newestBackup.index >= this.#gaplessAfterIndex
      ? this.#newestBackup
      : null;
  }

  /** Like `baseBackup`, but also null while the archive still has to be checked for lost objects. */
  get verifiedBaseBackup(): ArchivePart | null {
    return this.#suspectedLossesAtLastCheck === this.#ports.progress.suspectedLosses
      ? this.baseBackup
      : null;
  }

  /**
   * Records that some entries up to `index` are not archived, so that a full backup at or after
   * `index` is needed.
   */
  recordGapThrough(index: LogIndex): void {
    this.#gaplessAfterIndex = Math.max(this.#gaplessAfterIndex, index);
  }

  recordSegment(index: LogIndex, bytes: number): void {
    this.#lastSegmentIndex = index;
    if (index <= (this.#newestBackup?.index ?? 0)) return;
    this.#logSinceBackup.segments += 1;
    this.#logSinceBackup.bytes += bytes;
  }

  /** Lists the archive again, to detect deleted objects and a truncated full backup. */
  async recheck(verify?: (segment: ArchivePart) => Promise<boolean>): Promise<void> {
    const { target, log } = this.#ports;
    const [backup, lastWrittenIndex] = [this.#newestBackup, this.#lastSegmentIndex];
    const { fullBackups, gaplessAfterIndex, lastSegment } = await listLineage(
      target,
      this.#folder,
      verify,
    );
    this.recordGapThrough(
      (lastSegment?.index ?? 0) < lastWrittenIndex ? lastWrittenIndex : gaplessAfterIndex,
    );
    const listedBackup = fullBackups.find(({ name }) => name === backup?.name);
    if (backup === null || listedBackup?.sizeBytes === backup.sizeBytes) return;
    log("warning", `${target.location}/${backup.name} is missing or damaged`);
    this.#forgetBackup(backup);
  }

  /** Verifies a full backup's checksums. If the newest backup is damaged, a new one will be taken. */
  async verify(backup: ArchivePart, signal: AbortSignal): Promise<boolean> {
    const isGood = await isIntact(this.#ports, backup, signal);
    if (!isGood) this.#forgetBackup(backup);
    return isGood;
  }

  /**
   * Verifies the full backup left by the previous archiver. Then rechecks the archive whenever
   * objects may have been lost.
   */
  async monitorForLosses(signal: AbortSignal): Promise<never> {
    const { clock, progress } = this.#ports;
    if (this.baseBackup !== null) await this.verify(this.baseBackup, signal);
    for (;;) {
      if (this.#suspectedLossesAtLastCheck !== progress.suspectedLosses) {
        await retry(this.#ports, { what: "check the archive", signal }, async () => {
          const { suspectedLosses } = progress;
          await this.recheck();
          this.#suspectedLossesAtLastCheck = suspectedLosses;
        });
      }
      await clock.sleep(SUSPECTED_LOSS_POLL_MS, signal);
    }
  }

  #forgetBackup({ name }: ArchivePart): void {
    if (this.#newestBackup?.name !== name) return;
    this.#newestBackup = null;
    const { clock, progress } = this.#ports;
    const { upToDateAtMs, revision } = initialProgress(clock.nowMs());
    Object.assign(progress, { upToDateAtMs, revision });
  }

  /**
   * Takes a full backup whenever one is due, until `signal` aborts. `claim` is this archiver's
   * exclusive right to write to the archive. `firstReply` is the cluster's first ReadEntries reply,
   * which identifies the lineage.
   */
  async run(
    dependencies: { logReader: LogReader; claim: WriterClaim; firstReply: ReadEntriesReply },
    signal: AbortSignal,
  ): Promise<never> {
    for (;;) {
      const reason = this.#backupReason();
      if (reason !== null) {
        this.#ports.log("info", `taking a full backup, because ${reason}`);
        const options = { what: "take a full backup", signal, pauseMaxMs: 60_000 };
        await retry(this.#ports, options, () => this.#takeBackup(dependencies, signal));
      }
      await this.#ports.clock.sleep(BACKUP_DUE_POLL_MS, signal);
    }
  }

  #backupReason(): string | null {
    const newest = this.#newestBackup;
    const { segments, bytes } = this.#logSinceBackup;
    if (newest === null) return "there is no intact full backup";
    if (this.baseBackup === null) return "changes since the last one are missing";
    if (
      bytes > Math.max(newest.sizeBytes, LOG_PER_BACKUP_MIN_BYTES) ||
      segments >= SEGMENTS_PER_BACKUP_MAX
    ) {
      return "there are many changes since the last one";
    }
    const { clock, retentionMs } = this.#ports;
    const isOld =
      clock.nowMs() - this.#newestBackupAtMs >= Math.min(BACKUP_AGE_MAX_MS, retentionMs);
    return isOld && this.#lastSegmentIndex > newest.index ? "the last one is old" : null;
  }

  #takeBackup(
    { logReader, claim, firstReply }: Parameters<FullBackups["run"]>[0],
    signal: AbortSignal,
  ): Promise<void> {
    const { source, target, log, progress, clock } = this.#ports;
    const beganAtMs = clock.nowMs();
    const logSinceBackupAtStart = { ...this.#logSinceBackup };
    return source.withBackup(signal, async ({ header, sizeBytes }, file) => {
      // The backup's header alone cannot show whether the cluster's log has diverged from the
      // archived log. So ask the cluster whether both belong to the same lineage.
      const { index, term, revision, timeMs, origin, node } = header;
      const reply = await source.read({ ...logReader.position, index, term }, signal);
      if (
        origin !== firstReply.origin ||
        header.hasApplication !== firstReply.hasApplication ||
        !isSameLineage(reply, firstReply)
      ) {
        throw new BackupError("foreign", "the cluster's lineage changed meanwhile");
      }
      const name = fullName(this.#folder, header);
      // If the local file is gone, stop retrying the upload: the caller's retry takes a new backup.
      const isFatal = (error: Error): boolean => isTargetFailure(error, "missing");
      await retry(
        this.#ports,
        { what: "store a full backup", signal, pauseMaxMs: 10_000, isFatal },
        async () => {
          await claim.renewIfNeeded(reply.applied);
          await target.upload(name, file);
        },
      );
      this.#newestBackup = { name, index, revision, timeMs, sizeBytes };
      this.#newestBackupAtMs = beganAtMs;
      const { segments, bytes } = this.#logSinceBackup;
      this.#logSinceBackup = {
        segments: segments - logSinceBackupAtStart.segments,
        bytes: bytes - logSinceBackupAtStart.bytes,
      };
      progress.fullBackups += 1;
      const size = formatBytes(sizeBytes, "binary");
      log(
        "info",
        `stored a full backup: ${describeBackupContents(header)} at revision ${revision}, ${size}, from ${node}`,
      );
    });
  }
}
