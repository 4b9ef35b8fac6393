import assert from "node:assert/strict";
import { test } from "node:test";
import { describeShape, generateShapes } from "./generated-shapes.ts";
import { measureShapes } from "./measure-shapes.ts";
import type { Shape } from "./shapes-machine.ts";

const shape = (history: string, kind: string, size: number, keys = "signed") =>
  ({ history, kind, size, keys, item: "digit" }) as Shape;

// Lean objects rely on how V8 lays out arrays and tables. If this fails with a new Node.js, the
// quota no longer bounds a member's memory.
for (const [name, maxFactor, shapes] of [
  [
    "small objects",
    24,
    [
      "noBytes",
      "epoch",
      shape("grown", "array", 1),
      shape("whole", "map", 0),
      shape("grown", "set", 1),
      shape("shrunk", "object", 0),
      shape("whole", "dictionary", 3, "letter"),
    ],
  ],
  [
    "the smallest tables",
    28,
    [
      shape("shrunk", "set", 1025),
      shape("shrunk", "map", 513),
      shape("shrunk", "set", 33, "letter"),
      shape("grown", "set", 129, "mixed"),
    ],
  ],
  ["generated shapes", 28, await generateShapes(25, 2)],
] satisfies [string, number, Shape[]][]) {
  test(`a member's copy of ${name} takes at most ${maxFactor} times their encoded size`, () => {
    for (const measured of measureShapes(shapes)) {
      const { factor } = measured;
      assert.ok(factor > 1 && factor <= maxFactor, `${describeShape(measured.shape)}: ${factor}`);
    }
  });
}
