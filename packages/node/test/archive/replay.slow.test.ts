import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { simulate } from "../../../sim/src/campaign/simulation.ts";
import { NEWEST_LEVEL, type StoreLevel } from "../../src/kv/primitives/features.ts";
import { checkArchive } from "../../src/archive/check-archive.ts";
import { MemoryArchive } from "./memory-archive.ts";
import { Recording, recordRequests } from "./recording.ts";

const FACTOR = process.env["QUORATE_LONG_TESTS"] === "1" ? 8 : 1;

/** Returns how many of the revisions had a hash to compare. */
async function checkRestores(
  recording: Recording,
  random: SeededRandom,
  most: number,
): Promise<number> {
  const archive = new MemoryArchive().write(recording, random);
  const [first] = recording.fulls.values();
  const revisions = [...recording.states.keys()].filter(
    (at) => at >= (first?.header.revision ?? 0),
  );
  let hashes = 0;
  for (const revision of revisions.filter(() => random.chance(most / revisions.length))) {
    if (await archive.checkRevision(recording, revision)) hashes += 1;
  }
  assert.equal((await archive.restore()).store.stateHash(), recording.last.hash);
  const checked = await checkArchive(archive);
  assert.deepEqual(
    checked.map(({ spans, problems }) => [problems, spans.map(({ to }) => to.revision)]),
    [[[], [recording.last.revision]]],
  );
  return hashes;
}

test("archive: despite injected faults, a restored store has the same state hash as the live cluster had at that revision", async (t) => {
  let hashes = 0;
  for (let seed = 1; seed <= 3 * FACTOR; seed++) {
    await t.test(`seed ${seed}`, async () => {
      const random = new SeededRandom(`archive ${seed}`);
      const recording = new Recording(() => random.chance(0.02));
      const { failure } = await simulate(seed, {
        parts: { createStateMachine: () => recording.newStore() },
        overrides: {
          fabric: "messages",
          storage: "model",
          sizes: { "store-users": 3, "safety-ms": 1500 },
        },
      });
      assert.equal(failure, null);
      hashes += await checkRestores(recording, random, 25);
    });
  }
  assert.ok(hashes >= 20, `only ${hashes} hashes were compared`);
});

test("archive: a restored store has the same hash as the original in every store format version", async (t) => {
  let hashes = 0;
  for (let seed = 1; seed <= 2 * NEWEST_LEVEL * FACTOR; seed++) {
    await t.test(`seed ${seed}`, async () => {
      const random = new SeededRandom(`requests ${seed}`);
      const level = (
        seed % 2 === 0 ? NEWEST_LEVEL : 1 + ((seed >> 1) % NEWEST_LEVEL)
      ) as StoreLevel;
      hashes += await checkRestores(recordRequests(random, { requests: 150, level }), random, 200);
    });
  }
  assert.ok(hashes >= 50, `only ${hashes} hashes were compared`);
});
