import assert from "node:assert/strict";
import { test } from "node:test";

import { runApplication } from "./application.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { programsOf } from "./manual.ts";

test("README: its program for an application writes, reads, prints text and ends, twice in a row", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const source = programsOf("README.md").join("\n");
  assert.match(source, /from "quorate\/client"/u);
  for (const revision of [1, 2]) {
    const ended = await runApplication(context, source, quorate.basePort);
    assert.deepEqual(ended, [0, "", `revision ${revision}: 10.0.0.7:8080\n`]);
  }
});
