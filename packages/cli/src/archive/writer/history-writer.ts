import type { HistoryPosition, ReadEntriesReply } from "@quorate/wire";
import { headName, type SegmentHeader } from "@quorate/wire/backup";

import { isTargetFailure } from "../target.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";
import { FullBackups } from "./full-backups.ts";
import { type HistorySurvey, readHeader, surveyHistory } from "./history-survey.ts";
import { continues, LogFollower } from "./log-follower.ts";
import { deleteExpired } from "./retention.ts";
import { retry } from "./retry.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { HEARTBEAT_MS, WriterClaim } from "./writer-claim.ts";

const TIDY_EVERY_MS = 600_000;

export interface History {
  /** The reply that has named its cluster and origin. */
  readonly first: ReadEntriesReply;
  readonly name: string;
}

/** `stop` ends the work, and `abandon` also the writing of what has been read by then. */
export interface StopSignals {
  readonly stop: AbortSignal;
  readonly abandon: AbortSignal;
}

/** What earlier writers have left. */
interface Archived {
  readonly survey: HistorySurvey;
  readonly head: SegmentHeader | null;
  /** The entry after which to continue. Null if none is known to be archived. */
  readonly end: SegmentHeader | null;
}

/** Archives one history until the cluster has left it, and returns the reply that showed this. */
export async function writeHistory(
  ports: ArchiverPorts,
  history: History,
  signals: StopSignals,
): Promise<ReadEntriesReply> {
  const { first, name } = history;
  const folder = `${first.clusterId}/${name}`;
  const signal = signals.stop;
  const isFinal = (error: Error): boolean => isTargetFailure(error, "denied");
  const opening = { what: "open the archive", signal, isFinal };
  const claim = await retry(ports, opening, () => WriterClaim.take(ports, folder, signal));
  try {
    // Without a heartbeat, a second archiver would take over while this one waits for the cluster.
    return await whileRunning(signal, [(ended) => beat(ports, claim, ended)], async (stop) => {
      const archived = await retry(ports, { ...opening, signal: stop }, () =>
        readEnd(ports, folder),
      );
      const reply = await retry(ports, { what: "read from the cluster", signal: stop }, () =>
        ports.source.read(claim.notes.seen, stop),
      );
      if (!continues(reply, first)) return reply;
      const claimed = { first: reply, name, folder, claim, archived };
      return await follow(ports, claimed, { ...signals, stop });
    });
  } finally {
    // If this fails, the next writer only waits longer.
    await claim.renew(true).catch(() => undefined);
  }
}

async function readEnd({ target, log }: ArchiverPorts, folder: string): Promise<Archived> {
  const survey = await surveyHistory(target, folder);
  const { fulls, lastSegment } = survey;
  const head = await readHeader(target, headName(folder));
  // The cluster was idle since a full backup that no segment leads to.
  if (
    head !== null &&
    head.index === fulls.at(-1)?.index &&
    head.index > (lastSegment?.index ?? 0)
  ) {
    return { survey, head, end: { ...head, followsGap: true } };
  }
  if (lastSegment === null) return { survey, head, end: null };
  const last = await readHeader(target, lastSegment.name);
  if (last === null) log("warning", `${target.location}/${lastSegment.name} is damaged`);
  return { survey, head, end: last === null ? null : { ...last, followsGap: false } };
}

async function follow(
  ports: ArchiverPorts,
  claimed: History & { folder: string; claim: WriterClaim; archived: Archived },
  { stop, abandon }: StopSignals,
): Promise<ReadEntriesReply> {
  const { clock, log, progress, target, retentionMs } = ports;
  const { first, name, folder, claim } = claimed;
  const { survey, head, end } = claimed.archived;
  const fulls = new FullBackups(ports, folder, survey);
  if (end === null) fulls.require(first.applied.index);
  const position = end === null ? first.applied : positionOf(end, claim.notes.seen);
  const from = { position, followsGap: end?.followsGap ?? true };
  const follower = new LogFollower(ports, first, from, (index) => {
    log("warning", "fell behind: the cluster has compacted changes that were not archived yet");
    fulls.require(index);
  });
  // A restart must not reset the lag.
  const restorable = (fulls.base === null ? null : head) ?? survey.fulls.at(-1);
  if (restorable !== undefined) {
    progress.currentAtMs = clock.nowMs() - Math.max(0, first.timeMs - restorable.timeMs);
    progress.revision = restorable.revision;
  }
  log("info", `archiving to ${target.location}/${folder}, after revision ${position.revision}`);
  const identity = { clusterId: first.clusterId, history: name, replaces: first.replaces };
  const parts = { folder, identity, claim, follower, fulls, first, headTimeMs: head?.timeMs ?? 0 };
  const tidy = async (signal: AbortSignal): Promise<never> => {
    for (;;) {
      await clock.sleep(Math.min(TIDY_EVERY_MS, retentionMs / 10), signal);
      await retry(ports, { what: "apply the retention", signal, pauseMaxMs: 60_000 }, async () => {
        await claim.confirm();
        await fulls.recheck(() => surveyHistory(target, folder));
        const retained = { ...identity, notes: claim.notes, timeMs: follower.timeMs };
        if (fulls.base !== null) await deleteExpired(ports, retained, signal);
      });
    }
  };
  const writer = new SegmentWriter(ports, parts);
  const failed = new AbortController();
  const tasks = [tidy, (signal: AbortSignal) => fulls.run(parts, signal)];
  return await whileRunning(AbortSignal.any([stop, failed.signal]), tasks, async (signal) => {
    let isEnding = false;
    const writing = writer
      .run(() => isEnding, abandon)
      .catch((error: unknown) => failed.abort(error));
    try {
      return await follower.follow(signal);
    } finally {
      // These may be the last entries of a cluster that is lost.
      isEnding = true;
      await writing;
    }
  });
}

/** No archived epoch is later than the claim's, so the higher of the two revisions is in that epoch. */
function positionOf(end: SegmentHeader, seen: HistoryPosition | null): HistoryPosition {
  const { epochNumber = 0, epochId = 0, revision = 0 } = seen ?? {};
  const { index, term } = end;
  return { index, term, revision: Math.max(revision, end.revision), epochNumber, epochId };
}

async function beat(ports: ArchiverPorts, claim: WriterClaim, signal: AbortSignal): Promise<never> {
  for (;;) {
    await ports.clock.sleep(HEARTBEAT_MS, signal);
    await retry(ports, { what: "renew the claim on the archive", signal }, () => claim.renew());
  }
}

/** Runs endless `tasks` for as long as `main` runs. The first failure ends them all. */
async function whileRunning<T>(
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
