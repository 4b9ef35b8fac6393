import type { ReadEntriesReply } from "@quorate/wire";
import { type ArchivePart, lineageName, parseLineageName } from "@quorate/wire/backup";

import { isTargetFailure } from "../target.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";
import { FullBackups } from "./full-backups.ts";
import { isIntact, lastForkNumber } from "./lineage-listing.ts";
import { LogReader } from "./log-reader.ts";
import { findResumption, type Resumption } from "./resumption.ts";
import { deleteExpired, deleteExpiredFiles } from "./retention.ts";
import { retry } from "./retry.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { HEARTBEAT_MS, claimConflictError, WriterClaim, type WriterState } from "./writer-claim.ts";

/** The longest time between two deletions of expired data from the archive. */
const CLEANUP_INTERVAL_MAX_MS = 600_000;

/**
 * One continuous history of a cluster's data. Restoring the cluster from a backup, or recovering it
 * after quorum loss, starts a new lineage.
 *
 * The archiver continuously copies the cluster's data to an archive. Each lineage has its own
 * folder there, which holds full backups and segments (files of log entries).
 */
export interface Lineage {
  /**
   * The cluster's first reply to the archiver's requests for log entries of this lineage. Two ids
   * in the reply identify the lineage: the cluster id, and the origin id, which changes with each
   * restore or recovery.
   */
  readonly firstReply: ReadEntriesReply;
  readonly name: string;
}

/**
 * Two ways to stop the archiver. After `stop`, the archiver still writes the entries that it has
 * already read. `abandon` cancels those writes too.
 */
export interface StopSignals {
  readonly stop: AbortSignal;
  readonly abandon: AbortSignal;
}

/**
 * Archives one lineage. Ends when a reply shows that the cluster now has a different lineage, and
 * returns that reply.
 */
export async function writeLineage(
  ports: ArchiverPorts,
  lineage: Lineage,
  signals: StopSignals,
): Promise<ReadEntriesReply> {
  const { firstReply, name } = lineage;
  const folder = `${firstReply.clusterId}/${name}`;
  const signal = signals.stop;
  const isPermanentFailure = (error: Error): boolean => isTargetFailure(error, "denied");
  const retryOptions = { what: "open the archive", signal, isFatal: isPermanentFailure };
  const freeSpace = (writerState: WriterState): Promise<void> =>
    deleteExpiredFiles(
      ports,
      { folder, writerState, verify: (fullBackup) => isIntact(ports, fullBackup, signal) },
      signal,
    );
  const claim = await retry(ports, retryOptions, () =>
    WriterClaim.acquire(ports, folder, freeSpace, signal),
  );
  try {
    // The claim is this archiver's lock on the archive, and expires unless it is renewed. Start
    // renewing the claim right away. Otherwise a second archiver could take over while this one
    // waits for the cluster.
    return await withBackgroundTasks(
      signal,
      [(ended) => keepRenewingClaim(ports, claim, ended)],
      async (stop) => {
        const resumption = await retry(ports, { ...retryOptions, signal: stop }, () =>
          findResumption(
            ports,
            { firstReply, folder, lastSeenPosition: claim.writerState.seen },
            stop,
          ),
        );
        if ("otherLineageReply" in resumption) return resumption.otherLineageReply;
        const claimedLineage = {
          firstReply: resumption.reply,
          name,
          folder,
          claim,
          resumption,
        };
        return await archiveClaimedLineage(ports, claimedLineage, { ...signals, stop });
      },
    );
  } finally {
    // `renew(true)` releases the claim. If the release fails, the next archiver just waits for the
    // claim to expire.
    await claim.renew(true).catch(() => undefined);
  }
}

async function archiveClaimedLineage(
  ports: ArchiverPorts,
  claimedLineage: Lineage & { folder: string; claim: WriterClaim; resumption: Resumption },
  { stop, abandon }: StopSignals,
): Promise<ReadEntriesReply> {
  const { clock, log, progress, target, retentionMs } = ports;
  const { firstReply, name, folder, claim } = claimedLineage;
  const { listing, head, resumeFrom } = claimedLineage.resumption;
  const fullBackups = new FullBackups(ports, folder, listing, firstReply.timeMs);
  if (resumeFrom === null) fullBackups.recordGapThrough(firstReply.applied.index);
  const readStart = resumeFrom ?? { position: firstReply.applied, followsGap: true };
  const logReader = new LogReader(ports, firstReply, readStart, (index) => {
    log("warning", "fell behind: the cluster has compacted changes that were not archived yet");
    fullBackups.recordGapThrough(index);
  });
  // The archiver reports how far the archive lags behind the cluster, and a restart must not reset
  // that lag. So compute the lag from `head`, the stored record of where the archive ends. Ignore
  // that record if its time is in the future.
  if (fullBackups.baseBackup !== null && head !== null && head.timeMs <= firstReply.timeMs) {
    progress.upToDateAtMs = clock.nowMs() - (firstReply.timeMs - head.timeMs);
    progress.revision = head.revision;
  }
  log(
    "info",
    `archiving to ${target.location}/${folder}, after revision ${readStart.position.revision}`,
  );
  const { clusterId, replaces } = firstReply;
  const identity = { clusterId, history: name, replaces };
  const dependencies = { folder, identity, claim, logReader, fullBackups, firstReply, head };
  const verifyThenKeepDeletingExpired = async (signal: AbortSignal): Promise<never> => {
    // Verifying thousands of segments takes minutes, so the verification runs in the background.
    // The archiver may report the archive as up to date before the verification ends.
    await retry(ports, { what: "verify the archive", signal, pauseMaxMs: 60_000 }, () =>
      fullBackups.recheck((segment) => isIntact(ports, segment, signal)),
    );
    const verify = (backup: ArchivePart): Promise<boolean> => fullBackups.verify(backup, signal);
    for (;;) {
      await clock.sleep(Math.min(CLEANUP_INTERVAL_MAX_MS, retentionMs / 10), signal);
      await retry(ports, { what: "apply the retention", signal, pauseMaxMs: 60_000 }, async () => {
        await claim.renewIfNeeded();
        await requireNewestFork(ports, claimedLineage);
        await fullBackups.recheck();
        const newestBackup = fullBackups.baseBackup;
        const { clusterTimeMs } = logReader;
        const retentionContext = { folder, verify, writerState: claim.writerState, clusterTimeMs };
        // Without a usable full backup, delete only this lineage's expired data, which makes room
        // for a new backup. Older lineages are kept until the new backup is stored.
        if (newestBackup === null) await deleteExpiredFiles(ports, retentionContext, signal);
        else await deleteExpired(ports, { ...identity, ...retentionContext, newestBackup }, signal);
      });
    }
  };
  const lastArchivedIndex = Math.max(listing.lastSegment?.index ?? 0, head?.previousIndex ?? 0);
  const writer = new SegmentWriter(ports, { ...dependencies, lastArchivedIndex });
  const writerFailure = new AbortController();
  const tasks = [
    verifyThenKeepDeletingExpired,
    (signal: AbortSignal) => fullBackups.monitorForLosses(signal),
    (signal: AbortSignal) => fullBackups.run(dependencies, signal),
  ];
  return await withBackgroundTasks(
    AbortSignal.any([stop, writerFailure.signal]),
    tasks,
    async (signal) => {
      let isEnding = false;
      const writing = writer
        .run(() => isEnding, abandon)
        .catch((error: unknown) => writerFailure.abort(error));
      try {
        return await logReader.run(signal);
      } finally {
        // Finish writing the entries already read: if the cluster is lost, they exist nowhere else.
        isEnding = true;
        await writing;
      }
    },
  );
}

/**
 * When an archiver finds that the cluster's log has diverged from the archive, the archiver
 * continues in a new folder, called a fork. Another archiver may notice the divergence first. This
 * function throws if that has happened, that is, if a newer fork of this lineage exists.
 */
async function requireNewestFork(
  ports: ArchiverPorts,
  { firstReply, name }: Lineage,
): Promise<void> {
  const { origin, fork } = parseLineageName(name);
  const newestFork = await lastForkNumber(ports.target, firstReply.clusterId, origin);
  if (newestFork > fork) {
    throw claimConflictError(
      ports,
      `${firstReply.clusterId}/${lineageName(origin, newestFork)}`,
      null,
    );
  }
}

async function keepRenewingClaim(
  ports: ArchiverPorts,
  claim: WriterClaim,
  signal: AbortSignal,
): Promise<never> {
  for (;;) {
    await ports.clock.sleep(HEARTBEAT_MS, signal);
    await retry(ports, { what: "renew the claim on the archive", signal }, () => claim.renew());
  }
}

/** Runs endless `tasks` for as long as `main` runs. The first failure ends them all. */
async function withBackgroundTasks<T>(
  outer: AbortSignal,
  tasks: readonly ((signal: AbortSignal) => Promise<never>)[],
  main: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const signal = AbortSignal.any([outer, ended.signal]);
  const running = tasks.map((task) => task(signal).catch((error: unknown) => ended.abort(error)));
  try {
    return await main(signal);
  } finally {
    ended.abort();
    await Promise.all(running);
  }
}
