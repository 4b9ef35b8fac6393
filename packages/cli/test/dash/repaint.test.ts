import assert from "node:assert/strict";
import { test } from "node:test";
import { repaint, type Screen } from "../../src/dash/terminal/repaint.ts";
import { MemoryTerminal } from "./terminal.ts";

const SIZE = { columns: 5, rows: 3 };

test("repaint: drawing a new screen leaves no text from the previous screen in the terminal", async () => {
  const terminal = new MemoryTerminal(SIZE.columns, SIZE.rows);
  terminal.stdout.write("stale\nstale");
  let before: Screen | null = null;
  for (const lines of [["12345", "", "abcde"], ["12", "日本x", "abcdX"], ["12"]]) {
    const screen = { ...SIZE, lines };
    terminal.stdout.write(repaint(before, screen));
    await terminal.settled();
    assert.equal(terminal.text().trimEnd(), lines.join("\n"));
    before = screen;
  }
});

test("repaint: an unchanged line is written again only after a resize", () => {
  const before = { ...SIZE, lines: ["same", "old"] };
  assert.equal(repaint(before, before), "");
  assert.doesNotMatch(repaint(before, { ...before, lines: ["same", "new"] }), /same/u);
  assert.match(repaint(before, { ...before, columns: 6 }), /same/u);
});
