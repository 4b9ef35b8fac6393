import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { systemStack } from "@quorate/wire/net";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { EtcdListener } from "../../src/api/etcd/transport/etcd-listener.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import { silentLogger } from "../../src/reports/log.ts";
import { PortSecurity } from "../../src/security/port-security.ts";
import { systemClock } from "../../src/server/system-clock.ts";

test("etcd port: at the connection limit, a new user takes a slot from the user with the most connections", async (t) => {
  const setup = { clusterId: "test", tls: null, isSecure: false, stack: systemStack };
  const security = new PortSecurity({ ...setup, log: silentLogger() });
  const users = ["hog", "hog", "hog", "hog", "other"];
  let admitted = 0;
  const listener = await new EtcdListener({
    security: () => security,
    connectionsMax: 3,
    budget: new MemoryBudget({ totalBytes: 2 ** 26, clock: systemClock }),
    greetingTimeoutMs: GENEROUS_MS,
    alpnProtocols: () => [],
    onClient: (client) => {
      const name = users[admitted++] ?? "";
      client.isAuthenticated = true;
      client.owner = () => ({ kind: "user", name });
    },
  }).listen("127.0.0.1", 0);
  t.after(() => listener.close());
  const sockets: Socket[] = [];
  while (sockets.length < users.length) {
    const socket = connect({ host: "127.0.0.1", port: listener.port }).on("error", () => undefined);
    await once(socket, "connect");
    sockets.push(socket.resume());
    socket.write("GET");
    await until("its admission", () => admitted === sockets.length);
  }
  await until("two to close", () => sockets.filter(({ closed }) => closed).length === 2);
  assert.deepEqual(
    sockets.map(({ closed }) => closed),
    [false, false, true, true, false],
  );
});
