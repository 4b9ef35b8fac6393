import { RequestError } from "@quorate/client/lib";
import type { OriginId, ReadEntriesReply } from "@quorate/wire";
import { lineageName } from "@quorate/wire/backup";

import { isTargetFailure } from "../target.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";
import { lastForkNumber } from "./lineage-listing.ts";
import { type StopSignals, writeLineage } from "./lineage-writer.ts";
import { hasSameApplication } from "./log-reader.ts";
import { rememberedRetentionMs } from "./remembered-retention.ts";
import { retry } from "./retry.ts";

/**
 * Error codes that end the archiver if they occur at startup, where they point to a mistake in its
 * setup. Later the same errors may be transient, so they are retried.
 */
const FATAL_AT_STARTUP: ReadonlySet<string> = new Set([
  "permissionDenied",
  "unauthenticated",
  "notUpgraded",
  "mixedClusters",
]);

/**
 * Archives the cluster continuously. Rejects with the reason of `signals.stop`, or with a fatal
 * error. `ports` holds the archiver's dependencies, such as the cluster to read and the storage to
 * write.
 *
 * A lineage is a series of backups and log segments that covers one unbroken history of the
 * cluster. A lineage's name consists of the cluster's unique id (`origin`) and a counter (`fork`).
 * The archiver starts a new lineage in two cases:
 * - A restore or recovery has given the cluster a new `origin`.
 * - The cluster has lost entries that were already archived. `origin` stays the same, so `fork`
 * increases.
 */
export async function runArchiver(
  ports: Omit<ArchiverPorts, "retentionMs">,
  chosenRetentionMs: number | null,
  signals: StopSignals,
): Promise<never> {
  const signal = signals.stop;
  let divergedLineage: { readonly origin: OriginId; readonly fork: number } | null = null;
  for (let isStartup = true; ; isStartup = false) {
    const [firstReply, origin] = await waitForOrigin(ports, isStartup, signal);
    const isFatal = (error: Error): boolean => isTargetFailure(error, "denied");
    const opening = { what: "open the archive", signal, isFatal };
    const lastStoredFork = await retry(ports, opening, () =>
      lastForkNumber(ports.target, firstReply.clusterId, origin),
    );
    const fork: number = Math.max(
      lastStoredFork,
      divergedLineage?.origin === origin ? divergedLineage.fork + 1 : 0,
    );
    const name = lineageName(origin, fork);
    const retentionMs =
      chosenRetentionMs ??
      (await retry(ports, opening, () =>
        rememberedRetentionMs(ports.target, firstReply.clusterId, name),
      ));
    logRetention(ports.log, retentionMs);
    const lastReply = await writeLineage({ ...ports, retentionMs }, { firstReply, name }, signals);
    if (!hasSameApplication(lastReply, firstReply)) continue;
    divergedLineage = lastReply.origin === origin ? { origin, fork } : null;
    const why =
      divergedLineage === null
        ? "the cluster was restored, recovered or replaced"
        : "the cluster has lost archived changes, as if its disks were reverted";
    ports.log("warning", `${why}; a new lineage begins, and the old one stays in the archive`);
  }
}

function logRetention(log: ArchiverPorts["log"], retentionMs: number): void {
  const days = retentionMs / 86_400_000;
  if (retentionMs === Infinity) {
    const remedy = "start the archiver once with --retention or ARCHIVE_RETENTION";
    log("warning", `the archive does not record its retention, so nothing expires; ${remedy}`);
  } else if (days > 1 && Number.isInteger(days)) log("info", `the retention is ${days} days`);
  else log("info", `the retention is ${formatDuration(retentionMs)}`);
}

function waitForOrigin(
  ports: Omit<ArchiverPorts, "retentionMs">,
  isStartup: boolean,
  signal: AbortSignal,
): Promise<[ReadEntriesReply, OriginId]> {
  const isFatal = (error: Error): boolean =>
    isStartup && error instanceof RequestError && FATAL_AT_STARTUP.has(error.code);
  return retry(
    ports,
    { what: "read from the cluster", signal, pauseMaxMs: 500, isFatal },
    async () => {
      const reply = await ports.source.read(null, signal);
      requireReplayableLog(reply);
      if (reply.origin !== null) return [reply, reply.origin];
      const message = "archiving cannot start until all members have been up at the same time";
      throw new RequestError("notReady", "notApplied", { message });
    },
  );
}

/** Throws if a restore could not replay the application's commands. A RequestError is retried. */
function requireReplayableLog({ clusterId, hasApplication, summary }: ReadEntriesReply): void {
  if (summary?.effects === "pending") {
    const message = "its state machine does not log effects yet: quorate status says why";
    throw new RequestError("notReady", "notApplied", { message });
  }
  if (!hasApplication || summary?.effects === "logged") return;
  throw new CommandError("failed", `${clusterId} embeds an application, so it cannot be archived`, {
    why: [
      "a restore replays the archived commands offline, without the application's code",
      "that works only with defineStateMachine, once quorate status says that it logs effects",
    ],
    try: ["quorate snapshot save backup.snap   (on a schedule)"],
  });
}
