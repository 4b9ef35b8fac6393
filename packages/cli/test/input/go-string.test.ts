import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { decodeGoString, quoteGoString } from "../../src/input/go-string.ts";

test("Go string literals: any bytes round-trip through quoting and parsing", async () => {
  const isKept = (bytes: Uint8Array): void => {
    const quoted = quoteGoString(bytes);
    assert.match(quoted, /^"[^\p{Cc}]*"$/u);
    assert.deepEqual(decodeGoString(quoted.slice(1, -1)), Buffer.from(bytes));
  };
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 40 }), isKept));
  const codePoints = fc.array(fc.nat(0x10_ff_ff));
  await fc.assert(
    fc.property(codePoints, (given) => isKept(Buffer.from(String.fromCodePoint(...given)))),
  );
});

test("Go string literals: quoting matches Go's %q", () => {
  const written = [
    ['a "b" \\', '"a \\"b\\" \\\\"'],
    ["\n\t\u0001\u007f", '"\\n\\t\\x01\\x7f"'],
    ["zürich 東京 😀", '"zürich 東京 😀"'],
    ["\u202e\u{e0001}\u00a0", '"\\u202e\\U000e0001\\u00a0"'],
  ] as const;
  for (const [text, quoted] of written) assert.equal(quoteGoString(Buffer.from(text)), quoted);
  assert.equal(quoteGoString(Buffer.of(0x74, 0xfc, 0x72)), '"t\\xfcr"');
});

test("Go string literals: invalid escapes are rejected", () => {
  for (const wrong of ["\\q", "\\x1", "\\", "\\ud800", "\\U00110000"]) {
    assert.equal(decodeGoString(wrong), null, wrong);
  }
  assert.deepEqual(decodeGoString("\\101\\'"), Buffer.from("A'"));
});
