import assert from "node:assert/strict";
import { test } from "node:test";

import { remedyLines } from "../../src/shell/pasted-steps.ts";
import { quoteForShell } from "../../src/shell/shell-word.ts";

test("each remedy and each note has its own line, and a quoted key stays whole", () => {
  assert.deepEqual(remedyLines(["quorate get 'a   (b)'   (stale)", "quorate get 'a   (b)'"]), [
    "  try:  quorate get 'a   (b)'",
    "          (stale)",
    "        quorate get 'a   (b)'",
  ]);
});

test("quoting protects a word from zsh's = and from history expansion", () => {
  assert.deepEqual(["=ls", "a:=ls", "n1=a:1", "\n'!x"].map(quoteForShell), [
    "'=ls'",
    "'a:=ls'",
    "n1=a:1",
    String.raw`$'\n\'\041x'`,
  ]);
});
