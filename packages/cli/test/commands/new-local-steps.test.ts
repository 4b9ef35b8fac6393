import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { runHere, TODAY } from "../system/run-here.ts";

test("quorate new: the printed commands start local nodes with QUORATE_HOLD_UPGRADES=true", async (t) => {
  const folder = join(temporaryFolder(t), "prod");
  const args = ["new", "prod", "127.0.0.1:7001", "127.0.0.1:7002", "--dir", folder];
  const around = { environment: {}, commandPrefix: "quorate", scriptPath: "quorate" };
  const { stdout } = await runHere(TODAY, args, around);
  assert.equal(stdout.match(/env QUORATE_HOLD_UPGRADES=true quorated --config/gu)?.length, 2);
});
