import assert from "node:assert/strict";
import { test } from "node:test";

import { runApplication } from "./application.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { programsOf } from "./manual.ts";

test("docs/guides/recipes.md: the examples print the output shown in their comments, twice in a row", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const [beginning = "", ...examples] = programsOf("docs/guides/recipes.md");
  const blocks = examples.map((example) => `{\n${example}}`);
  const source = [beginning, ...blocks, "await client.close();"].join("\n");
  const lines = [...examples.join("").matchAll(/\/\/ → (.*)$/gmu)];
  const expected = [0, "", lines.map(([, line]) => `${line}\n`).join("")];
  assert.deepEqual(await runApplication(context, source, quorate.basePort), expected);
  assert.deepEqual(await runApplication(context, source, quorate.basePort), expected);
});
