/* What a live cluster applied and held, as the reference for the restores of its archive. */
import assert from "node:assert/strict";
import type { KeyRange, LogEntry } from "@quorate/wire";
import type { BackupHeader } from "@quorate/wire/backup";
import { BackupDecoder } from "@quorate/wire/backup";
import type { SeededRandom } from "@quorate/wire/random";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type { StoreLevel } from "../../src/kv/primitives/features.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { BackupStream } from "../../src/service/backup/backup-stream.ts";
import { comparable } from "../kv/generated/comparable.ts";
import { generateRun } from "../kv/generated/generated-run.ts";
import { rangeAt } from "../kv/store-under-test.ts";

const EVERYTHING: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export interface LiveState {
  /** Null if the store could no longer read that revision at the end of its entry. */
  readonly keys: unknown[] | null;
  /** Null inside an entry, where a node computes no hash. */
  readonly hash: string | null;
}

export interface Identity {
  readonly origin: string;
  readonly replaces: readonly string[];
}

/** The nodes' clock at an index. */
export function timeAt(index: number): number {
  return 1.8e12 + 10 * index;
}

export class Recording {
  readonly identity: Identity;
  readonly commands = new Map<number, LogEntry>();
  /** At the moment when each revision was made. */
  readonly states = new Map<number, LiveState>();
  readonly fulls = new Map<number, { header: BackupHeader; bytes: Buffer }>();
  last = { index: 0, revision: 0, hash: "" };
  readonly #takesFull: () => boolean;

  constructor(takesFull: () => boolean, identity: Identity = { origin: "first", replaces: [] }) {
    this.#takesFull = takesFull;
    this.identity = identity;
  }

  /** A member's store. Any number of them may report to one recording. */
  newStore(): KvStateMachine {
    return new RecordedStore(this);
  }

  /** The whole log. Entries that reached no store changed no state. */
  log(): LogEntry[] {
    const entries: LogEntry[] = [];
    for (let index = 1, term = 1; index <= this.last.index; index++) {
      const entry = this.commands.get(index) ?? {
        index,
        term,
        kind: "noop",
        data: Buffer.alloc(0),
      };
      entries.push(entry);
      term = entry.term;
    }
    return entries;
  }

  applied(store: KvStateMachine, entry: LogEntry, revisionBefore: number, result: KvResult): void {
    if (entry.index <= this.last.index) return;
    const { revision } = store;
    this.commands.set(entry.index, { ...entry, data: Uint8Array.from(entry.data) });
    this.last = { index: entry.index, revision, hash: store.stateHash() };
    // A restore stops before the rest of a list, even if that changes only sessions.
    const hasRest =
      result.kind === "changes" &&
      result.results.slice(0, -1).some((one) => one.revision === revision);
    for (let at = revisionBefore + 1; at <= revision; at++) {
      const hash = at === revision && !hasRest ? this.last.hash : null;
      this.states.set(at, { keys: keysAt(store, at), hash });
    }
    if (this.fulls.size === 0 || this.#takesFull()) this.saveFull(store, entry);
  }

  saveFull(store: KvStateMachine, { index, term }: Pick<LogEntry, "index" | "term">): void {
    const point = { clusterId: "prod", node: "n1", index, term, timeMs: timeAt(index) };
    const stream = new BackupStream(store, { ...point, ...this.identity, isStale: false });
    const chunks = [];
    while (!stream.isEnded) chunks.push(stream.read());
    stream.release();
    this.fulls.set(index, { header: stream.header, bytes: Buffer.concat(chunks) });
  }
}

class RecordedStore extends KvStateMachine {
  readonly #recording: Recording;
  /** From before the entry's first part. */
  #revisionBefore: number | null = null;

  constructor(recording: Recording) {
    super();
    this.#recording = recording;
  }

  override prepare(entry: LogEntry, partWork?: number): boolean {
    if (!this.isMidEntry) this.#revisionBefore = this.revision;
    return super.prepare(entry, partWork);
  }

  override apply(entry: LogEntry): KvResult {
    const before = this.isMidEntry ? (this.#revisionBefore ?? 0) : this.revision;
    const result = super.apply(entry);
    this.#recording.applied(this, entry, before, result);
    return result;
  }
}

/** Generated requests of every kind, on a leader that may upgrade its store to `level` midway. */
export function recordRequests(
  random: SeededRandom,
  options: { readonly requests: number; readonly level: StoreLevel; readonly identity?: Identity },
): Recording {
  const recording = new Recording(() => random.chance(0.04), options.identity);
  const store = recording.newStore();
  for (const step of generateRun(random.fork("run"), {
    ...options,
    indexStep: 1,
    isStoreOnly: true,
  }).steps) {
    if ("entry" in step) store.apply(step.entry);
  }
  return recording;
}

export function keysAt(store: KvStateMachine, revision: number): unknown[] | null {
  const keys: unknown[] = [];
  for (let rest: KeyRange | null = EVERYTHING; rest !== null;) {
    const part = store.readRange({ ...rangeAt("", revision), ...rest });
    if ("code" in part) return null;
    keys.push(...part.kvs.map(comparable));
    rest = part.rest;
  }
  return keys;
}

export function loadBackup(bytes: Uint8Array): { store: KvStateMachine; header: BackupHeader } {
  const store = new KvStateMachine();
  const restorer = store.restore();
  const decoder = new BackupDecoder((content) => restorer.write(content));
  decoder.write(bytes);
  const { header } = decoder.finish();
  restorer.finish();
  assert.equal(store.stateHash(), header.stateHash);
  return { store, header };
}
