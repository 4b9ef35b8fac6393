import assert from "node:assert/strict";
import { test } from "node:test";
import { clientHello, type Epoch, type Hello } from "@quorate/wire";
import { PinnedLineage } from "../src/connection/pinned-lineage.ts";

function helloOf(bootId: string, epochs: readonly Epoch[]): Hello {
  const directory = { incarnation: "i1", bootNumber: 2, origin: "o1" };
  return { ...clientHello("n2", bootId), clusterId: "c", ...directory, epochs };
}

test("a client that has used a copy of a node accepts the original node only if both report a common history epoch", () => {
  const epoch = { number: 1, id: 7, revision: 0 };
  for (const [epochs, kind] of [
    [[epoch], undefined],
    [[], "superseded"],
  ] as const) {
    const lineage = new PinnedLineage(null);
    lineage.accept(helloOf("copy", epochs));
    assert.equal(lineage.findMismatch(helloOf("original", epochs))?.kind, kind);
  }
});
