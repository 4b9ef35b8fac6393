import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";

import {
  bytesOfText,
  decodeFile,
  decodeLines,
  LOST_CHARACTER,
  parseWholeNumber,
  textOfBytes,
  visibleLines,
  visibleText,
} from "@quorate/wire/text";
import * as fc from "fast-check";

test("textOfBytes: any byte sequence can be converted to a string and back without loss", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      assert.deepEqual(Buffer.from(bytesOfText(textOfBytes(bytes)) ?? []), Buffer.from(bytes));
    }),
    { numRuns: 2000 },
  );
  for (const whole of ["", "käse 🧀", "\ufffd", "\ufeffa\0"]) {
    assert.equal(textOfBytes(Buffer.from(whole)), whole);
  }
  assert.equal(bytesOfText(`t${LOST_CHARACTER}r`), null);
  assert.equal(bytesOfText("\ud800"), null);
});

test("visibleText: escapes control characters so that a terminal does not interpret them", () => {
  for (const [text, shown] of [
    ["käse 🧀 👩‍🔬 a\\b", "käse 🧀 👩‍🔬 a\\b"],
    ["\u001b[2Ja\u0007\u007f\u009b31m\0", "\\x1b[2Ja\\x07\\x7f\\x9b31m\\x00"],
    ["a\r\n\tb", "a\\r\\n\\tb"],
    ["a\u202eb\u2028\ufeff", "a\\u202eb\\u2028\\ufeff"],
    [textOfBytes(Buffer.from("74fc72", "hex")), "t\\xfcr"],
    [`t${LOST_CHARACTER}r`, "t\ufffdr"],
    ["\ud800", "\\ud800"],
  ] as const) {
    assert.equal(visibleText(text), shown);
  }
  assert.equal(visibleLines("a\r\n\tb\rc\u001b"), "a\r\n\tb\\rc\\x1b");
});

test("parseWholeNumber: accepts common notations up to 2^53 - 1, and refuses ambiguous input such as 1,000", () => {
  for (const [text, value] of [
    ["0", 0],
    ["1000000000", 1_000_000_000],
    ["9007199254740991", Number.MAX_SAFE_INTEGER],
    ["+1_000", 1000],
    [" 12\r\n", 12],
    ["１２", 12],
    ["007", 7],
  ] as const) {
    assert.equal(parseWholeNumber(text), value, text);
  }
  for (const text of [
    "",
    "-1",
    "1,000",
    "1.000",
    "1 000",
    "1e3",
    "0x10",
    "_1",
    "1__0",
    "9007199254740992",
    "9".repeat(400),
  ]) {
    assert.equal(parseWholeNumber(text), null, text);
  }
});

test("decodeFile: uses the encoding of the byte-order mark, and UTF-8 by default", () => {
  const utf16be = Buffer.from("\ufeffkäse", "utf16le").swap16();
  for (const bytes of [
    Buffer.from("käse"),
    Buffer.from("\ufeffkäse"),
    Buffer.from("\ufeffkäse", "utf16le"),
    utf16be,
  ]) {
    assert.equal(decodeFile(bytes), "käse");
  }
  assert.equal(decodeFile(Buffer.from("käse", "latin1")), null);
  assert.equal(decodeFile(Buffer.from("ff", "hex")), null);
});

async function linesOf(bytes: Uint8Array, size: number): Promise<string[]> {
  const pieces = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
    bytes.subarray(at * size, (at + 1) * size),
  );
  const lines: string[] = [];
  for await (const line of decodeLines(Readable.from(pieces))) lines.push(line);
  return lines;
}

test("decodeLines: splits only at CR and LF, with the same result for any chunking and encoding", async () => {
  const expected = ["käse", "", '{"a":"\u2028\u0085\v"}', "", "b", "🧀"];
  const text = `${expected.slice(0, 3).join("\r\n")}\n\nb\r🧀`;
  for (const size of [1, 2, 3, 7, 100]) {
    assert.deepEqual(await linesOf(Buffer.from(text), size), expected);
    assert.deepEqual(await linesOf(Buffer.from(`\ufeff${text}\n`), size), expected);
    assert.deepEqual(await linesOf(Buffer.from(`\ufeff${text}`, "utf16le"), size), expected);
    assert.deepEqual(await linesOf(Buffer.from("a"), size), ["a"]);
  }
  assert.deepEqual(await linesOf(Buffer.alloc(0), 1), []);
  for (const bytes of [
    Buffer.from("a\nb\xfc\n", "latin1"),
    Buffer.from("abc\r\nb\xfc\r\n", "latin1"),
    Buffer.from("a\nb🧀").subarray(0, 5),
  ]) {
    for (const size of [1, 2, 100]) {
      await assert.rejects(linesOf(bytes, size), { name: "EncodingError", message: /^line 2 /u });
    }
  }
});

test("decodeLines: names the invalid line after a split character or a literal U+FFFD", async () => {
  const bytes = Buffer.concat([Buffer.from("abc€\n\ufffd\r\n€\n"), Buffer.of(0xff, 0x0a)]);
  for (let at = 0; at <= bytes.length; at++) {
    const chunks = Readable.from([bytes.subarray(0, at), bytes.subarray(at)]);
    await assert.rejects(Readable.from(decodeLines(chunks)).toArray(), /line 4 /u);
  }
});
