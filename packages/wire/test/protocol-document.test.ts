import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import { CODECS } from "../src/protocol/codec/index.ts";
import type { WireMessage } from "../src/index.ts";
import {
  decodeBody,
  encodeFrame,
  FRAME_BODY_MAX_BYTES,
  FrameDecoder,
  HELLO_REFUSAL_CODES,
  NODE_EVENT_KINDS,
  REQUEST_ERROR_CODES,
} from "../src/index.ts";
import { nodeStatusNames } from "./arbitraries.ts";

const DOCUMENT = ["docs/reference/protocol.md", "docs/internals/peer-protocol.md"]
  .map((page) => readFileSync(new URL(`../../../${page}`, import.meta.url), "utf8"))
  .join("\n");

/** The bytes of every `hex` block, in order; each line is bytes, three blanks, words. */
function exampleBytes(): Uint8Array {
  const blocks = DOCUMENT.matchAll(/```hex\n(?<lines>[^`]*)```/gu);
  const lines = [...blocks].flatMap((block) => block.groups?.["lines"]?.split("\n") ?? []);
  return Buffer.from(lines.map((line) => line.slice(0, 26).replaceAll(" ", "")).join(""), "hex");
}

test("protocol docs: the hex example decodes to the documented messages and re-encodes to the same bytes", () => {
  const messages: WireMessage[] = [];
  const bytes = exampleBytes();
  new FrameDecoder(FRAME_BODY_MAX_BYTES).push(bytes, (body) => messages.push(decodeBody(body)));
  const types = messages.map(({ type }) => type);
  assert.deepEqual(types, ["Hello", "Hello", "Ping", "Pong", "Put", "PutReply"]);
  assert.deepEqual(new Uint8Array(Buffer.concat(messages.map(encodeFrame))), new Uint8Array(bytes));
});

test("protocol docs: every message type is listed with its code", () => {
  for (const [type, { code }] of Object.entries(CODECS)) {
    const hex = `0x${code.toString(16).padStart(2, "0")}`;
    const described = new RegExp(`\`${type}\` +(?:\\(${hex}|\\| ${hex}[ ,])`, "u");
    assert.match(DOCUMENT, described);
  }
});

test("protocol docs: every refusal code, error code, event kind and status field is listed", () => {
  for (const word of [...HELLO_REFUSAL_CODES, ...REQUEST_ERROR_CODES]) {
    assert.ok(DOCUMENT.includes(`| \`${word}\` `), `${word} has no row`);
  }
  for (const kind of NODE_EVENT_KINDS) assert.ok(DOCUMENT.includes(`\`${kind}\``), kind);
  const status = DOCUMENT.slice(DOCUMENT.indexOf("## Status"), DOCUMENT.indexOf("## Streams"));
  for (const name of nodeStatusNames) assert.match(status, new RegExp(`[| ]${name}[,? ]`, "u"));
});
