import assert from "node:assert/strict";
import {
  appendFileSync,
  closeSync,
  copyFileSync,
  readFileSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import {
  findFailures,
  LOG_FILE_MAX_BYTES,
  LogTailer,
  nodeLogPath,
  openNodeLog,
  readLogTail,
} from "../../src/local-cluster/folders/node-log.ts";

/** The lines that were appended since the last read. */
function readNewLines(follower: LogTailer): string[] {
  const lines: string[] = [];
  follower.readNew((line) => lines.push(line));
  return lines;
}

test("following a node's log file: a half-written last line is returned only once the line is complete", (context) => {
  const path = join(temporaryFolder(context), "node.log");
  writeFileSync(path, "one\ntwo\nthree\nhalf");
  const follower = new LogTailer(path);
  assert.deepEqual(follower.readLastLines(2), ["two", "three"]);
  assert.deepEqual(readNewLines(follower), []);
  appendFileSync(path, " a line\nfive\n");
  assert.deepEqual(follower.readLastLines(1), ["three"], "what came later is read later");
  assert.deepEqual(readNewLines(follower), ["half a line", "five"]);
  assert.deepEqual(readLogTail(path, 0), []);
  assert.deepEqual(readLogTail(`${path}.missing`, 5), []);
});

test("node log: each line is read exactly once across a log rotation", (context) => {
  const path = join(temporaryFolder(context), "node.log");
  writeFileSync(path, "one\ntwo\n");
  const reader = new LogTailer(path);
  const late = new LogTailer(path);
  appendFileSync(path, "three\n");
  copyFileSync(path, `${path}.1`);
  assert.deepEqual(readLogTail(path, 9), ["one", "two", "three"]);
  assert.deepEqual(readNewLines(reader), ["three"]);
  truncateSync(path, 0);
  appendFileSync(path, '{"again":"now","msg":"starting"}\nfour\n');
  assert.deepEqual(readNewLines(reader), ["four"]);
  assert.deepEqual(late.readLastLines(9), ["one", "two"]);
  assert.deepEqual(readNewLines(late), ["three", "four"], "what it missed is in the part before");
  assert.deepEqual(readLogTail(path, 2), ["three", "four"]);
});

test("node log: the tail of a huge file returns very long lines intact", (context) => {
  const path = join(temporaryFolder(context), "node.log");
  const long = "é".repeat(300_000);
  writeFileSync(path, `${"old\n".repeat(2_000_000)}${long}\nlast\n`);
  assert.deepEqual(readLogTail(path, 3), ["old", long, "last"]);
});

test("node log: an oversized log file is rotated at the next start", (context) => {
  const folder = temporaryFolder(context);
  const path = nodeLogPath(folder);
  writeFileSync(path, Buffer.alloc(LOG_FILE_MAX_BYTES + 1, "x"));
  closeSync(openNodeLog(folder));
  assert.equal(readFileSync(path, "utf8"), "");
  assert.equal(readFileSync(`${path}.1`).byteLength, LOG_FILE_MAX_BYTES + 1);
});

test("node log: findFailures returns only the latest start's failures, without duplicates", () => {
  const record = (level: string, msg: string): string => JSON.stringify({ level, msg });
  const lines = [
    record("info", "starting"),
    record("fatal", "an older failure"),
    record("info", "starting"),
    record("fatal", "the disk is gone"),
    "error: the disk is gone",
  ];
  assert.deepEqual(findFailures(lines), ["the disk is gone"]);
  assert.deepEqual(findFailures([record("info", "starting"), "TypeError: x", "  at y"]), [
    "TypeError: x",
    "  at y",
  ]);
});
