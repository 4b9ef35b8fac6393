import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { test } from "node:test";

import { PROGRAM } from "./local-quorate.ts";

const skip = existsSync("/dev/full") ? false : "this system has no /dev/full";

test(
  "ENOSPC on standard output ends the command with a message, not a stack trace",
  { skip },
  (t) => {
    const full = openSync("/dev/full", "w");
    t.after(() => closeSync(full));
    const { status, stderr } = spawnSync(process.execPath, [PROGRAM, "help"], {
      stdio: ["ignore", full, "pipe"],
      encoding: "utf8",
    });
    assert.equal(status, 1);
    assert.match(stderr, /^error: cannot write the output: ENOSPC[^\n]*\n$/u);
  },
);
