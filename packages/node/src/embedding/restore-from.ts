import { randomUUID } from "node:crypto";
import { clientHello } from "@quorate/wire";
import { BackupError } from "@quorate/wire/backup";
import type { SecurityOptions } from "@quorate/client/lib";
import { dialerFor } from "@quorate/client/credentials";
import type { UploadSource } from "@quorate/wire/founding";
import { InitError, isRestoredFrom, openBackup, restoreCluster } from "@quorate/wire/founding";
import { systemStack } from "@quorate/wire/net";
import { ConfigError } from "../config/config-error.ts";
import type { NodeConfig } from "../config/node-config.ts";
import type { QuorateServer } from "../server/server.ts";
import {
  isBootstrapped,
  isRestoreUnfinished,
  readSeal,
  setRestoreUnfinished,
} from "../storage/index.ts";

/**
 * How long a restore may go without progress. It is long because a deployment may start the members
 * minutes apart.
 */
const STALL_TIMEOUT_MS = 300_000;

const HAS_DATA_REMEDY =
  "to restore, stop every member and move the files out of its data directory; to keep the data, remove restoreFrom";

export interface RestoreJob {
  readonly path: string;
  readonly config: NodeConfig;
  readonly credentials: SecurityOptions;
  /**
   * Starts the node. If the node has no data, the promise resolves only after the backup is
   * restored.
   */
  readonly launch: (signal: AbortSignal) => Promise<QuorateServer>;
}

/**
 * Starts a node that has the option `restoreFrom`. If the node has no data, this restores the
 * cluster from that backup, as `quorate init --from` would. Several members may do that at once. Data
 * is refused, unless an interrupted restore of that backup left it, so that the option cannot stay
 * in a program.
 * @throws ConfigError if the backup is unusable, or the node or the cluster has data.
 */
export async function launchRestored(job: RestoreJob): Promise<QuorateServer> {
  const { dataDirectory } = job.config;
  if (holdsData(dataDirectory) && !isRestoreUnfinished(dataDirectory)) {
    const problem = `${dataDirectory} already holds data, so remove this option. At every start, it would bring the backup back whenever the data is missing`;
    throw restoreError(problem, HAS_DATA_REMEDY);
  }
  try {
    const backup = await openBackup(job.path);
    try {
      return await launchFrom(backup, job);
    } finally {
      await backup.close();
    }
  } catch (error) {
    throw toConfigError(error, job.path);
  }
}

/** A node in the middle of `quorate recover` has data too: `readSeal` finds that command's marker. */
function holdsData(directory: string): boolean {
  return isBootstrapped(directory) || readSeal(directory) !== null;
}

/** Starts the node, and restores `backup` if the node has no data. */
async function launchFrom(backup: UploadSource, job: RestoreJob): Promise<QuorateServer> {
  const { config } = job;
  const hasData = holdsData(config.dataDirectory);
  setRestoreUnfinished(config.dataDirectory, true);
  const controller = new AbortController();
  const { signal } = controller;
  const abortWith = (error: unknown): null => {
    controller.abort(error);
    return null;
  };
  const [server] = await Promise.all([
    job.launch(signal).catch(abortWith),
    hasData ? null : restore(backup, job, signal).catch(abortWith),
  ]);
  // Fail if the node has other data. Silently ignoring `restoreFrom` would let the operator believe
  // that the backup was restored. `server.origin` is the id that the cluster got when it was
  // created or restored, and includes part of the backup's id after a restore.
  if (
    server !== null &&
    server.status().lastLogIndex > 0 &&
    !isRestoredFrom(server.origin, backup.id)
  ) {
    abortWith(
      restoreError(
        `${config.dataDirectory} holds data that is not from this backup`,
        HAS_DATA_REMEDY,
      ),
    );
  }
  try {
    const isInterrupted = signal.aborted && holdsData(config.dataDirectory);
    if (!isInterrupted) setRestoreUnfinished(config.dataDirectory, false);
  } catch (error) {
    abortWith(error);
  }
  if (server !== null && !signal.aborted) return server;
  await server?.stop();
  throw signal.reason;
}

async function restore(
  backup: UploadSource,
  { config, credentials }: RestoreJob,
  signal: AbortSignal,
): Promise<void> {
  await restoreCluster({
    dialer: dialerFor(credentials),
    stack: systemStack,
    hello: { ...clientHello(config.nodeId, randomUUID()), clusterId: config.clusterId },
    endpoints: [],
    members: config.initialCluster,
    backup,
    wallMs: Date.now(),
    timeoutMs: STALL_TIMEOUT_MS,
    signal,
  });
}

function toConfigError(error: unknown, path: string): unknown {
  if (error instanceof BackupError) {
    return restoreError(
      `cannot read ${path}: ${error.message}`,
      "a file that quorate snapshot status accepts",
    );
  }
  if (!(error instanceof InitError)) return error;
  const remedy =
    error.code === "hasData" ? HAS_DATA_REMEDY : "correct that, and start the node again";
  return restoreError([error.message, ...error.why].join("; "), remedy);
}

function restoreError(problem: string, remedy: string): ConfigError {
  return new ConfigError([{ key: "restoreFrom", problem, remedy }]);
}
