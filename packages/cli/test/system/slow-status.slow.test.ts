import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { test } from "node:test";

import { pause } from "@quorate/testkit/real-time";
import { LocalQuorate } from "./local-quorate.ts";

/** Longer than the first attempt at a status. */
const DELAY_MS = 1100;

test("'member list' still succeeds when the first reply takes longer than a second", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  await quorate.up("-n", "1");
  const proxy = createServer((socket) => {
    const node = connect(quorate.basePort, "127.0.0.1");
    pipeline(socket, node, () => undefined);
    pipeline(node, delayed, socket, () => node.destroy());
  }).listen(0, "127.0.0.1");
  t.after(() => proxy.close());
  await once(proxy, "listening");
  const endpoint = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const flags = ["--endpoints", endpoint, "--timeout", "1m"];
  assert.match(await quorate.succeed("member", "list", ...flags), /n1/u);
});

async function* delayed(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) yield await pause(DELAY_MS).then(() => chunk);
}
