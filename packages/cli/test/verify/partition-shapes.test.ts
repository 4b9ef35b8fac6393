import assert from "node:assert/strict";
import { test } from "node:test";

import { type LinkCut, partitionSides } from "../../src/cluster/health/link-cuts.ts";
import { Dice } from "../../src/verify/dice.ts";
import type { PartitionShape } from "../../src/verify/faults/partition-shapes.ts";
import { PARTITION_SHAPES, partitionOf } from "../../src/verify/faults/partition-shapes.ts";

function idsOf(size: number): string[] {
  return Array.from({ length: size }, (_unused, at) => `n${at + 1}`);
}

/** Sixty random partitions of the given shape and cluster size. */
function partitions(shape: PartitionShape, size: number): { leader: string; cuts: LinkCut[] }[] {
  const ids = idsOf(size);
  return Array.from({ length: 60 }, (_unused, at) => {
    const dice = new Dice(`${shape}/${size}/${at}`);
    const leader = dice.pick(ids) ?? "n1";
    return { leader, cuts: partitionOf(shape, { leader, ids, dice }) ?? [] };
  });
}

/** Nodes that a node reaches both ways, itself among them. */
function reachableFrom(id: string, size: number, cuts: readonly LinkCut[]): string[] {
  return idsOf(size).filter(
    (other) =>
      !cuts.some(
        ({ from, to }) => [from, to].includes(id) && [from, to].includes(other) && id !== other,
      ),
  );
}

test("partitions: every partition pattern cuts at least one of the leader's links, and never cuts a node off from itself", () => {
  for (const shape of PARTITION_SHAPES) {
    for (const size of [4, 5, 7]) {
      for (const { leader, cuts } of partitions(shape, size)) {
        assert.ok(
          cuts.some(({ from, to }) => from === leader || to === leader),
          `${shape} ${size}`,
        );
        assert.ok(cuts.every(({ from, to }) => from !== to));
      }
    }
  }
});

test("partitions: 'halves' creates two sides of similar size, one with a majority if the node count is odd", () => {
  for (const size of [2, 3, 4, 5, 6, 7]) {
    for (const { cuts } of partitions("halves", size)) {
      const [larger, smaller, ...more] = partitionSides(idsOf(size), cuts);
      assert.ok(larger !== undefined && smaller !== undefined && more.length === 0);
      assert.ok(larger.length - smaller.length <= 2, `${larger.length} | ${smaller.length}`);
      if (size % 2 === 1) assert.ok(larger.length > size / 2);
    }
  }
});

test("partitions: 'bridge' leaves exactly one follower connected to both sides", () => {
  for (const size of [3, 5, 7]) {
    for (const { leader, cuts } of partitions("bridge", size)) {
      const all = idsOf(size);
      const bridges = all.filter((id) => reachableFrom(id, size, cuts).length === size);
      assert.equal(bridges.length, 1);
      assert.notEqual(bridges[0], leader);
      const without = all.filter((id) => id !== bridges[0]);
      assert.equal(partitionSides(without, cuts).length, 2);
    }
  }
});

test("partitions: in a ring of five, every node reaches a different majority", () => {
  for (const { cuts } of partitions("ring", 5)) {
    const majorities = idsOf(5).map((id) => reachableFrom(id, 5, cuts).join(" "));
    assert.ok(majorities.every((text) => text.split(" ").length === 3));
    assert.equal(new Set(majorities).size, 5);
  }
  assert.ok(partitions("ring", 3).every(({ cuts }) => cuts.length === 0));
});

test("partitions: 'oneWay' cuts either the leader's outgoing or its incoming links, never both", () => {
  let unheard = 0;
  for (const { leader, cuts } of partitions("oneWay", 5)) {
    const sends = cuts.every(({ from }) => from === leader);
    assert.ok(sends || cuts.every(({ to }) => to === leader));
    if (sends) unheard += 1;
  }
  assert.ok(unheard > 10 && unheard < 50, String(unheard));
});
