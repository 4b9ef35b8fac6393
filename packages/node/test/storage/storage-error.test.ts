import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { InvariantError } from "../../src/raft/index.ts";
import { fromSystemError } from "../../src/storage/failures/storage-error.ts";
import { mockBuiltin, systemError } from "./system-faults.ts";

test("fromSystemError: describes anything that was thrown, but never blames the disk for a bug", () => {
  assert.equal(fromSystemError("data", "reading", "text").verb, "failed while reading (text)");
  const bug = new InvariantError("a bug");
  assert.throws(() => fromSystemError("data", "reading", bug), bug);
});

test("fromSystemError: denied access has a remedy even if no folder shows its owner", (t) => {
  const denied = systemError("EACCES");
  mockBuiltin(t, fs, "statSync", () => {
    throw denied;
  });
  assert.match(fromSystemError("data/n1", "reading", denied).remedy, /give this user read/u);
});
