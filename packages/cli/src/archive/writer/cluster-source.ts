import * as fs from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import {
  type QuorateClient,
  readEntries,
  RequestError,
  saveBackupWithHistory,
} from "@quorate/client/lib";
import type { ReadEntriesReply } from "@quorate/wire";
import { BackupError } from "@quorate/wire/backup";

import { makeScratchFolder } from "../../process/scratch-folder.ts";
import type { ArchiveSource } from "./archiver-ports.ts";

/**
 * The timeout for a request to one particular node. It is short, because while we wait for an
 * unresponsive node, the others may compact away the entries that we need.
 */
const SINGLE_NODE_TIMEOUT_MS = 1000;
/**
 * Extra time for reads after one has timed out, because large replies may be crossing a slow link.
 * The extra time is dropped once a reply is smaller than `SMALL_REPLY_BYTES`.
 */
const SLOW_LINK_EXTRA_MS = 30_000;
const SMALL_REPLY_BYTES = 65_536;
/** After a search for the leader has failed, how long to wait before the next search. */
const LEADER_SEARCH_PAUSE_MS = 5000;

/**
 * Reads log entries and full backups from a live cluster, for the archiver.
 *
 * A read asks a second node if the first node has compacted the entries away, or cannot report the
 * time on the leader's clock. The second reply is used only if both replies come from the same
 * cluster, as shown by the cluster's unique id (`origin`).
 */
export function clusterSource(client: QuorateClient, timeoutMs: number): ArchiveSource {
  let extraTimeoutMs = 0;
  const readFromLeader = leaderReader(client);
  let endpointProbes: Promise<unknown> | undefined;
  return {
    async read(after, signal) {
      // Contact every endpoint before the first read, so that the client notices if any belongs to
      // another cluster. The client checks this by itself too, but waits only briefly for a slow
      // endpoint.
      endpointProbes ??= Promise.allSettled(
        client.endpoints.map((endpoint) =>
          client.status(endpoint, { signal, timeoutMs: SINGLE_NODE_TIMEOUT_MS }),
        ),
      );
      await endpointProbes;
      const requestOptions = { signal, timeoutMs: timeoutMs + extraTimeoutMs };
      const reply = await readEntries(client, after, requestOptions).catch((error: unknown) => {
        if (error instanceof RequestError && error.code === "timeout") {
          extraTimeoutMs = SLOW_LINK_EXTRA_MS;
        }
        throw error;
      });
      if (reply.records.length < SMALL_REPLY_BYTES) extraTimeoutMs = 0;
      if (!reply.isCompacted) {
        // The archiver needs the leader's current time, because entries are timestamped by the
        // leader's clock. A follower that has no new entries cannot supply that time, so ask the
        // leader.
        const lacksLeaderTime = reply.summary?.isLeader === false && reply.records.length === 0;
        const leaderReply = lacksLeaderTime ? await readFromLeader(after, signal) : null;
        return leaderReply?.origin === reply.origin && !leaderReply.isCompacted
          ? leaderReply
          : reply;
      }
      // Members compact their logs at different times, so another may still have the entries.
      for (const endpoint of client.endpoints) {
        const options = { endpoint, signal, timeoutMs: SINGLE_NODE_TIMEOUT_MS };
        const otherNodeReply = await readEntries(client, after, options).catch((error: unknown) => {
          if (error instanceof RequestError) return reply;
          throw error;
        });
        if (otherNodeReply.origin === reply.origin && otherNodeReply.records.length > 0) {
          return otherNodeReply;
        }
      }
      return reply;
    },
    async withBackup(signal, use) {
      const folder = await makeScratchFolder("archive").catch((cause: unknown) => {
        const message = `${(cause as Error).message}; set TMPDIR to a writable directory`;
        throw new BackupError("file", message, { cause });
      });
      try {
        const file = join(folder, "full.snap");
        const backup = await saveBackupWithHistory(client, file, { signal }).catch(
          (cause: unknown) => {
            if (!(cause instanceof BackupError) || cause.code !== "file") throw cause;
            const message = `${cause.message}; TMPDIR (${tmpdir()}) needs room for one backup`;
            throw new BackupError("file", message, { cause });
          },
        );
        return await use(backup, file);
      } finally {
        await fs.rm(folder, { recursive: true, force: true });
      }
    },
  };
}

/**
 * Returns a function that reads entries from the leader. The function returns null if the leader is
 * unreachable, so that archiving can continue without it.
 */
function leaderReader(
  client: QuorateClient,
): (...request: Parameters<ArchiveSource["read"]>) => Promise<ReadEntriesReply | null> {
  let leaderEndpoint: string | null = null;
  let nextSearchAtMs = 0;
  return async (after, signal) => {
    if (performance.now() < nextSearchAtMs) return null;
    const replies = (leaderEndpoint === null ? client.endpoints : [leaderEndpoint]).map(
      async (endpoint) => {
        const reply = await readEntries(client, after, {
          endpoint,
          signal,
          timeoutMs: SINGLE_NODE_TIMEOUT_MS,
        });
        if (reply.summary?.isLeader !== true) throw new Error(`${endpoint} does not lead`);
        return { endpoint, reply };
      },
    );
    const found = await Promise.any(replies).catch(() => null);
    if (found === null && leaderEndpoint === null) {
      nextSearchAtMs = performance.now() + LEADER_SEARCH_PAUSE_MS;
    }
    leaderEndpoint = found?.endpoint ?? null;
    return found?.reply ?? null;
  };
}
