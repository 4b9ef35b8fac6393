import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { InvariantError } from "../../src/raft/index.ts";
import { fromSystemError } from "../../src/storage/failures/storage-error.ts";
import { mockBuiltin, systemError } from "./system-faults.ts";

test("fromSystemError: wraps any thrown value, but rethrows an InvariantError", () => {
  assert.equal(fromSystemError("data", "reading", "text").verb, "failed while reading (text)");
  const bug = new InvariantError("a bug");
  assert.throws(() => fromSystemError("data", "reading", bug), bug);
});

test("fromSystemError: an EACCES error includes a suggested fix even if the folder's owner cannot be determined", (t) => {
  const denied = systemError("EACCES");
  mockBuiltin(t, fs, "statSync", () => {
    throw denied;
  });
  assert.match(fromSystemError("data/n1", "reading", denied).remedy, /give this user read/u);
});

test("fromSystemError: names the owner of the file that was denied, and never advises running as root", (t) => {
  const statSync = (path: unknown) => ({ uid: path === "volume/raft.db" ? 61_001 : 0 });
  mockBuiltin(t, fs, "statSync", statSync as typeof fs.statSync);
  t.mock.method(process as { geteuid(): number }, "geteuid", () => 61_002);
  const remedyFor = (path: string): string =>
    fromSystemError("volume", "opening it", Object.assign(systemError("EACCES"), { path })).remedy;
  assert.match(remedyFor("volume/raft.db"), /belongs to user 61001.*Start the node as user 61001/u);
  assert.match(
    remedyFor("volume"),
    /as user 61002\. Change the directory's owner: chown -R 61002/u,
  );
});

test("fromSystemError: when the SQLite binary fails to load, the error mentions glibc 2.34 and does not blame the disk", () => {
  for (const [code, reason, advice] of [
    ["ERR_DLOPEN_FAILED", "libc.so.6: version `GLIBC_2.33' not found", /newer system/u],
    ["ERR_DLOPEN_FAILED", "libstdc++.so.6: version `GLIBCXX_3.4.29' not found", /newer system/u],
    ["ERR_DLOPEN_FAILED", "linux-x64.node: file too short", /Install Quorate again/u],
    ["MODULE_NOT_FOUND", "Cannot find module 'better_sqlite3.node'", /Install Quorate again/u],
  ] as const) {
    const error = fromSystemError("data", "opening it", Object.assign(new Error(reason), { code }));
    assert.equal(error.code, "io");
    assert.ok(error.verb.includes(reason));
    assert.match(error.remedy, advice);
    assert.match(error.message, /glibc 2\.34/u);
    assert.doesNotMatch(error.message, /disk/u);
  }
  assert.match(fromSystemError("data", "opening it", systemError("EIO")).remedy, /Check the disk/u);
});
