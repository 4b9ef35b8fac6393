import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL("../../src/kv/dropped-memory.ts", import.meta.url).href;

test("noteDropped: a process that allocates nothing still gives the memory back, each time", () => {
  const program = `
    import { setTimeout as pause } from "node:timers/promises";
    import { noteDropped } from ${JSON.stringify(MODULE)};
    for (let round = 0; round < 2; round++) {
      const dropped = new WeakRef(new SharedArrayBuffer(2 ** 25));
      await pause(1);
      noteDropped(2 ** 25);
      await pause(1100);
      console.log(dropped.deref() === undefined);
    }`;
  const printed = execFileSync(process.execPath, ["--input-type=module", "--eval", program]);
  assert.match(printed.toString(), /true.*\n.*true/u);
});
