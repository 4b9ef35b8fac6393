import assert from "node:assert/strict";
import type { SeededRandom } from "@quorate/wire/random";
import { readAll } from "../store-under-test.ts";
import type { Step } from "./generated-run.ts";
import { Replica } from "./replica.ts";

/** Where a run is interrupted by a snapshot. */
export interface Cut {
  /** The number of steps before it. */
  readonly prefix: number;
  /** The revision to compact at just before it, or null. */
  readonly compactRevision: number | null;
  /** The number of steps after which the cluster is restored from a backup. Default: never. */
  readonly restoredAfter?: number;
}

/** A restore derives its first revision from the time, in µs. */
const RESTORED_REVISION = 1_800_000_000_000_000;

/** What the original did while its snapshot was written, and the copy must do too. */
type Played = readonly [step: Step, outcome: unknown];

/**
 * Plays `steps` up to the cut, and saves the store while the run goes on. The loaded copy must equal
 * the original as it was at the cut, give the same results for the rest of the run, and survive a
 * second save and load.
 */
export async function checkRoundTrip(
  steps: readonly Step[],
  cut: Cut,
  random: SeededRandom,
): Promise<void> {
  let original = new Replica();
  for (const [at, step] of steps.slice(0, cut.prefix).entries()) {
    if ("entry" in step) original.play(step);
    if (at + 1 === cut.restoredAfter) original = await original.restored(RESTORED_REVISION);
  }
  if (cut.compactRevision !== null) compact(original, cut.compactRevision, random);
  const { place } = original;
  const expected = original.observe();
  const rest = steps.slice(cut.prefix);
  const { bytes, played } = saveDuring(original, rest, random);
  const copy = await Replica.load(bytes, place, chunkBytesFor(bytes.length, random));
  assert.deepEqual(copy.observe(), expected);

  for (const [step, outcome] of played) assert.deepEqual(copy.play(step), outcome);
  for (const step of rest) assert.deepEqual(copy.play(step), original.play(step));
  const last = original.observe();
  assert.deepEqual(copy.observe(), last);

  const again = readAll(copy.store.snapshot(), 64 * 1024);
  const second = await Replica.load(again, copy.place, chunkBytesFor(again.length, random));
  assert.deepEqual(second.observe(), last);
  for (const replica of [original, copy, second]) {
    replica.play(replica.compaction(replica.store.revision));
    replica.sweep();
    const old = replica.store.oldVersions;
    let putBytes = 0;
    for (let at = old.changes.start; at < old.changes.end; at++) {
      putBytes += old.putBytesOf(old.changes.versionAt(at));
    }
    assert.equal(old.putBytes, putBytes, "compacted puts still count against the history");
    const changeCount = old.changes.end - old.changes.start;
    assert.ok(old.oldVersionCount <= 2 * changeCount, "compacted versions were not freed");
  }
}

/** Leaves the compacted versions freed, partly freed, or all still in memory. */
function compact(replica: Replica, revision: number, random: SeededRandom): void {
  const { start, end } = replica.store.changes;
  replica.store.holdChanges(random.pick([start, random.between(start, end), Infinity]));
  replica.play(replica.compaction(revision));
  if (random.chance(0.3)) replica.sweep();
}

/** Writes a snapshot in chunks. Between them, plays compactions and steps that it takes from `rest`. */
function saveDuring(
  replica: Replica,
  rest: Step[],
  random: SeededRandom,
): { readonly bytes: Uint8Array; readonly played: readonly Played[] } {
  const { store } = replica;
  const snapshot = store.snapshot();
  const chunkBytes = chunkBytesFor(store.payloadBytes + store.historyBytes, random);
  const stepChance = random.pick([0, 0.5, 0.9]);
  const chunks: Uint8Array[] = [];
  const played: Played[] = [];
  for (let chunk = snapshot.read(chunkBytes); chunk !== null; chunk = snapshot.read(chunkBytes)) {
    chunks.push(chunk.slice());
    if (!random.chance(stepChance)) continue;
    const isCompaction = random.chance(0.1);
    const revision = Math.max(0, store.revision - random.below(10));
    const step = isCompaction ? replica.compaction(revision) : rest.shift();
    if (step !== undefined) played.push([step, replica.play(step)]);
    store.sweep();
  }
  return { bytes: Buffer.concat(chunks), played };
}

function chunkBytesFor(sizeBytes: number, random: SeededRandom): number {
  return 1 + Math.floor(sizeBytes / random.pick([1, 5, 100]));
}

/** The cuts after each entry of a run, with every revision that can be compacted at that point. */
export function cutsOf(steps: readonly Step[]): Cut[][] {
  const replica = new Replica();
  const cuts: Cut[][] = [[{ prefix: 0, compactRevision: null }]];
  for (const [at, step] of steps.entries()) {
    if (!("entry" in step)) continue;
    replica.play(step);
    const { revision, compactRevision } = replica.store;
    const length = revision - Math.max(0, compactRevision);
    const revisions = [null, ...Array.from({ length }, (_, back) => revision - back)];
    cuts.push(revisions.map((one) => ({ prefix: at + 1, compactRevision: one })));
  }
  return cuts;
}
