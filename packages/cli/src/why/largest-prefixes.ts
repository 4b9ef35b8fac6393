import { listFolders, type QuorateClient } from "@quorate/client/lib";
import { type KeyTotals, memoryOfKeys } from "@quorate/wire";
import { formatBytes, textOfBytes, visibleText } from "@quorate/wire/text";

import { leaderStatus } from "../cluster/health/node-health.ts";
import { STORE_WARNING_FRACTION } from "../cluster/health/findings.ts";
import { groupedDigits } from "../output/grouped-digits.ts";
import { jsonBytes, jsonCount, type JsonValue } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";
import { type ObservedCluster, reachableMembers, sendToNodes } from "../target/observed-cluster.ts";

const SHOWN_MAX = 5;
/** A folder with more entries is one collection, such as `accounts/`, and is shown whole. */
const OPENED_ENTRIES_MAX = 100;
/** Each opening counts the folder's keys again. */
const OPENINGS_MAX = 4;

interface Prefix extends KeyTotals {
  readonly name: Uint8Array;
  /** Whether these are only the keys that have no further slash after `name`. */
  readonly isRest: boolean;
}

export interface LargestPrefixes {
  /** Largest first. */
  readonly prefixes: readonly Prefix[];
  /** Why they are unknown. */
  readonly notes: readonly string[];
}

/** What fills a full or nearly full store, as far as the user may read it. Otherwise nothing. */
export async function findLargestPrefixes(observed: ObservedCluster): Promise<LargestPrefixes> {
  const status = leaderStatus(observed.report);
  const { storeBytes = 0, storeMaxBytes = 0 } = status ?? {};
  const isFilled = storeMaxBytes > 0 && storeBytes >= STORE_WARNING_FRACTION * storeMaxBytes;
  const leaders = reachableMembers(observed).filter(({ id }) => isFilled && id === status?.nodeId);
  let prefixes: Prefix[] = [];
  const outcomes = await sendToNodes(observed, leaders, async (client, { address }) => {
    prefixes = await largestPrefixes(client, address);
  });
  const notes = outcomes.flatMap(({ error }) => {
    if (error?.code === "permissionDenied") {
      return "Only a user who may read all keys sees the largest prefixes.";
    }
    return error === null ? [] : `The largest prefixes are unknown: ${error.message}`;
  });
  return { prefixes, notes };
}

/** Opens the largest folder while it holds most of the store, because `app/` alone says little. */
async function largestPrefixes(client: QuorateClient, endpoint: string): Promise<Prefix[]> {
  let prefixes = (await openFolder(client, endpoint, new Uint8Array(0), Infinity)) ?? [];
  for (let openings = 0; openings < OPENINGS_MAX; openings++) {
    const [largest, ...others] = prefixes;
    if (largest === undefined || largest.isRest) break;
    const othersBytes = others.reduce((sum, prefix) => sum + memoryOfKeys(prefix), 0);
    if (memoryOfKeys(largest) <= othersBytes) break;
    const parts = await openFolder(client, endpoint, largest.name, OPENED_ENTRIES_MAX);
    if (parts === null || parts.every(({ isRest }) => isRest)) break;
    prefixes = keepLargest([...parts, ...others]);
  }
  return prefixes;
}

/** The largest parts of a folder, or null if it has more than `entriesMax` entries. */
async function openFolder(
  client: QuorateClient,
  endpoint: string,
  name: Uint8Array,
  entriesMax: number,
): Promise<Prefix[] | null> {
  const rest = { name, isRest: true, keyCount: 0, payloadBytes: 0 };
  let folders: Prefix[] = [];
  let entryCount = 0;
  for await (const entry of listFolders(client, name, { depth: 1, withSizes: true, endpoint })) {
    const { keyCount, sizeBytes: payloadBytes } = entry;
    entryCount += 1;
    if (entryCount > entriesMax) return null;
    if (entry.isFolder) {
      folders = keepLargest([
        ...folders,
        { name: entry.name, isRest: false, keyCount, payloadBytes },
      ]);
    } else {
      rest.keyCount += keyCount;
      rest.payloadBytes += payloadBytes;
    }
  }
  return rest.keyCount === 0 ? folders : keepLargest([...folders, rest]);
}

function keepLargest(prefixes: Prefix[]): Prefix[] {
  return prefixes.sort((a, b) => memoryOfKeys(b) - memoryOfKeys(a)).slice(0, SHOWN_MAX);
}

export function printLargestPrefixes(printer: Printer, { prefixes, notes }: LargestPrefixes): void {
  for (const note of notes) printer.note(note);
  if (prefixes.length === 0) return;
  printer.line("The largest prefixes, with each key's overhead:");
  const columns = [
    { heading: "SIZE", align: "right" },
    { heading: "KEYS", align: "right" },
    { heading: "PREFIX" },
  ] as const;
  const rows = prefixes.map((prefix) => [
    formatBytes(memoryOfKeys(prefix), "binary"),
    groupedDigits(prefix.keyCount),
    describeName(prefix),
  ]);
  printer.table({ columns, rows }, "readable");
}

function describeName({ name, isRest }: Prefix): string {
  const text = visibleText(textOfBytes(name));
  if (!isRest) return text;
  return name.length === 0 ? "(keys in no folder)" : `${text} (without its folders)`;
}

export function prefixFields(prefix: Prefix): JsonValue {
  return {
    prefix: jsonBytes(prefix.name),
    includesFolders: !prefix.isRest,
    keyCount: jsonCount(prefix.keyCount),
    sizeBytes: jsonCount(memoryOfKeys(prefix)),
  };
}
