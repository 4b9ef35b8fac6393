import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import type { ArchiveGoal, SegmentHeader } from "@quorate/wire/backup";
import { encodeSegment, fullName, headName, segmentName } from "@quorate/wire/backup";
import type { SeededRandom } from "@quorate/wire/random";
import type { ArchiveSource } from "../../src/archive/archive-catalog.ts";
import { restoreArchive } from "../../src/archive/restore-archive.ts";
import type { Recording } from "./recording.ts";
import { keysAt, loadBackup, timeAt } from "./recording.ts";

export interface WriteOptions {
  /** Default: the origin. */
  readonly lineage?: string;
  /** The entries from the first index to the second are left out, as after a compaction. */
  readonly gap?: readonly [number, number];
  /** Default: up to 12, and some segments overlap. */
  readonly segmentEntries?: number;
}

/** A target in memory. */
export class MemoryArchive implements ArchiveSource {
  readonly objects: Map<string, Uint8Array>;
  readonly rootName: string;
  /** Called before each read, with the object or folder. */
  onRead: (name: string) => void = () => undefined;
  readonly #root: string;

  constructor(objects = new Map<string, Uint8Array>(), root = "") {
    this.objects = objects;
    this.#root = root;
    this.rootName = root.split("/").at(-1) ?? "";
  }

  names(pattern: RegExp): string[] {
    return [...this.objects.keys()].filter((name) => pattern.test(name)).toSorted();
  }

  get(name: string): Promise<Uint8Array | null> {
    this.onRead(name);
    return Promise.resolve(this.objects.get(this.#pathOf(name)) ?? null);
  }

  async *stream(name: string): AsyncIterable<Uint8Array> {
    const bytes = (await this.get(name)) ?? new Uint8Array(0);
    for (let at = 0; at < bytes.length; at += 3000) yield bytes.subarray(at, at + 3000);
  }

  async *list(folder: string): ReturnType<ArchiveSource["list"]> {
    this.onRead(folder);
    const prefix = this.#pathOf(folder).replace(/(?<=.)$/u, "/");
    const entries = new Map<string, { name: string; isFolder: boolean; sizeBytes: number }>();
    for (const [path, { length }] of this.objects) {
      if (!path.startsWith(prefix)) continue;
      const [name = "", ...rest] = path.slice(prefix.length).split("/");
      entries.set(name, { name, isFolder: rest.length > 0, sizeBytes: length });
    }
    const sorted = [...entries.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
    yield* await Promise.resolve(sorted);
  }

  /** Archives a recording as if its writers restarted and took over from each other. */
  write(recording: Recording, random: SeededRandom, options: WriteOptions = {}): this {
    const { origin, replaces } = recording.identity;
    const { lineage = origin, gap = [Infinity, Infinity], segmentEntries } = options;
    const folder = `prod/${lineage}`;
    for (const { header, bytes } of recording.fulls.values()) {
      this.objects.set(fullName(folder, header), bytes);
    }
    const log = recording.log();
    const headerAt = (index: number, previousIndex: number): SegmentHeader => ({
      clusterId: "prod",
      history: lineage,
      replaces,
      index,
      term: log[index - 1]?.term ?? 1,
      revision: recording.last.revision,
      timeMs: timeAt(index),
      previousIndex,
    });
    for (let firstIndex = 1, group = 1, end = 0; end < log.length; firstIndex = end + 1) {
      const previousIndex = end;
      if (firstIndex === gap[0]) firstIndex = gap[1] + 1;
      const limit = firstIndex < gap[0] ? Math.min(gap[0] - 1, log.length) : log.length;
      end = Math.min(limit, firstIndex + (segmentEntries ?? random.between(1, 12)) - 1);
      const header = headerAt(end, previousIndex);
      if (segmentEntries === undefined && random.chance(0.2) && firstIndex === previousIndex + 1) {
        firstIndex = Math.max(group, firstIndex - random.below(2));
        group = firstIndex;
      }
      const bytes = encodeSegment(header, log.slice(firstIndex - 1, end));
      this.objects.set(segmentName(folder, group, { ...header, firstIndex }), bytes);
    }
    this.objects.set(headName(folder), encodeSegment(headerAt(log.length, log.length)));
    return this;
  }

  /** Fails unless the goal can be restored. */
  async restore(goal: ArchiveGoal = {}) {
    const result = await restoreArchive(this, goal);
    if (result.kind !== "restored") assert.fail(JSON.stringify({ goal, result }));
    const bytes = await buffer(result.backup);
    return { ...result, ...loadBackup(bytes), bytes };
  }

  /** Restores a revision, and compares it with the live cluster. Returns whether it had a hash there. */
  async checkRevision(recording: Recording, revision: number): Promise<boolean> {
    const { store, header } = await this.restore({ revision });
    const { keys, hash } = recording.states.get(revision) ?? assert.fail();
    assert.equal(store.revision, revision);
    if (keys !== null) assert.deepEqual(keysAt(store, revision), keys, `revision ${revision}`);
    // If no earlier backup is left, one at this revision stands for it.
    const full = recording.fulls.get(header.index)?.header;
    if (hash === null || full?.stateHash === header.stateHash) return false;
    assert.equal(store.stateHash(), hash, `revision ${revision}`);
    return true;
  }

  #pathOf(name: string): string {
    const parts = [...this.#root.split("/"), ...name.split("/")].filter((part) => part !== "");
    const up = parts.indexOf("..");
    return (up === -1 ? parts : parts.toSpliced(up - 1, 2)).join("/");
  }
}
