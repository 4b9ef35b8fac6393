import assert from "node:assert/strict";
import { test } from "node:test";
import { VALUE_MAX_BYTES } from "@quorate/wire";
import { eventually } from "@quorate/testkit/eventually";
import { startServers } from "./local-servers.ts";
import { askForLarge, bytes, RawClient } from "./raw-client.ts";

test("server: clients that never read their large replies use little server memory", async (t) => {
  const [server] = await startServers(t, 1);
  const writer = await RawClient.connect(server.listenAddress);
  const value = new Uint8Array(VALUE_MAX_BYTES);
  await writer.ask({ type: "Put", key: bytes("large"), value });
  const beforeBytes = process.memoryUsage().arrayBuffers;
  const deaf = await Promise.all(
    Array.from({ length: 5 }, () => RawClient.connect(server.listenAddress)),
  );
  for (const client of deaf) {
    client.connection.pauseReading();
    askForLarge(client, 600);
  }
  await eventually("the reads to be served", () =>
    server.status().readsServed >= deaf.length ? true : undefined,
  );
  for (let at = 0; at < 20; at += 1) {
    await writer.ask({ type: "Put", key: bytes("k"), value: bytes("v") });
  }
  const grownBytes = process.memoryUsage().arrayBuffers - beforeBytes;
  assert.ok(grownBytes < 20 * VALUE_MAX_BYTES, `${grownBytes} bytes`);
  for (const client of [writer, ...deaf]) client.close();
});
