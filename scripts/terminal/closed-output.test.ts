import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL("closed-output.ts", import.meta.url).href;

/** What `head -n 1` shows of a program that prints much more, and what that writes to its file 3. */
function throughHead(program: string): string {
  const source = `import ${JSON.stringify(MODULE)};
    import { writeSync } from "node:fs";
    ${program}
    for (let line = 0; line < 100_000; line += 1) process.stdout.write("a line\\n");`;
  const pipeline = `{ "$0" --input-type=module -e "$1" 2>&1 | head -n 1; } 3>&1`;
  return execFileSync("sh", ["-c", pipeline, process.execPath, source], { encoding: "utf8" });
}

test("a script exits silently when its stdout pipe is closed", () => {
  assert.equal(throughHead(""), "a line\n");
});

test("when its stdout pipe is closed, a long-running script shuts down as if Ctrl-C had been pressed", () => {
  const running = `const running = setInterval(() => {}, 1000);
    process.on("SIGINT", () => { clearInterval(running); writeSync(3, "in order\\n"); });`;
  const lines = throughHead(running).trim().split("\n");
  assert.deepEqual(lines.toSorted(), ["a line", "in order"]);
});
