import assert from "node:assert/strict";
import { test } from "node:test";

import { shortageOf } from "../../src/storage/index.ts";
import { errorCode, fromSystemError } from "../../src/storage/failures/storage-error.ts";

/** The error that Node creates for an errno that it has no name for. */
function unnamed(errno: number): Error {
  return Object.assign(new Error("UNKNOWN: unknown error, write"), { code: "UNKNOWN", errno });
}

test("errors: EDQUOT and ESTALE are recognized although Node reports them as UNKNOWN", (t) => {
  if (process.platform !== "linux") {
    t.skip("the numbers are those of Linux");
    return;
  }
  assert.equal(errorCode(unnamed(-122)), "EDQUOT");
  assert.equal(errorCode(unnamed(-116)), "ESTALE");
  const { code, message } = fromSystemError("/data/raft.db", "opening it", unnamed(-122));
  assert.equal(code, "full");
  assert.match(message, /user's disk quota is exhausted \(EDQUOT\)\. .*quota/u);
});

test("errors: running out of file descriptors or memory is not reported as a disk fault", () => {
  for (const code of ["EMFILE", "ENFILE", "ENOMEM"]) {
    const error = Object.assign(new Error(code), { code });
    const told = fromSystemError("/data/snapshots", "writing a snapshot", error);
    assert.equal(told.code, "io");
    assert.doesNotMatch(told.message, /check the disk/iu);
    assert.equal(shortageOf(code)?.isOfRoom, false, "writes to the log go on");
  }
  assert.equal(shortageOf("EIO"), null);
});
