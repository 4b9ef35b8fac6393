import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import type { ArchiveTarget } from "../../src/archive/target.ts";

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function namesIn(target: ArchiveTarget, folder: string): Promise<string[]> {
  const entries = await collect(target.list(folder));
  return entries.map(({ name, isFolder, sizeBytes }) =>
    isFolder ? `${name}/` : `${name} ${sizeBytes}`,
  );
}

/** Checks the contract that all targets share, on an empty target. `scratch` is a local folder. */
export async function checkTargetContract(target: ArchiveTarget, scratch: string): Promise<void> {
  const [one, three] = [Buffer.from("1"), Buffer.from("333")];
  assert.deepEqual(await namesIn(target, ""), []);
  await assert.rejects(target.get("a/b"), { failure: "missing" });
  await assert.rejects(collect(target.stream("a/b")), { failure: "missing" });

  await target.put("a/b", one);
  await target.put("a/b", three);
  await target.create("a/b", three);
  await assert.rejects(target.create("a/b", one), { failure: "exists" });
  assert.deepEqual(Buffer.from(await target.get("a/b")), three);

  const racers = await Promise.allSettled([one, three].map((bytes) => target.create("a0", bytes)));
  const winners = [one, three].filter((_, at) => racers[at]?.status === "fulfilled");
  assert.deepEqual(winners, [Buffer.from(await target.get("a0"))]);
  await target.delete("a0");
  await target.delete("a0");

  const odd = "é &<+%2F'(*)=";
  for (const name of ["a-", "a0", `${odd}/${odd}`]) await target.create(name, one);
  assert.deepEqual(await namesIn(target, ""), ["a- 1", "a/", "a0 1", `${odd}/`]);
  assert.deepEqual(await namesIn(target, odd), [`${odd} 1`]);

  // Larger than one part of an upload to S3, and no two parts are alike.
  const large = Buffer.alloc(9 * 1024 * 1024, "seven b");
  for (const bytes of [large, Buffer.alloc(0)]) {
    writeFileSync(join(scratch, "upload"), bytes);
    await target.upload("a/b", join(scratch, "upload"));
    assert.ok(Buffer.concat(await collect(target.stream("a/b"))).equals(bytes));
    assert.deepEqual(await namesIn(target, "a"), [`b ${bytes.length}`]);
  }

  await assert.rejects(target.upload("a/b", join(scratch, "gone")), { failure: "missing" });

  await target.delete("a/b");
  assert.deepEqual(await namesIn(target, "a"), []);
}
