/*
 * The requests that only the `quorate` command makes. They are not methods, because the command
 * compiles against this package's declarations, which omit internal members.
 */
import type {
  BusyClient,
  FolderEntry,
  FoldersReply,
  KeyRange,
  LineagePosition,
  ListingReply,
  MemberReload,
  NodeStatus,
  ReadEntriesReply,
  ReadListingRequest,
} from "@quorate/wire";
import type { BackupSummary } from "@quorate/wire/backup";
import type { RequestLimits } from "./arguments/options-argument.ts";
import { BackupSaver, type SaveBackupOptions } from "./backup/save-backup.ts";
import { callRequest } from "./connection/call-request.ts";
import type { QuorateClient } from "./quorate-client.ts";
import { historyChangedError } from "./runtime/request-error.ts";
import { PassedOptions } from "./arguments/options-argument.ts";
import type { IncrementOptions, IncrementResult } from "./store/increment.ts";
import { TtlLeases } from "./store/ttl-leases.ts";
import { readClusterClock } from "./store/cluster-time.ts";
import { Writes } from "./store/writes.ts";
import { parseKeysArgument } from "./values/keys.ts";

interface ReadEntriesOptions extends Partial<RequestLimits> {
  /**
   * Send the request only to this node. By default, any node that is in contact with a quorum may
   * serve it.
   */
  readonly endpoint?: string | null;
}

/** Reads applied log entries, for an archive. */
export function readEntries(
  client: QuorateClient,
  after: LineagePosition | null,
  { endpoint = null, signal = null, timeoutMs }: ReadEntriesOptions = {},
): Promise<ReadEntriesReply> {
  const calls = client.callRunner;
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
  client: QuorateClient,
  file: string,
  options: SaveBackupOptions,
): Promise<BackupSummary> {
  return new BackupSaver(client.callRunner, file, options, true).save();
}

/**
 * Moves a store without keys to `revision`, for `quorate import`. Resolves with the store's
 * revision, which may be lower if the store has keys.
 */
export function raiseRevision(client: QuorateClient, revision: number): Promise<number> {
  const calls = client.callRunner;
  return calls.write(0, { timeoutMs: calls.timeoutMs, signal: null }, (session) =>
    callRequest("RaiseRevision", {
      operationName: "revision change",
      fields: () => ({ revision, session: session() }),
      extractResult: (reply) => {
        calls.noteRevision(reply.revision);
        return reply.revision;
      },
    }),
  );
}

/** `client.increment`, with all that `quorate incr` prints. */
export function incrementKey(
  client: QuorateClient,
  key: Uint8Array,
  options: IncrementOptions,
): Promise<IncrementResult> {
  const calls = client.callRunner;
  return new Writes(calls, new TtlLeases(calls)).increment(key, options);
}

/** The cluster's clock, for `quorate import`. See {@link readClusterClock}. */
export function clusterClock(client: QuorateClient): Promise<(() => number) | null> {
  const calls = client.callRunner;
  return readClusterClock(calls, calls.limitsOf(new PassedOptions(null, [])));
}

/** The status of any node, for the preview of `quorate import`. */
export function anyStatus(client: QuorateClient): Promise<NodeStatus> {
  const calls = client.callRunner;
  const request = callRequest("Status", {
    operationName: "status",
    fields: () => ({}),
    extractResult: ({ status }) => status,
  });
  const limits = { timeoutMs: calls.timeoutMs, signal: null };
  return calls.call(0, limits, { ...request, nodeRequirement: "withLeader" });
}

/** Asks the leader for a page of a state machine's state or timers, for `quorate query`. */
export function readListingPage(
  client: QuorateClient,
  fields: Omit<ReadListingRequest, "type" | "requestId">,
): Promise<ListingReply> {
  const calls = client.callRunner;
  const request = callRequest("ReadListing", {
    operationName: `listing of the ${fields.subject}`,
    fields: () => fields,
    // The page is a view of the connection's read buffer.
    extractResult: (reply) => ({
      ...reply,
      page: reply.page === null ? null : Buffer.from(reply.page),
    }),
  });
  return calls.call(0, { timeoutMs: calls.timeoutMs, signal: null }, request);
}

interface FolderOptions {
  /** How many slashes after the prefix a folder's name has. 0 folds nothing. */
  readonly depth: number;
  readonly withSizes?: boolean;
  /** Reads this node's own copy, which may be stale. */
  readonly endpoint?: string;
}

/** Streams the folders and other keys under `prefix`, in key order and all of one revision. */
export async function* listFolders(
  client: QuorateClient,
  prefix: Uint8Array,
  { depth, withSizes = false, endpoint }: FolderOptions,
): AsyncGenerator<FolderEntry & { readonly revision: number }> {
  const calls = client.callRunner;
  const { nodes } = calls.context;
  if (endpoint !== undefined) nodes.trust(endpoint);
  const { lineage } = nodes;
  const readPage = (range: KeyRange, revision: number): Promise<FoldersReply> => {
    // Every node has the same keys at a revision, so only the first page involves the leader.
    const isStale = revision > 0 || endpoint !== undefined;
    const request = callRequest("Folders", {
      operationName: "listing",
      fields: () => ({
        ...range,
        consistency: isStale ? ("stale" as const) : ("linearizable" as const),
        maxStalenessMs: null,
        minRevision: revision > 0 ? revision : calls.highestSeenRevision,
        revision,
        prefixBytes: prefix.length,
        depth,
        withSizes,
      }),
      extractResult: (reply) => reply,
    });
    return calls.call(
      2 * prefix.length,
      { timeoutMs: calls.timeoutMs, signal: null },
      { ...request, nodeRequirement: isStale ? "any" : "withLeader", pinnedTo: endpoint ?? null },
    );
  };
  let revision = 0;
  let last: FolderEntry | null = null;
  for (let range: KeyRange | null = parseKeysArgument({ prefix }); range !== null;) {
    const page: FoldersReply = await readPage(range, revision);
    if (lineage.endReason !== null) throw historyChangedError(lineage.endReason);
    revision ||= page.revision;
    range = page.rest;
    for (const entry of page.entries) {
      const { name, keyCount, sizeBytes } = entry;
      if (last !== null && Buffer.compare(last.name, name) === 0) {
        last = {
          ...entry,
          keyCount: last.keyCount + keyCount,
          sizeBytes: last.sizeBytes + sizeBytes,
        };
      } else {
        if (last !== null) yield { ...last, revision };
        last = entry;
      }
    }
  }
  if (last !== null) yield { ...last, revision };
}

/** The clients that have sent one node the most requests in the last seconds, busiest first. */
export function busiestClients(
  client: QuorateClient,
  endpoint: string,
): Promise<readonly BusyClient[]> {
  const calls = client.callRunner;
  const request = callRequest("BusiestClients", {
    operationName: "listing of clients",
    fields: () => ({}),
    extractResult: ({ clients }) => clients,
  });
  const limits = { timeoutMs: calls.timeoutMs, signal: null };
  return calls.call(0, limits, { ...request, pinnedTo: endpoint });
}

/** Makes every member load its state machine's module again, and says what each has done. */
export function reloadModule(
  client: QuorateClient,
  timeoutMs: number,
): Promise<readonly MemberReload[]> {
  const request = callRequest("Reload", {
    operationName: "reload",
    fields: () => ({}),
    extractResult: ({ members }) => members,
  });
  return client.callRunner.call(
    0,
    { timeoutMs, signal: null },
    { ...request, failsIfNotUpgraded: true },
  );
}
