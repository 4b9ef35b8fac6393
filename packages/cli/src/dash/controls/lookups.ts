import type { DescribedEntry, NodeId } from "@quorate/wire";
import {
  ALL_KEYS,
  type HistoryChange,
  type QuorateClient,
  RequestError,
} from "@quorate/client/lib";
import { visibleStart } from "@quorate/wire/text";
import type { NodeRow } from "../../dash-state/select.ts";
import type { UiState } from "./ui-state.ts";
import { paced } from "../../connection/connection-settings.ts";

export interface ShownKey {
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly modRevision: number;
  readonly version: number;
  /** The start of the value; null if it has not been fetched. */
  readonly value: string | null;
}

export type ShownChange = Pick<HistoryChange, "revision" | "time" | "user" | "type"> & {
  /** The start of the value. */
  readonly value: string;
};

/** One key's changes, newest first. */
interface ShownHistory {
  readonly key: Uint8Array;
  readonly changes: readonly ShownChange[];
  readonly compactRevision: number;
}

/**
 * Data that the streams do not carry. It is requested from the selected node while a page shows it.
 */
export interface Lookups {
  readonly nodeId: NodeId | null;
  /** Null if the last request was for another page. */
  readonly entries: readonly DescribedEntry[] | null;
  readonly keys: readonly ShownKey[] | null;
  readonly history?: ShownHistory;
  readonly problem: string | null;
}

export const NO_LOOKUPS: Lookups = { nodeId: null, entries: null, keys: null, problem: null };

/** Enough rows for the tallest screen. */
const ROWS = 56;
export const KEYS_MAX = 1000;
const HISTORY_TIMEOUT_MS = 1_000;
const SHOWN_MAX_BYTES = 200;
/** Limit on the values that one lookup fetches. The next lookup fetches the rest. */
const FETCHED_MAX_BYTES = 1024 * 1024;

/**
 * A client never reads an older revision than it has seen, so one that has talked to other nodes
 * could not show the keys of a node that lags. Each selected process gets a new one.
 */
export class LookupClient {
  readonly #connect: () => QuorateClient;
  #current: { readonly process: string; readonly client: QuorateClient } | null = null;
  #isClosed = false;

  constructor(connect: () => QuorateClient) {
    this.#connect = connect;
  }

  of({ address, status }: NodeRow): QuorateClient {
    const process = [address, status?.bootId].join();
    if (this.#current?.process !== process) {
      void this.#current?.client.close();
      this.#current = { process, client: this.#connect() };
      if (this.#isClosed) void this.close();
    }
    return this.#current.client;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#current?.client.close();
  }
}

/** Fetches what the current page needs. A failed request is returned as `problem`. */
export async function lookUp(
  client: QuorateClient,
  ui: UiState,
  { id, address, status }: NodeRow,
  before: Lookups,
): Promise<Lookups> {
  const found = { ...NO_LOOKUPS, nodeId: id };
  try {
    if (ui.page === "history" && ui.opened !== null) {
      return { ...found, history: await lookUpHistory(client, ui.opened.key, ui.anchor) };
    }
    return ui.page === "keys"
      ? { ...found, keys: await lookUpKeys(client, ui, address, before.keys ?? []) }
      : {
          ...found,
          entries: await client.inspect(address).log(ROWS, ui.anchor ?? status?.lastLogIndex),
        };
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return { ...found, problem: error.message };
  }
}

async function lookUpKeys(
  client: QuorateClient,
  { prefix, anchor }: UiState,
  endpoint: string,
  before: readonly ShownKey[],
): Promise<ShownKey[]> {
  const reading = { consistency: "stale", endpoint } as const;
  // The selected key may be in the first row or in the last.
  const first = (anchor ?? 0) - ROWS;
  const limit = Math.min(KEYS_MAX, (anchor ?? 0) + ROWS);
  const keys: ShownKey[] = [];
  let fetchedBytes = 0;
  for await (const record of client.range(prefix === "" ? ALL_KEYS : { prefix }, {
    ...reading,
    limit,
    keysOnly: true,
  })) {
    const { modRevision, version } = record;
    const key = shown(record.key);
    let value =
      before.find((old) => old.key === key && old.modRevision === modRevision)?.value ?? null;
    if (value === null && keys.length >= first && fetchedBytes < FETCHED_MAX_BYTES) {
      const { found } = await client.get(record.key, reading);
      if (found === null) continue;
      fetchedBytes += found.value.length;
      value = shown(found.value);
    }
    keys.push({ key, bytes: Uint8Array.from(record.key), modRevision, version, value });
  }
  return keys;
}

async function lookUpHistory(
  client: QuorateClient,
  key: Uint8Array,
  anchor: number | null,
): Promise<ShownHistory> {
  const stream = client.history(key, {
    limit: Math.min(KEYS_MAX, (anchor ?? 0) + ROWS),
    timeoutMs: paced(HISTORY_TIMEOUT_MS),
  });
  const changes: ShownChange[] = [];
  for await (const { revision, time, user, type, value } of stream) {
    changes.push({ revision, time, user, type, value: shown(value) });
  }
  return { key, changes, compactRevision: stream.compactRevision };
}

export function shown(bytes: Uint8Array): string {
  return visibleStart(bytes, SHOWN_MAX_BYTES);
}
