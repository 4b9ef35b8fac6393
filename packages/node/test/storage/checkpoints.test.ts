import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { encodeEntries } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";

import { DATABASE_FILE } from "../../src/storage/contracts/schema.ts";
import { StorageLoop } from "../../src/storage/thread/storage-loop.ts";
import { entriesOf } from "../contracts/storage.ts";
import { SimClock } from "../server/sim-clock.ts";
import { bootstrapped } from "./data-place.ts";

const MEBIBYTE = 1024 * 1024;
const DATA = new Uint8Array(MEBIBYTE / 4);

/** One member's storage. Only a checkpoint makes its database file grow. */
class Member {
  readonly clock = new SimClock();
  readonly #path: string;
  readonly #loop: StorageLoop;
  #lastIndex = 0;

  constructor(t: TestContext, name: string) {
    this.#path = join(bootstrapped(t), DATABASE_FILE);
    this.#loop = new StorageLoop(
      {
        report: (report) => assert.notEqual(report.kind, "failed"),
        takeQueuedRequest: () => null,
        after: (delayMs, fn) => this.clock.after(delayMs, fn),
        nowMs: () => this.clock.nowMs(),
        random: new SeededRandom(name),
      },
      { databasePath: this.#path, expect: {}, sizeMaxBytes: null },
    );
    this.#loop.open();
  }

  get fileBytes(): number {
    return statSync(this.#path).size;
  }

  /** Writes a quarter of a mebibyte. Says whether a checkpoint followed. */
  append(): boolean {
    const before = this.fileBytes;
    const index = (this.#lastIndex += 1);
    this.#loop.onRequest({
      kind: "persist",
      ticket: index,
      hardState: { currentTerm: 1, votedFor: null, commitIndex: index },
      records: encodeEntries(entriesOf(index, 1, 1).map((entry) => ({ ...entry, data: DATA }))),
      snapshot: null,
      clearsVoteFloor: false,
    });
    return this.fileBytes > before;
  }

  close(): void {
    this.#loop.onRequest({ kind: "close" });
  }
}

test("checkpoints: members that receive identical writes run their SQLite checkpoints at different, randomized times", (t) => {
  const [one = [], other = []] = ["n1", "n2"].map((name) => {
    const member = new Member(t, name);
    const writes = Array.from({ length: 100 }, (_, at) => at + 1).filter(() => member.append());
    member.close();
    const gaps = writes.map((write, at) => write - (writes[at - 1] ?? 0));
    assert.ok(gaps.length >= 5 && gaps.every((gap) => gap >= 10 && gap <= 20), `${gaps.join()}`);
    assert.ok(new Set(gaps).size > 2, "chance decides each time");
    return writes;
  });
  const together = one.filter((write) => other.includes(write));
  assert.ok(together.length <= 1, `both at ${together.join()}`);
});

test("checkpoints: a short pause between writes does not count as idle time, so it triggers no SQLite checkpoint", (t) => {
  const member = new Member(t, "n1");
  const before = member.fileBytes;
  for (let write = 0; write < 8; write += 1) {
    member.append();
    member.clock.pass(90);
  }
  assert.equal(member.fileBytes, before);
  member.clock.pass(200);
  assert.ok(member.fileBytes > before + MEBIBYTE);
  member.close();
});
