import type { BusyClient, FolderEntry, FoldersReply, KeyRange } from "@quorate/wire";
import { callsOf } from "../backup/read-entries.ts";
import { callRequest } from "../connection/call-request.ts";
import { historyChangedError } from "../runtime/request-error.ts";
import { parseKeysArgument } from "../values/keys.ts";

export interface FolderOptions {
  /** How many slashes after the prefix a folder's name has. 0 folds nothing. */
  readonly depth: number;
  readonly withSizes?: boolean;
  /** Reads this node's own copy, which may be stale. */
  readonly endpoint?: string;
}

/** Streams the folders and other keys under `prefix`, in key order and all of one revision. */
export async function* listFolders(
  client: object,
  prefix: Uint8Array,
  { depth, withSizes = false, endpoint }: FolderOptions,
): AsyncGenerator<FolderEntry & { readonly revision: number }> {
  const calls = callsOf(client);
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
export function busiestClients(client: object, endpoint: string): Promise<readonly BusyClient[]> {
  const calls = callsOf(client);
  const request = callRequest("BusiestClients", {
    operationName: "listing of clients",
    fields: () => ({}),
    extractResult: ({ clients }) => clients,
  });
  const limits = { timeoutMs: calls.timeoutMs, signal: null };
  return calls.call(0, limits, { ...request, pinnedTo: endpoint });
}
