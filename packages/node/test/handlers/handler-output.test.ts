import assert from "node:assert/strict";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { HandlerOutput } from "../../src/handlers/parent/handler-output.ts";

const MIB = 2 ** 20;

test("a handler's output is dropped and counted while nobody reads it, and passed on otherwise", async () => {
  const [pipe, warnings] = [new PassThrough(), [] as string[]];
  const output = new HandlerOutput(pipe, (text) => warnings.push(text));
  let readBytes = 0;
  pipe.on("data", (chunk: Buffer) => (readBytes += chunk.length));
  for (const printedMib of [4, 10, 4, 10]) {
    [readBytes, warnings.length] = [0, 0];
    pipe.pause();
    for (let mib = 0; mib < printedMib; mib++) output.write(Buffer.alloc(MIB));
    await once(pipe.resume(), "drain");
    assert.equal(readBytes, 4 * MIB);
    const expected = printedMib === 4 ? /^$/u : /nobody reads it,dropped 6291456 bytes/u;
    assert.match(warnings.join(), expected);
  }
});
