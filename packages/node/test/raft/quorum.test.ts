import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration, NodeId } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import * as fc from "fast-check";
import {
  allMembers,
  allVoters,
  hasQuorum,
  majorityOf,
  quorumValue,
} from "../../src/raft/quorum.ts";

const IDS = ["a", "b", "c", "d", "e", "f", "g", "h"];
const voters = fc.subarray(IDS, { minLength: 1 });

/** Joint configurations and plain ones; learners are those that vote in neither half. */
const configurations: fc.Arbitrary<Configuration> = fc.record({
  voters,
  votersOutgoing: fc.oneof(fc.constant<NodeId[]>([]), voters),
  learners: fc.constant([]),
  staging: fc.constant([]),
  addresses: fc.constant([]),
  retired: fc.constant([]),
});

/** All ways to choose more than half of a list, one by one. */
function majorities(list: readonly NodeId[]): Set<NodeId>[] {
  const subsets = Array.from({ length: 2 ** list.length }, (_, bits) =>
    list.filter((_id, at) => (bits & (1 << at)) !== 0),
  );
  return subsets.filter((subset) => 2 * subset.length > list.length).map((one) => new Set(one));
}

function halves({ voters: current, votersOutgoing }: Configuration): (readonly NodeId[])[] {
  return votersOutgoing.length === 0 ? [current] : [current, votersOutgoing];
}

/** The definition, spelt out: in each half there is a majority all of whose members hold. */
function naiveHasQuorum(configuration: Configuration, holders: ReadonlySet<NodeId>): boolean {
  return halves(configuration).every((half) =>
    majorities(half).some((majority) => [...majority].every((id) => holders.has(id))),
  );
}

// Rules: 31, S32
test("majorityOf: returns the smallest size at which any two quorums overlap (Raft §5.2)", () => {
  for (let size = 1; size <= 9; size += 1) {
    assert.ok(2 * majorityOf(size) > size);
    assert.ok(2 * (majorityOf(size) - 1) <= size);
  }
});

test("hasQuorum: matches a brute-force check for simple and joint configurations (Raft §5.2, §6)", async () => {
  await fc.assert(
    fc.property(configurations, fc.subarray(IDS), (configuration, holding) => {
      const holders = new Set(holding);
      const expected = naiveHasQuorum(configuration, holders);
      assert.equal(
        hasQuorum(configuration, (id) => holders.has(id)),
        expected,
      );
    }),
    { numRuns: 300 },
  );
});

test("quorumValue: matches a brute-force search for the highest index on a quorum (Raft §5.3, §6)", async () => {
  const reached = fc.array(fc.nat({ max: 12 }), { minLength: IDS.length, maxLength: IDS.length });
  await fc.assert(
    fc.property(configurations, reached, (configuration, numbers) => {
      const numberOf = (id: NodeId): number => numbers[IDS.indexOf(id)] ?? 0;
      let expected = 0;
      for (let candidate = 1; candidate <= 12; candidate += 1) {
        const holders = new Set(IDS.filter((id) => numberOf(id) >= candidate));
        if (naiveHasQuorum(configuration, holders)) expected = candidate;
      }
      assert.equal(quorumValue(configuration, numberOf), expected);
    }),
    { numRuns: 300 },
  );
});

test("A joint quorum overlaps every quorum of the old and of the new configuration (Raft §6)", async () => {
  await fc.assert(
    fc.property(voters, voters, fc.subarray(IDS), (older, newer, holding) => {
      const joint = configurationOf({ voters: newer, votersOutgoing: older, learners: [] });
      const holders = new Set(holding);
      const rest = new Set(IDS.filter((id) => !holders.has(id)));
      const inJoint = hasQuorum(joint, (id) => holders.has(id));
      for (const one of [older, newer]) {
        const alone = configurationOf({ voters: one });
        const elsewhere = hasQuorum(alone, (id) => rest.has(id));
        assert.ok(!(inJoint && elsewhere), "two leaders could be elected apart");
      }
    }),
  );
});

test("allVoters and allMembers list each server of a joint configuration once, sorted", () => {
  const joint = configurationOf({
    voters: ["b", "c"],
    votersOutgoing: ["a", "b"],
    learners: ["d"],
  });
  assert.deepEqual(allVoters(joint), ["a", "b", "c"]);
  assert.deepEqual(allMembers(joint), ["a", "b", "c", "d"]);
});
