import assert from "node:assert/strict";
import { connect as connectTcp } from "node:net";
import { test } from "node:test";
import { connect } from "node:tls";

import { encodeFrame } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";
import { N2, peerHello, secureHost } from "./certificates.ts";

test("a closing listener rejects a connection whose TLS handshake completes after close began", async (t) => {
  let onArrival = (): void => undefined;
  const isMemberHost = (): boolean => {
    onArrival();
    return false;
  };
  const server = await secureHost(t, { isMemberHost });
  const greet = async (): Promise<() => Promise<void>> => {
    const arrived = new Promise<void>((resolve) => (onArrival = resolve));
    const { port } = server.listener;
    const socket = connectTcp({ host: "127.0.0.1", port, allowHalfOpen: true });
    socket.on("error", () => undefined);
    t.after(() => socket.destroy());
    await arrived;
    return () =>
      new Promise((resolve) => {
        const stream = connect({ ...N2, socket, checkServerIdentity: () => undefined });
        for (const event of ["data", "error", "end"]) stream.on(event, () => resolve());
        stream.write(encodeFrame(peerHello("n2")));
      });
  };
  // This one never closes its end, so the port is still closing when the second one speaks.
  await (
    await greet()
  )();
  const late = await greet();
  const closed = server.listener.close();
  await late();
  assert.equal(server.accepted.length, 1);
  const { connection } = server.firstAccepted();
  connection.destroy(new ConnectionError("closed", "n2", { message: "the test is over" }));
  await closed;
});
