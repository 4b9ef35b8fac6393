import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

/** In a process of its own, so that no other test's garbage is measured. */
function decodedSizeFactor(item: string): number {
  const program = `
    import { packData, unpackData } from "${import.meta.resolve("../../src/index.ts")}";
    const heapBytes = () => (gc(), process.memoryUsage().heapUsed);
    const encode = () => packData(Array.from({ length: 50_000 }, (_, n) => (${item})));
    const bytes = encode();
    const beforeBytes = heapBytes();
    globalThis.decoded = unpackData(bytes);
    console.log(String((heapBytes() - beforeBytes) / bytes.length));`;
  // A compilation in the background can keep the encoded arrays alive past the first measurement.
  const v8Flags = ["--expose-gc", "--no-concurrent-recompilation"];
  const flags = [...v8Flags, "--input-type=module", "-e", program];
  return Number(execFileSync(process.execPath, flags, { encoding: "utf8" }));
}

// Lean decoding relies on how V8 lays out objects and arrays. If this fails with a new Node.js, the
// quota no longer bounds the memory of such a state.
for (const [shape, item] of [
  ["objects with small integer keys", "{ [1 + ((n * 7) % 300)]: 1, [1 + ((n * 13) % 300)]: 2 }"],
  ["short arrays", "[n % 100, n % 90]"],
] as const) {
  test(`decoded ${shape} take at most 20 times their encoded size`, (t) => {
    const factor = decodedSizeFactor(item);
    t.diagnostic(`${factor.toFixed(1)} times`);
    assert.ok(factor > 1 && factor <= 20, `${factor} times`);
  });
}
