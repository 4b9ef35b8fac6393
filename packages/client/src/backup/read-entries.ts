import type { LineagePosition, ReadEntriesReply } from "@quorate/wire";
import type { BackupSummary } from "@quorate/wire/backup";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { BackupSaver, type SaveBackupOptions } from "./save-backup.ts";

/**
 * Gives this module access to each client's request runner. Log entries are an internal format, so
 * the public API has no method to read them.
 */
export const CALLS_BY_CLIENT: WeakMap<object, ClientCalls> = new WeakMap();

export interface ReadEntriesOptions extends Partial<RequestLimits> {
  /**
   * Send the request only to this node. By default, any node that is in contact with a quorum may
   * serve it.
   */
  readonly endpoint?: string | null;
}

/** Reads applied log entries through a `QuorateClient`, for an archive. */
export function readEntries(
  client: { readonly endpoints: readonly string[] },
  after: LineagePosition | null,
  { endpoint = null, signal = null, timeoutMs }: ReadEntriesOptions = {},
): Promise<ReadEntriesReply> {
  const calls = callsOf(client);
  const request = callRequest("ReadEntries", {
    operationName: "log read",
    fields: () => ({ after }),
    // Copy the records, because they are a view of the connection's read buffer.
    extractResult: (reply) => ({ ...reply, records: Buffer.from(reply.records) }),
  });
  const limits = { timeoutMs: timeoutMs ?? calls.timeoutMs, signal };
  return calls.call(0, limits, {
    ...request,
    pinnedTo: endpoint,
    attemptTimeoutBaseMs: calls.timeoutMs,
  });
}

/**
 * Saves a backup that includes old revisions, so that later log entries can be replayed on it: a
 * transaction's outcome can depend on old revisions.
 */
export function saveBackupWithHistory(
  client: object,
  file: string,
  options: SaveBackupOptions,
): Promise<BackupSummary> {
  return new BackupSaver(callsOf(client), file, options, true).save();
}

export function callsOf(client: object): ClientCalls {
  const calls = CALLS_BY_CLIENT.get(client);
  if (calls === undefined) throw new TypeError("an archive needs a QuorateClient");
  return calls;
}
