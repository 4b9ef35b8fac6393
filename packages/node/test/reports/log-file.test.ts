import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { LogFile } from "../../src/reports/log-file.ts";

const FIRST = '{"time":"then","msg":"starting"}\n';

function linesIn(path: string): string[] {
  return fs.readFileSync(path, "utf8").split("\n").slice(0, -1);
}

test("LogFile: a full file is rotated without losing lines, and the new file repeats the startup line", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  const file = new LogFile({ path, maxBytes: 1000 });
  file.write(FIRST);
  const written: string[] = [];
  while (!fs.existsSync(`${path}.1`)) {
    written.push(`line ${written.length}`);
    file.write(`${written.at(-1)}\n`);
  }
  const [again, ...rest] = linesIn(path);
  assert.match(again ?? "", /^\{"again":"\d{4}-[^"]+","time":"then","msg":"starting"\}$/u);
  assert.deepEqual([...linesIn(`${path}.1`), ...rest], [FIRST.trimEnd(), ...written]);
  assert.ok(fs.statSync(`${path}.1`).size < 1000 + 20);
});

test("LogFile: a crash during rotation leaves no duplicate lines after the next start", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  fs.writeFileSync(path, "one\ntwo\n");
  fs.copyFileSync(path, `${path}.1`);
  fs.appendFileSync(path, "the runtime's last words\n");
  new LogFile({ path, maxBytes: 1000 }).write("three\n");
  assert.equal(fs.existsSync(`${path}.1`), false);
  assert.deepEqual(linesIn(path), ["one", "two", "the runtime's last words", "three"]);

  fs.writeFileSync(`${path}.1`, "zero\n");
  new LogFile({ path, maxBytes: 1000 }).write("four\n");
  assert.deepEqual(linesIn(`${path}.1`), ["zero"], "an older part stays");
});

test("LogFile: reopening after the file was renamed loses no line", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  const file = new LogFile({ path, maxBytes: null });
  file.write("one\n");
  fs.renameSync(path, `${path}.moved`);
  file.write("two\n");
  assert.equal(file.reopen(), true);
  file.write("three\n");
  assert.deepEqual([linesIn(`${path}.moved`), linesIn(path)], [["one", "two"], ["three"]]);
});

test("LogFile: a file rotated by an external tool is not overwritten by the built-in rotation", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  const file = new LogFile({ path, maxBytes: 1000 });
  const written = Array.from({ length: 100 }, (_, at) => `line ${at} of many`);
  for (const line of written.slice(0, 30)) file.write(`${line}\n`);
  // As an external log rotation does, which signals the process later or not at all.
  fs.renameSync(path, `${path}.1`);
  fs.writeFileSync(path, "");
  for (const line of written.slice(30)) file.write(`${line}\n`);
  assert.deepEqual([...linesIn(`${path}.1`), ...linesIn(path)], written);

  fs.rmSync(path);
  while (!fs.existsSync(path)) file.write("what follows a removed file\n");
  assert.equal(linesIn(path).length, 1);
});

test("LogFile: a line truncated by a full disk is not joined to the next line", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  const file = new LogFile({ path, maxBytes: null });
  const { writeSync } = fs;
  const write = t.mock.method(fs, "writeSync", (descriptor: number, bytes: Buffer) => {
    if (write.mock.callCount() > 0) throw Object.assign(new Error("full"), { code: "ENOSPC" });
    return writeSync(descriptor, bytes, 0, 3);
  });
  syncBuiltinESMExports();
  file.write("one is cut\n");
  write.mock.restore();
  syncBuiltinESMExports();
  file.write("two\n");
  assert.deepEqual(linesIn(path), ["one", "two"]);
});

test("LogFile: when the output pipe is full, the first line is retried, and further lines are dropped without waiting", (t) => {
  const path = join(temporaryFolder(t), "n1.log");
  const file = new LogFile({ path, maxBytes: null });
  const { writeSync } = fs;
  let isFull = true;
  const write = t.mock.method(
    fs,
    "writeSync",
    (descriptor: number, bytes: Buffer, from: number) => {
      if (isFull) throw Object.assign(new Error("full"), { code: "EAGAIN" });
      return writeSync(descriptor, bytes, from);
    },
  );
  syncBuiltinESMExports();
  t.after(() => {
    write.mock.restore();
    syncBuiltinESMExports();
  });
  file.write("lost after a while\n");
  const triesOfFirst = write.mock.callCount();
  assert.ok(triesOfFirst > 1);
  for (let line = 0; line < 10; line += 1) file.write("lost at once: the node has other work\n");
  assert.equal(write.mock.callCount() - triesOfFirst, 10);
  isFull = false;
  file.write("there\n");
  isFull = true;
  const before = write.mock.callCount();
  file.write("waits again\n");
  assert.equal(write.mock.callCount() - before, triesOfFirst);
  assert.deepEqual(linesIn(path), ["there"]);
});

test("LogFile: the constructor throws instead of retrying forever if the log directory cannot be created", () => {
  assert.throws(() => new LogFile({ path: "/proc/quorate/logs/n1.log", maxBytes: null }), {
    syscall: "mkdir",
  });
});
