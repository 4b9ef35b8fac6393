import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import { textOfBytes } from "@quorate/wire/text";
import * as fc from "fast-check";

import { describeKey, formatKeyArguments } from "../../src/keys/key-argument.ts";

test("a shell-quoted key round-trips through bash byte for byte", async (context) => {
  const keys = await fc.sample(fc.uint8Array({ min: 1, minLength: 1, maxLength: 6 }), {
    numRuns: 500,
    seed: 7,
  });
  const known = ["a'b", "a\\b", "t\xfcr", "t\xfcb", "-x", "--", "$HOME `x`", "\n", "\x1b[2J"];
  const all = [...keys, ...known.map((key) => Buffer.from(key, "latin1"))];
  const words = all.map((key) => formatKeyArguments(key).replace(/^-- /u, ""));
  const printed = words.map((word) => `printf '%s\\0' ${word}\n`).join("");
  const { error, stdout } = spawnSync("bash", ["--norc"], { input: printed });
  if (error !== undefined) {
    context.skip("there is no bash here");
    return;
  }
  const read = stdout.toString("latin1").split("\0").slice(0, -1);
  assert.deepEqual(
    read,
    all.map((key) => Buffer.from(key).toString("latin1")),
  );
});

test("messages show a plain-text key in double quotes, and other keys with shell escapes", () => {
  for (const [key, told, typed] of [
    ["hello", '"hello"', "hello"],
    ["grüße 1", '"grüße 1"', "'grüße 1'"],
    ["-x", '"-x"', "-- -x"],
    ["a\nb", "$'a\\nb'", "$'a\\nb'"],
    ["a\0", "$'a\\x00'", "--key-base64 YQA="],
    ["quorate up", '"quorate up"', "--key-base64 cXVvcmF0ZSB1cA=="],
  ] as const) {
    assert.deepEqual(
      [describeKey(Buffer.from(key)), formatKeyArguments(Buffer.from(key))],
      [told, typed],
    );
  }
  assert.equal(textOfBytes(Buffer.from("hello")), "hello");
});
