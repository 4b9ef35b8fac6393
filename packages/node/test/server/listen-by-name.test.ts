import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Listener } from "@quorate/wire/net";
import { dial, HostResolver, listen, ListenError } from "@quorate/wire/net";
import { HostNameListener } from "../../src/server/host-name-listener.ts";
import { SimulatedNetwork } from "../harness/simulated-network.ts";
import { clientHello } from "./raw-client.ts";

const QUIET = { onMessage: () => undefined, onBatchEnd: () => undefined, onClose: () => undefined };

/** Reserved for documentation: no machine can listen there. */
const FOREIGN = "203.0.113.254";

const OWN = Object.values(networkInterfaces())
  .flat()
  .find((found) => found?.family === "IPv4" && !found.internal)?.address;
const skip = OWN === undefined ? "this machine has no address but loopback" : false;

/** A real port, with simulated time and a name server for the name `own.test`. */
class ListenFixture extends SimulatedNetwork {
  /** Null: the name does not exist. */
  record: readonly string[] | null = null;
  peerAddresses: string[] = [];
  readonly lines: string[] = [];
  listener: Listener | null = null;
  /** The system's error for every attempt to listen, or null to listen on the real port. */
  bindError: string | null = null;
  readonly stop = new AbortController();
  readonly port: HostNameListener;

  constructor(t: TestContext, ownHost = "own.test") {
    super();
    const stack = this.stackOf("node");
    const lookUp = (): Promise<readonly string[]> =>
      this.record === null
        ? Promise.reject(Object.assign(new Error("ENOTFOUND"), { code: "ENOTFOUND" }))
        : Promise.resolve(this.record);
    const note = (_fields: unknown, text?: unknown): void => void this.lines.push(String(text));
    this.port = new HostNameListener({
      address: { host: ownHost, port: 0 },
      signal: this.stop.signal,
      advertiseAddress: "own.test:7001",
      peerAddresses: () => this.peerAddresses,
      listen: async (host, port) => {
        const code = this.bindError;
        if (code !== null) {
          throw new ListenError(Object.assign(new Error(code), { code }), { host, port });
        }
        const limits = { connectionsMax: 4, helloTimeoutMs: 60_000 };
        const accept = (): ReturnType<typeof clientHello> => clientHello({ from: "n1" });
        this.listener = await listen({ host, port, ...limits, accept, onConnection: () => QUIET });
        return this.listener;
      },
      stack: Object.assign(stack, { resolver: new HostResolver(lookUp, stack) }),
      log: { debug: note, info: note, warn: note },
    });
    t.after(() => {
      this.port.stop();
      return this.listener?.close();
    });
  }

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      assert.ok(this.nowMs < 600_000, `waited in vain after: ${this.lines.join("; ")}`);
      await this.run(100);
      await nextTurn();
    }
  }

  logged(pattern: RegExp): Promise<void> {
    return this.until(() => this.lines.some((line) => pattern.test(line)));
  }

  async requireReachable(ip: string): Promise<void> {
    const address = `${ip}:${this.listener?.port ?? 0}`;
    const options = { address, hello: clientHello({}), connectTimeoutMs: 60_000, handlers: QUIET };
    const connection = await dial(options).connected;
    connection.close();
    assert.equal(connection.remoteHello.from, "n1");
  }
}

test("listen by hostname: startup waits while the name does not resolve, or resolves to another machine", async (t) => {
  const scene = new ListenFixture(t);
  const opened = scene.port.open();
  await scene.logged(/cannot listen at own.test:0 yet: the name does not resolve/u);
  scene.record = [FOREIGN];
  await scene.logged(/resolves to 203.0.113.254, which is not an address of this machine/u);
  scene.record = [FOREIGN, "127.0.0.1"];
  await scene.until(() => scene.listener !== null);
  await opened;
  await scene.requireReachable("127.0.0.1");
});

test("listen by hostname: a name that does not resolve for 30 s causes one warning and an error", async (t) => {
  const scene = new ListenFixture(t);
  const failed = assert.rejects(scene.port.open(), { code: "addressUnavailable" });
  await scene.run(32_000);
  await failed;
  assert.equal(scene.lines.length, 1);
});

test("listen by IP address: startup waits until the machine has the address", async (t) => {
  const scene = new ListenFixture(t, "127.0.0.1");
  scene.bindError = "EADDRNOTAVAIL";
  const opened = scene.port.open();
  await scene.logged(/yet: 127.0.0.1 is not an address of this machine; retrying/u);
  await scene.run(20_000);
  scene.bindError = null;
  await scene.until(() => scene.listener !== null);
  await opened;
  await scene.requireReachable("127.0.0.1");
});

test("listen by IP address: one that never comes is named at once, and is an error after 30 s", async (t) => {
  const scene = new ListenFixture(t, "2001:db8::5");
  scene.bindError = "EADDRNOTAVAIL";
  const failed = assert.rejects(scene.port.open(), {
    code: "addressUnavailable",
    message: /2001:db8::5 is not an address of this machine. Correct the address/u,
  });
  await scene.run(100);
  assert.equal(scene.lines.length, 1);
  await scene.run(32_000);
  await failed;
  assert.equal(scene.lines.length, 1);
});

test("listen by IP address: a port that is in use is an error at once", async (t) => {
  const scene = new ListenFixture(t, "127.0.0.1");
  scene.bindError = "EADDRINUSE";
  await assert.rejects(scene.port.open(), { code: "addressInUse" });
});

test("listen: a stop ends the wait for an address or a name", async (t) => {
  for (const host of ["127.0.0.1", "own.test"]) {
    const scene = new ListenFixture(t, host);
    scene.bindError = "EADDRNOTAVAIL";
    const failed = assert.rejects(scene.port.open(), { name: "AbortError" });
    await scene.logged(/retrying/u);
    scene.stop.abort();
    await scene.run(1100);
    await failed;
  }
});

test(
  "listen by hostname: remote peers can reach a node even if its name resolves to loopback locally",
  { skip },
  async (t) => {
    const scene = new ListenFixture(t);
    scene.record = ["127.0.0.1"];
    scene.peerAddresses = ["own.test:7002", "127.0.0.1:7003"];
    await scene.port.open();
    await scene.logged(/own.test resolves to the loopback address 127.0.0.1/u);
    await scene.run(20_000);
    assert.equal(scene.lines.length, 1, "members on this machine open no other interface");
    scene.peerAddresses = [`${OWN ?? ""}:7002`];
    await scene.logged(/also listening at .*: the other members are reached through it/u);
    await scene.requireReachable(OWN ?? "");
    await scene.requireReachable("127.0.0.1");
  },
);

test(
  "listen by hostname: when the name later resolves to a new address, the node starts listening there too",
  { skip },
  async (t) => {
    const scene = new ListenFixture(t);
    scene.record = ["127.0.0.1"];
    await scene.port.open();
    await scene.run(1000);
    scene.record = [OWN ?? ""];
    await scene.logged(/also listening at .*: own.test resolves to it/u);
    await scene.requireReachable(OWN ?? "");
  },
);
