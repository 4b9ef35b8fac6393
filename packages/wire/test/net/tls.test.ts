import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";

import { ConnectionError, dial } from "@quorate/wire/net";
import { GENEROUS_TIMEOUT_MS, steppedStack } from "../../../testkit/src/manual-time.ts";
import {
  connectTo,
  helloFrom,
  startRecordingListener,
  Recorder,
} from "../../../testkit/src/peers.ts";

const CIPHERS = { ciphers: "PSK", minVersion: "TLSv1.2", maxVersion: "TLSv1.2" } as const;

function sharedKey(psk: Buffer) {
  return {
    server: { ...CIPHERS, pskCallback: () => psk },
    client: {
      ...CIPHERS,
      pskCallback: () => ({ psk, identity: "tester" }),
      checkServerIdentity: () => undefined,
    },
  };
}

test("TLS: the protocol handshake and later messages are delivered over an encrypted connection", async (t) => {
  const key = sharedKey(randomBytes(32));
  const server = await startRecordingListener(t, { tls: key.server });
  const { connection } = await connectTo(t, server.address, { tls: key.client });
  connection.send({ type: "Status", requestId: 5 });
  assert.deepEqual(await server.firstAccepted().recorder.waitForMessages(1), [
    { type: "Status", requestId: 5 },
  ]);
});

test("TLS: a wrong pre-shared key or a plaintext dial fails cleanly on both sides", async (t) => {
  const server = await startRecordingListener(t, {
    tls: sharedKey(randomBytes(32)).server,
    helloTimeoutMs: 300,
    stack: steppedStack(),
  });
  const wrongKey = sharedKey(randomBytes(32)).client;
  for (const tls of [{ tls: wrongKey }, {}]) {
    const { connected } = dial({
      address: server.address,
      hello: helloFrom("tester"),
      connectTimeoutMs: GENEROUS_TIMEOUT_MS,
      handlers: new Recorder(),
      ...tls,
    });
    await assert.rejects(connected, (error: unknown) => {
      assert.ok(error instanceof ConnectionError);
      assert.ok(["protocol", "reset", "closed"].includes(error.kind), error.message);
      return true;
    });
  }
  assert.equal(server.accepted.length, 0);
  assert.equal((await server.waitForRejections(2)).length, 2);
});
