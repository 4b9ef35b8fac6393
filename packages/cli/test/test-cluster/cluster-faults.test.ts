import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";

import { ClusterFaults } from "../../src/test-cluster/cluster-faults.ts";
import { TestDaemon } from "../../src/test-cluster/test-daemon.ts";

test("ClusterFaults keeps redialing an unresponsive node for as long as its process is running", async () => {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const daemon = new TestDaemon("n1", address, "unused", {});
  daemon.state = "running";
  let dials = 0;
  server.on("connection", (socket) => {
    dials += 1;
    if (dials === 4) daemon.state = "down";
    socket.destroy();
  });
  await using client = new QuorateClient({ endpoints: [address], credentials: false });
  await assert.rejects(new ClusterFaults([daemon], client).heal(), /n1 did not confirm/u);
  assert.equal(daemon.state, "down");
});
