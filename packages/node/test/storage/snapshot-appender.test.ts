import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { constants, readdirSync, readFileSync } from "node:fs";
import promises from "node:fs/promises";
import type { FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { SeededRandom } from "@quorate/wire/random";

import { eventually } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import {
  DIRECT_BLOCK_BYTES,
  PAGE_CACHED_PREFIX_BYTES,
} from "../../src/storage/snapshot/snapshot-appender.ts";
import { SnapshotDisk } from "../../src/storage/snapshot/snapshot-disk.ts";
import { HEADER_BYTES, readContent } from "../../src/storage/snapshot/snapshot-file.ts";
import { FileSnapshotStore } from "../../src/storage/snapshot/snapshot-store.ts";
import { writeSnapshot } from "../contracts/snapshot-store.ts";

const FIRST_BLOCK = PAGE_CACHED_PREFIX_BYTES - HEADER_BYTES;
const CONTENT = randomBytes(FIRST_BLOCK + 3 * DIRECT_BLOCK_BYTES + 1000);
const skip = "O_DIRECT" in constants ? false : "this system has no O_DIRECT";

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** A store whose O_DIRECT writes are recorded and can be made to fail. */
class AppenderFixture {
  readonly disk: SnapshotDisk;
  readonly store: FileSnapshotStore;
  readonly calls: string[] = [];
  readonly directHandles: FileHandle[] = [];
  readonly failed = Promise.withResolvers<Error>();
  refusesOpen = false;
  /** For each direct write in turn: the number of bytes written, or its error code. */
  outcomes: (number | string)[] = [];

  constructor(t: TestContext) {
    this.disk = new SnapshotDisk(temporaryFolder(t), this.failed.resolve);
    this.store = new FileSnapshotStore(this.disk, { current: null, partialFile: null });
    t.after(() => this.store.close());
  }

  /**
   * Removes O_DIRECT unless `keepsFlag` is set, so that the test does not depend on the real file
   * system.
   */
  watch(t: TestContext, keepsFlag = false): this {
    const { open } = promises;
    t.mock.method(promises, "open", async (path: string, flags: string | number, mode?: number) => {
      const isDirect = typeof flags === "number" && (flags & constants.O_DIRECT) !== 0;
      if (isDirect && this.refusesOpen) throw failure("EINVAL");
      const handle = await open(
        path,
        isDirect && !keepsFlag ? flags & ~constants.O_DIRECT : flags,
        mode,
      );
      if (isDirect) this.directHandles.push(handle);
      this.#record(handle, isDirect);
      return handle;
    });
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    return this;
  }

  /** Writes `content` in pieces of all sizes, and expects it in the file. */
  async write(content: Buffer = CONTENT): Promise<void> {
    const random = new SeededRandom(`pieces of ${content.length}`);
    const pieces: Buffer[] = [];
    for (let at = 0; at < content.length; at += pieces.at(-1)?.length ?? 0) {
      pieces.push(content.subarray(at, at + 1 + random.below(3 * DIRECT_BLOCK_BYTES)));
    }
    await writeSnapshot(this.store, 1, 1, pieces);
    const stored = readFileSync(this.disk.path("1-1.snap")).subarray(HEADER_BYTES);
    assert.ok(stored.equals(content), `${content.length} bytes are stored as they are`);
    assert.ok(this.directHandles.every(({ fd }) => fd === -1));
  }

  #record(handle: FileHandle, isDirect: boolean): void {
    const [write, datasync] = [handle.write.bind(handle), handle.datasync.bind(handle)];
    Object.assign(handle, {
      write: async (...[bytes, offset, length, at]: [Uint8Array, number, number, number]) => {
        const outcome = (isDirect ? this.outcomes.shift() : null) ?? length;
        if (typeof outcome === "string") throw failure(outcome);
        const result = await write(bytes, offset, outcome, at);
        const block = (at - PAGE_CACHED_PREFIX_BYTES) / DIRECT_BLOCK_BYTES;
        if (at + outcome > PAGE_CACHED_PREFIX_BYTES) {
          this.calls.push(`${isDirect ? "direct" : "cached"} ${block}`);
        }
        return result;
      },
      datasync: () => {
        this.calls.push("sync");
        return datasync();
      },
    });
  }

  get writes(): string[] {
    return this.calls.filter((call) => call !== "sync");
  }
}

test("snapshot appender: content that ends at or near a block boundary is stored intact", async (t) => {
  for (const edge of [FIRST_BLOCK, FIRST_BLOCK + 2 * DIRECT_BLOCK_BYTES]) {
    for (const off of [-1, 0, 1]) {
      await new AppenderFixture(t).write(CONTENT.subarray(0, edge + off));
    }
  }
});

test(
  "snapshot appender: full blocks are written with O_DIRECT, followed by a final sync",
  { skip },
  async (t) => {
    const scene = new AppenderFixture(t).watch(t);
    await scene.write();
    assert.deepEqual(scene.writes, ["direct 0", "direct 1", "direct 2", "cached 3"]);
    assert.equal(scene.calls.at(-1), "sync");
  },
);

test("snapshot appender: falls back to buffered writes if the file system rejects O_DIRECT", async (t) => {
  const scene = new AppenderFixture(t).watch(t);
  scene.refusesOpen = true;
  await scene.write();
  assert.deepEqual(scene.writes, ["cached 0", "cached 1", "cached 2", "cached 3"]);
});

test(
  "snapshot appender: retries after ENOMEM, and falls back to buffered writes after an unaligned short write",
  { skip },
  async (t) => {
    const scene = new AppenderFixture(t).watch(t);
    scene.outcomes = ["ENOMEM", DIRECT_BLOCK_BYTES, 100, "EINVAL"];
    await scene.write();
    assert.deepEqual(scene.writes, ["direct 0", "direct 1", "cached 1", "cached 2", "cached 3"]);
  },
);

test("snapshot appender: the snapshot is discarded if the disk fills up", { skip }, async (t) => {
  const scene = new AppenderFixture(t).watch(t);
  scene.outcomes = ["ENOSPC"];
  const isOutOfSpace = Promise.withResolvers<boolean>();
  scene.store.create(1, 1, isOutOfSpace.resolve).write(CONTENT, () => undefined);
  assert.deepEqual([await isOutOfSpace.promise, scene.writes], [true, []]);
});

test(
  "snapshot appender: an EIO on a direct write is not retried as a buffered write",
  { skip },
  async (t) => {
    const scene = new AppenderFixture(t).watch(t);
    scene.outcomes = ["EIO"];
    scene.store.create(1, 1).write(CONTENT, () => assert.fail("it was not written"));
    assert.match((await scene.failed.promise).message, /EIO/);
    assert.deepEqual(scene.writes, []);
  },
);

test(
  "snapshot appender: an aborted snapshot leaves no file and no open descriptor",
  { skip },
  async (t) => {
    const scene = new AppenderFixture(t).watch(t);
    const writer = scene.store.create(1, 1);
    await new Promise<void>((done) => writer.write(CONTENT, done));
    writer.abort();
    await eventually("no file", () => (readdirSync(scene.disk.folder).length === 0 ? true : null));
    assert.deepEqual(
      scene.directHandles.map(({ fd }) => fd),
      [-1],
    );
  },
);

test(
  "snapshot appender: a real file system with O_DIRECT support accepts the direct writes",
  { skip },
  async (t) => {
    const scene = new AppenderFixture(t);
    try {
      const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_DIRECT;
      await using probe = await promises.open(scene.disk.path("probe"), flags);
      const allocate: (bytes: number, alignment: number) => Buffer =
        Buffer.allocUnsafeSlow.bind(Buffer);
      await probe.write(allocate(DIRECT_BLOCK_BYTES, DIRECT_BLOCK_BYTES).fill(0));
    } catch {
      return t.skip("this file system or this Node.js has no direct writes");
    }
    await scene.watch(t, true).write();
    assert.deepEqual(scene.writes, ["direct 0", "direct 1", "direct 2", "cached 3"]);
  },
);

for (const refusesOpen of [false, true]) {
  test(`snapshot appender: a large file is read back whole, ${refusesOpen ? "without" : "with"} O_DIRECT`, async (t) => {
    const scene = new AppenderFixture(t).watch(t, true);
    scene.refusesOpen = refusesOpen;
    const writer = scene.store.create(1, 1);
    await new Promise<void>((done) => writer.write(CONTENT, done));
    const chunks: Buffer[] = [];
    const check = {
      write: (chunk: Uint8Array) => void chunks.push(Buffer.from(chunk)),
      finish: (isIntact: boolean) => isIntact,
    };
    await new Promise<void>((done) => writer.finish(done, check));
    assert.ok(Buffer.concat(chunks).equals(CONTENT));
    assert.ok(readdirSync(scene.disk.path("")).includes("1-1.snap"));
    assert.ok(scene.directHandles.every(({ fd }) => fd === -1));
  });
}

test("snapshot appender: a direct read that is refused for its alignment goes through the page cache, but a disk error does not", async (t) => {
  const scene = new AppenderFixture(t);
  await scene.write();
  await using handle = await promises.open(scene.disk.path("1-1.snap"));
  const readBack = async (code: string): Promise<Buffer> => {
    let count = 0;
    const read = (...args: [Uint8Array, number, number, number]) =>
      ++count % 3 === 0 ? Promise.reject(failure(code)) : handle.read(...args);
    const chunks: Buffer[] = [];
    const keep = (chunk: Uint8Array): boolean => chunks.push(Buffer.from(chunk)) > 0;
    const direct = { read } as FileHandle;
    await readContent(handle, CONTENT.length, keep, { chunkBytes: DIRECT_BLOCK_BYTES, direct });
    return Buffer.concat(chunks);
  };
  assert.ok((await readBack("EINVAL")).equals(CONTENT));
  await assert.rejects(readBack("EIO"), { code: "EIO" });
});
