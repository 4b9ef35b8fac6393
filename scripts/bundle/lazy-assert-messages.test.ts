import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { withLazyAssertMessages } from "./lazy-assert-messages.ts";

test("bundle: assertions are rewritten to build their message only when they fail", () => {
  const code = withLazyAssertMessages(
    "one.ts",
    "// §5.3 ≪\nif (n > 0) assert(n > 1 ? false : true, `entry ${print(n)}`); else print(0);",
  );
  const printed: number[] = [];
  const print = (n: number): number => (printed.push(n), n);
  for (const n of [0, 1]) runInNewContext(code, { assert, print, n });
  assert.throws(() => runInNewContext(code, { assert, print, n: 2 }), { message: "entry 2" });
  assert.deepEqual(printed, [0, 2]);
});
