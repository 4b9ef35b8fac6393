import { readFileSync, writeFileSync } from "node:fs";
import type {
  EtcdAnswer,
  EtcdOperation,
  KeyValue,
  Refusal,
  RevisionEvents,
  WatchOptions,
} from "../operations.ts";

const FILE = new URL("../recorded-answers.jsonl", import.meta.url);

export interface AnsweredOperation {
  readonly operation: EtcdOperation;
  readonly answer: EtcdAnswer;
}

export interface AnsweredWatch {
  /** How many operations had been answered when it ended. */
  readonly afterOperations: number;
  readonly revision: number;
  readonly options: WatchOptions;
  readonly answer: readonly RevisionEvents[] | Refusal;
}

/** What a real etcd did. */
export interface Recorded {
  readonly etcd: { readonly version: string; readonly seed: number };
  readonly operations: readonly AnsweredOperation[];
  /** The events of all keys, with `prevKv`, as a watch received them while the operations ran. */
  readonly events: readonly RevisionEvents[];
  /** Watches that began in the past. No compaction came while they were open. */
  readonly watches: readonly AnsweredWatch[];
}

/** Writes one JSON line per item, with each key-value record packed as an array. */
export function writeRecorded(recorded: Recorded): void {
  const lines = [recorded.etcd, ...recorded.operations, ...recorded.events, ...recorded.watches];
  writeFileSync(FILE, lines.map((line) => `${JSON.stringify(line, pack)}\n`).join(""));
}

export function readRecorded(): Recorded {
  const lines = readFileSync(FILE, "utf8").trimEnd().split("\n");
  const [etcd, ...rest] = lines.map((line) => JSON.parse(line, unpack) as object);
  return {
    etcd: etcd as Recorded["etcd"],
    operations: rest.filter((line) => "operation" in line) as AnsweredOperation[],
    events: rest.filter((line) => "events" in line) as RevisionEvents[],
    watches: rest.filter((line) => "options" in line) as AnsweredWatch[],
  };
}

function pack(_name: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("createRevision" in value)) return value;
  if (!("lease" in value && "version" in value && "modRevision" in value)) return value;
  const kv = value as KeyValue;
  return [kv.key, kv.value, kv.createRevision, kv.modRevision, kv.version, kv.lease];
}

function unpack(_name: string, value: unknown): unknown {
  if (!Array.isArray(value) || value.length !== 6 || typeof value[0] !== "string") return value;
  const [key, text, createRevision, modRevision, version, lease] = value as unknown[];
  if (typeof version !== "number") return value;
  return { key, createRevision, modRevision, version, value: text, lease };
}
