import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import type { ArchiveProblem } from "@quorate/wire/backup";
import { SeededRandom } from "@quorate/wire/random";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { checkArchive } from "../../src/archive/check-archive.ts";
import { restoreArchive } from "../../src/archive/restore-archive.ts";
import { MemoryArchive } from "./memory-archive.ts";
import { loadBackup, type Recording, recordRequests } from "./recording.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const SEEDS = IS_LONG ? 12 : 1;
const RUN = { requests: 120, level: NEWEST_LEVEL };

interface DamageContext {
  readonly objects: Map<string, Uint8Array>;
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly random: SeededRandom;
  /** An object of the same kind from another cluster. */
  readonly foreign: Uint8Array;
}

const DAMAGE_KINDS: Readonly<Record<string, (harm: DamageContext) => void>> = {
  missing: ({ objects, name }) => objects.delete(name),
  truncated: ({ objects, name, bytes, random }) =>
    objects.set(
      name,
      bytes.subarray(0, random.pick([0, random.below(bytes.length), bytes.length - 1])),
    ),
  flipped: ({ objects, name, bytes, random }) => {
    const at = random.below(bytes.length);
    objects.set(
      name,
      bytes.map((byte, place) => (place === at ? byte ^ (1 << random.below(8)) : byte)),
    );
  },
  swapped: ({ objects, name, bytes, random }) => {
    const [other, its] = random.pick([...objects].filter(([one]) => one !== name));
    objects.set(name, its).set(other, bytes);
  },
  foreign: ({ objects, name, foreign }) => objects.set(name, foreign),
};

/** A missing segment has no name any more, so the message gives its folder and its entries. */
function isNamed(problems: readonly ArchiveProblem[], changed: readonly string[]): boolean {
  return problems.some(({ name }) => changed.some((one) => one.startsWith(name)));
}

/** Returns whether the newest state was restored. */
async function checkOutcome(
  archive: MemoryArchive,
  recording: Recording,
  changed: string[],
): Promise<boolean> {
  const result = await restoreArchive(archive, {});
  const [checked] = await checkArchive(archive);
  const newest = checked?.spans.at(-1)?.to.revision;
  if (result.kind === "restored") {
    assert.equal(loadBackup(await buffer(result.backup)).store.stateHash(), recording.last.hash);
    const newestFull = archive.names(/snap$/u).at(-1) ?? "";
    assert.equal(isNamed(result.bypassed, changed), changed.includes(newestFull));
    assert.equal(newest, recording.last.revision);
    const harmedFulls = changed.filter(
      (name) => name.endsWith("snap") && archive.objects.has(name),
    );
    assert.ok(harmedFulls.every((name) => isNamed(checked?.problems ?? [], [name])));
    return true;
  }
  if (result.kind !== "broken") assert.fail(JSON.stringify(result));
  assert.ok(isNamed(result.problems, changed), JSON.stringify(result));
  assert.ok(isNamed(checked?.problems.filter(({ isGap }) => isGap !== true) ?? [], changed));
  assert.equal(result.newest?.revision, newest);
  if (newest !== undefined && newest > 0) await archive.checkRevision(recording, newest);
  return false;
}

test("archive: restoring a damaged archive either gives the right data or names the damaged object", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new SeededRandom(`damage ${seed}`);
    const recording = recordRequests(random, RUN);
    const intact = new MemoryArchive().write(recording, random);
    const identity = { origin: "other", replaces: [] };
    const other = new MemoryArchive().write(
      recordRequests(random.fork("other"), { ...RUN, identity }),
      random,
    );
    for (const [name, bytes] of intact.objects) {
      for (const [kind, harm] of Object.entries(DAMAGE_KINDS)) {
        if (name.endsWith(".seg") && !IS_LONG && random.chance(0.6)) continue;
        const objects = new Map(intact.objects);
        const [, foreign] = random.pick(
          [...other.objects].filter(([one]) => one.endsWith(name.slice(-4))),
        );
        harm({ objects, name, bytes, random, foreign });
        const changed = [...intact.objects.keys()].filter(
          (one) => objects.get(one) !== intact.objects.get(one),
        );
        try {
          outcomes.add(
            `${kind} ${await checkOutcome(new MemoryArchive(objects), recording, changed)}`,
          );
        } catch (cause) {
          throw new Error(`seed ${seed}, ${kind}: ${changed.join(", ")}`, { cause });
        }
      }
    }
  }
  assert.equal(outcomes.size, 2 * Object.keys(DAMAGE_KINDS).length);
});
