import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { RELEASES_0_1, testWithRelease } from "@quorate/testkit/released-programs";
import { compileReleasedProgram } from "../released/released-types.ts";

const SCRATCH = fileURLToPath(new URL("../../../../.quorate", import.meta.url));

for (const release of RELEASES_0_1) {
  testWithRelease(
    release,
    "a program that uses every export of an earlier release still compiles against the current version",
    (t, { quorated }) => {
      mkdirSync(SCRATCH, { recursive: true });
      const scratch = mkdtempSync(join(SCRATCH, "types-"));
      t.after(() => rmSync(scratch, { recursive: true, force: true }));
      const packages = dirname(dirname(dirname(quorated)));
      assert.equal(compileReleasedProgram(packages, scratch), "");
    },
  );
}
