import assert from "node:assert/strict";
import { test } from "node:test";
import { VALUE_MAX_BYTES } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { StoreLevel } from "../../../src/kv/primitives/features.ts";
import { NEWEST_LEVEL } from "../../../src/kv/primitives/features.ts";
import type { RunOptions } from "./generated-run.ts";
import { generateRun } from "./generated-run.ts";
import type { Cut } from "./round-trip.ts";
import { checkRoundTrip, cutsOf } from "./round-trip.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const LEVELS = Array.from({ length: NEWEST_LEVEL }, (_, at) => (at + 1) as StoreLevel);

/** `choose` selects among the cuts, which are grouped by prefix. */
async function checkSeeds(
  quickSeeds: number,
  options: RunOptions,
  choose: (cuts: Cut[][], random: SeededRandom) => Cut[],
): Promise<void> {
  for (let seed = 1; seed <= quickSeeds * (IS_LONG ? 12 : 1); seed++) {
    const random = new SeededRandom(`seed ${seed} of ${JSON.stringify(options)}`);
    let where = "while the requests were sent";
    try {
      const { steps } = generateRun(random, options);
      for (const cut of choose(cutsOf(steps), random)) {
        where = `at ${JSON.stringify(cut)}`;
        await checkRoundTrip(steps, cut, random.fork(where));
      }
    } catch (cause) {
      throw new Error(`seed ${seed} failed ${where}: ${String(cause)}`, { cause });
    }
  }
}

const someCuts =
  (count: number) =>
  (cuts: Cut[][], random: SeededRandom): Cut[] =>
    Array.from({ length: count }, () => random.pick(random.pick(cuts)));

// Rules: 44
for (const level of LEVELS) {
  test(`a snapshot in store format version ${level} round-trips the state at every log index and compaction revision`, async () => {
    await checkSeeds(level === NEWEST_LEVEL ? 6 : 1, { requests: 25, level }, (cuts) =>
      cuts.flat(),
    );
  });

  test(`saving and loading a snapshot preserves the state under long random workloads (store format ${level})`, async () => {
    await checkSeeds(level === NEWEST_LEVEL ? 12 : 1, { requests: 250, level }, someCuts(5));
  });
}

test("a store restored from a backup survives a snapshot round trip in every format version", async () => {
  for (const level of LEVELS) {
    await checkSeeds(2, { requests: 120, level }, (cuts, random) =>
      someCuts(3)(cuts.slice(1), random).map(({ prefix }) => ({
        prefix,
        compactRevision: null,
        restoredAfter: random.pick([prefix, random.between(1, prefix)]),
      })),
    );
  }
});

test("saving and loading a snapshot preserves maximum-size values, in both an old store format version and the newest", async () => {
  for (const level of [5, NEWEST_LEVEL] as const) {
    await checkSeeds(3, { requests: 150, level, valueBytes: VALUE_MAX_BYTES }, someCuts(2));
  }
});

test("the random workloads used to test snapshots cover every reply type, and errors such as 'compacted' and 'leaseNotFound'", () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) {
    const options = { requests: 250, level: NEWEST_LEVEL };
    for (const reply of generateRun(new SeededRandom(`seed ${seed}`), options).replies) {
      seen.add(reply.type === "ErrorReply" ? reply.code : reply.type);
    }
  }
  const expected = `GetReply RangeReply HistoryReply RevisionAtReply WatchCreated WatchEvents PutReply DeleteReply TxnReply
    CompactReply ApplyReply LeaseReply LeaseTimeToLiveReply LeasesReply SessionReply
    ChangeAccessReply AccessReply conditionFailed compacted futureRevision keyNotFound leaseNotFound
    leaseExists sessionExpired permissionDenied unauthenticated userExists roleNotFound`;
  assert.deepEqual(
    expected.split(/\s+/u).filter((one) => !seen.has(one)),
    [],
  );
});
