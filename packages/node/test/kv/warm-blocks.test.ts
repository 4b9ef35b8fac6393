import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { LASTING_MIN_BYTES } from "@quorate/wire";
import { EntryMemory } from "../../src/kv/memory/entry-memory.ts";
import { WarmBlocks } from "../../src/kv/memory/warm-blocks.ts";

test("WarmBlocks: a block is given out only when the other thread has done with it, and once", () => {
  const warming: { block: ArrayBufferLike; done: () => void }[] = [];
  const blocks = new WarmBlocks(
    () => new ArrayBuffer(8),
    (block, done) => warming.push({ block, done }),
  );
  const early = [blocks.take(), blocks.take()];
  const [first] = warming;
  assert.ok(first !== undefined);
  assert.equal(warming.length, 1, "one at a time");
  first.done();
  const warm = blocks.take();
  assert.equal(warm, first.block);
  const all = [...early, warm, blocks.take(), warming[1]?.block];
  assert.equal(new Set(all).size, 5);
});

test("WarmBlocks: another thread writes to all of the next block, shared or not", async () => {
  for (const Block of [ArrayBuffer, SharedArrayBuffer]) {
    const blocks = new WarmBlocks(() => new Uint8Array(new Block(1024 * 1024)).fill(1).buffer);
    let block = new Uint8Array(blocks.take());
    for (; block[0] === 1; await turn()) block = new Uint8Array(blocks.take());
    assert.equal(block.includes(1), false);
  }
});

test("EntryMemory: entries share blocks, and no byte", () => {
  const memory = new EntryMemory();
  const entries = Array.from({ length: 100 }, (_, at) => memory.take(30_001).fill(at));
  assert.equal(new Set(entries.map(({ buffer }) => buffer)).size, 3);
  for (const [at, data] of entries.entries()) {
    assert.deepEqual(data, new Uint8Array(30_001).fill(at));
  }
});

test("EntryMemory: a small entry takes no block, and one that the store may keep has its own memory", () => {
  for (const sizeBytes of [300, LASTING_MIN_BYTES]) {
    assert.equal(new EntryMemory().take(sizeBytes).buffer.byteLength, sizeBytes);
  }
});
