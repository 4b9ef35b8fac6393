import assert from "node:assert/strict";
import { test } from "node:test";

import { remedyLines } from "../../src/shell/pasted-steps.ts";
import { quoteForShell } from "../../src/shell/shell-word.ts";

test("error output puts each remedy and note on its own line, without splitting a quoted key", () => {
  assert.deepEqual(remedyLines(["quorate get 'a   (b)'   (stale)", "quorate get 'a   (b)'"]), [
    "  try:  quorate get 'a   (b)'",
    "          (stale)",
    "        quorate get 'a   (b)'",
  ]);
});

test("shell quoting prevents zsh's = expansion and history expansion", () => {
  assert.deepEqual(["=ls", "a:=ls", "n1=a:1", "\n'!x"].map(quoteForShell), [
    "'=ls'",
    "'a:=ls'",
    "n1=a:1",
    String.raw`$'\n\'\041x'`,
  ]);
});
