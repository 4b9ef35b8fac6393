import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry } from "@quorate/wire";
import type { LogChange } from "../../../src/lab/model/checkers/log-mirror.ts";
import { LogMirror } from "../../../src/lab/model/checkers/log-mirror.ts";
import { entryOf } from "./view-of.ts";
import { assertViolates } from "./violates.ts";

function follow(mirror: LogMirror, log: readonly LogEntry[]): LogChange {
  return mirror.update(log.length, (index) => log[index - 1] ?? null);
}

test("LogMirror: detects appended, replaced and truncated entries", () => {
  const mirror = new LogMirror();
  const log = [entryOf(1, 1, "a"), entryOf(2, 1, "b"), entryOf(3, 1, "c")];
  assert.deepEqual(follow(mirror, log), { truncatedFrom: null, firstNewIndex: 1 });
  assert.deepEqual(follow(mirror, log), { truncatedFrom: null, firstNewIndex: 4 });
  const replaced = [...log.slice(0, 1), entryOf(2, 2, "x"), entryOf(3, 2, "y")];
  assert.deepEqual(follow(mirror, replaced), { truncatedFrom: 2, firstNewIndex: 2 });
  assert.deepEqual(follow(mirror, replaced.slice(0, 2)), { truncatedFrom: 3, firstNewIndex: 3 });
  assert.equal(mirror.lastIndex, 2);
});

test("LogMirror: replacing entries with equal copies is not reported as a truncation", () => {
  const mirror = new LogMirror();
  follow(mirror, [entryOf(1, 1, "a"), entryOf(2, 1, "b")]);
  const before = mirror.chainHashAt(2);
  const copied = [entryOf(1, 1, "a"), entryOf(2, 1, "b"), entryOf(3, 1, "c")];
  assert.equal(follow(mirror, copied).truncatedFrom, null);
  assert.equal(mirror.chainHashAt(2), before);
});

test("LogMirror: an entry's chained hash depends on all earlier entries", () => {
  const [one, other] = [new LogMirror(), new LogMirror()];
  follow(one, [entryOf(1, 1, "a"), entryOf(2, 1, "b")]);
  follow(other, [entryOf(1, 1, "x"), entryOf(2, 1, "b")]);
  assert.notEqual(one.chainHashAt(2), other.chainHashAt(2));
  assert.equal(one.chainHashAt(0), other.chainHashAt(0));
  assert.equal(one.chainHashAt(3), null);
});

test("LogMirror: detects a gap in the log and an entry at the wrong index (§5.3)", () => {
  for (const log of [[entryOf(1, 1)], [entryOf(1, 1), entryOf(3, 1)]]) {
    assertViolates("Log Matching", () => {
      new LogMirror().update(2, (index) => log[index - 1] ?? null);
    });
  }
});

test("LogMirror: follows a log whose prefix was replaced by a snapshot (§7)", () => {
  const whole = new LogMirror();
  const mirror = new LogMirror((index) => whole.chainHashAt(index));
  const log = [entryOf(1, 1, "a"), entryOf(2, 1, "b"), entryOf(3, 1, "c"), entryOf(4, 1, "d")];
  follow(whole, log);
  const from = (firstIndex: number, last: number): LogChange =>
    mirror.update(last, (index) => log[index - 1] ?? null, firstIndex);
  from(1, 3);
  assert.deepEqual(from(3, 4), { truncatedFrom: null, firstNewIndex: 4 });
  assert.equal(mirror.entryAt(2), null);
  assert.equal(mirror.chainHashAt(1), whole.chainHashAt(1));
  assert.equal(mirror.chainHashAt(4), whole.chainHashAt(4));
  assert.equal(from(5, 4).truncatedFrom, null);
  assert.equal(mirror.lastIndex, 4);
  assert.equal(mirror.chainHashAt(4), whole.chainHashAt(4));
});
