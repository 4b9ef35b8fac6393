import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hello } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import type { NetworkStack } from "@quorate/wire/net";
import { ConnectionError, dial, HostResolver, listen } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import { PEER_LINK_DEFAULTS, TcpTransport } from "../../src/transport/tcp-transport.ts";
import { SimulatedNetwork } from "../harness/simulated-network.ts";
import { clientHello } from "../server/raw-client.ts";

const QUIET = { onMessage: () => undefined, onBatchEnd: () => undefined, onClose: () => undefined };

/** Simulated hosts are named by IPv6 addresses, since the simulator ends a host's name at a dot. */
const [A, B, C] = ["fd00::a", "fd00::b", "fd00::c"] as const;

/** A caller whose name server knows one name. */
class DnsNetwork extends SimulatedNetwork {
  /** Addresses, or the code of the system's error. */
  record: readonly string[] | string = [A];
  lookupMs = 1;
  lookupCount = 0;
  readonly hellos: string[] = [];
  readonly process = this.newProcess();
  readonly #plain = this.stackOf("caller", this.process);
  readonly stack: NetworkStack = Object.assign(this.#plain, {
    resolver: new HostResolver(() => this.#lookUp(), this.#plain),
    // The wrong node replies in one test, which the simulator would take for a bug.
    onViolation: () => undefined,
  });

  async serve(ip: string, nodeId: string): Promise<void> {
    const accept = (): Hello => {
      this.hellos.push(ip);
      return clientHello({ from: nodeId, bootId: ip.replaceAll(":", "-") });
    };
    const limits = { connectionsMax: 100, helloTimeoutMs: 5000 };
    await listen({
      host: ip,
      port: 1,
      ...limits,
      stack: this.stackOf(ip),
      accept,
      onConnection: () => QUIET,
    });
  }

  /** The address at which n1 replied within `limitMs`, or the error, or "pending". */
  async dial(limitMs: number): Promise<string> {
    const { stack } = this;
    const hello = clientHello({ to: "n1" });
    let outcome = "pending";
    dial({
      address: "db.test:1",
      hello,
      connectTimeoutMs: 1000,
      handlers: QUIET,
      stack,
    }).connected.then(
      ({ remoteHello }) => (outcome = remoteHello.bootId.replaceAll("-", ":")),
      (error: unknown) => {
        assert.ok(error instanceof ConnectionError);
        outcome = `${error.kind}: ${error.message}`;
      },
    );
    await this.run(limitMs);
    return outcome;
  }

  async #lookUp(): Promise<readonly string[]> {
    this.lookupCount += 1;
    await new Promise<void>((resolve) => this.process.after(this.lookupMs, resolve));
    if (typeof this.record !== "string") return this.record;
    throw Object.assign(new Error("getaddrinfo"), { code: this.record });
  }
}

test("DNS: concurrent dials to one host all wait for a single lookup, even if it takes longer than the connect timeout", async () => {
  const scene = new DnsNetwork();
  await scene.serve(A, "n1");
  scene.lookupMs = 5000;
  for (let count = 0; count < 10; count++) assert.equal(await scene.dial(100), "pending");
  assert.equal(await scene.dial(4100), A);
  assert.equal(scene.hellos.length, 11);
  assert.equal(scene.lookupCount, 1);
});

test("DNS: a connection attempt fails if its lookup hangs, and no duplicate lookup is started", async () => {
  const scene = new DnsNetwork();
  scene.lookupMs = 1e9;
  assert.match(await scene.dial(16_000), /^unresolved: .*no reply from a name server/u);
  assert.match(await scene.dial(16_000), /^unresolved/u);
  assert.equal(scene.lookupCount, 1);
});

test("DNS: a dial uses the latest record, or the cached address if the name server is slow or down", async () => {
  const scene = new DnsNetwork();
  await scene.serve(A, "n1");
  await scene.serve(B, "n1");
  assert.equal(await scene.dial(1000), A);
  scene.record = [B];
  assert.equal(await scene.dial(1000), B);
  scene.record = "EAI_AGAIN";
  assert.equal(await scene.dial(1000), B);
  scene.record = [A];
  scene.lookupMs = 2000;
  assert.equal(await scene.dial(300), B);
  await scene.run(3000);
  assert.equal(await scene.dial(3000), A);
  scene.record = "ENOTFOUND";
  scene.lookupMs = 1;
  assert.match(await scene.dial(1000), /^unresolved: db.test:1: .*ENOTFOUND/u);
});

test("DNS: when a hostname has several addresses, the dialer finds the working address and tries that address first next time", async () => {
  const scene = new DnsNetwork();
  scene.record = [A, B, C];
  scene.streams.takeHostDown(A, false);
  await scene.serve(B, "n2");
  await scene.serve(C, "n1");
  assert.equal(await scene.dial(300), C);
  assert.equal(await scene.dial(20), C);
  assert.deepEqual(scene.hellos, [B, C, C]);
});

test("DNS: when a hostname resolves to two slow addresses, the dialer sends its handshake to only one of them", async () => {
  const scene = new DnsNetwork();
  scene.record = [A, B];
  scene.streams.faults = { ...scene.streams.faults, latencyMinUs: 150_000 };
  await scene.serve(A, "n1");
  await scene.serve(B, "n1");
  assert.equal(await scene.dial(2000), A);
  assert.deepEqual(scene.hellos, [A]);
});

test("DNS: a failed dial lists every address that was tried", async () => {
  const scene = new DnsNetwork();
  scene.record = [A, B];
  scene.streams.takeHostDown(B, false);
  assert.equal(
    await scene.dial(2000),
    `refused: db.test:1: connection refused (ECONNREFUSED) at ${A}; no connection within 1000 ms at ${B}`,
  );
});

test("DNS: a request that times out during the lookup reports that the name is still being resolved", async () => {
  const scene = new DnsNetwork();
  scene.lookupMs = 10_000;
  const platform = { stack: scene.stack, random: () => 0, newBootId: () => "boot" };
  const client = new QuorateClient({ endpoints: ["db.test:1"] }, platform);
  const failed = assert.rejects(client.get("a"), /its name is still being resolved/u);
  await scene.run(6000);
  await failed;
});

test("DNS: the transport keeps dialing a peer until its name resolves, and reports each error once", async () => {
  const scene = new DnsNetwork();
  scene.record = "ENOTFOUND";
  const reasons: string[] = [];
  const transport = new TcpTransport({
    peers: [{ id: "n1", address: "db.test:1" }],
    helloTo: (to) => clientHello({ from: "n2", to }),
    limits: PEER_LINK_DEFAULTS,
    clock: scene.process,
    random: new SeededRandom("backoff"),
    onRefused: () => undefined,
    onUnreachable: (peer, { message }) => reasons.push(`${peer} at ${message}`),
    stack: scene.stack,
  });
  transport.start({ ...QUIET, onPeerConnected: () => undefined, onPeerDown: () => undefined });
  await scene.run(10_000);
  scene.record = [A];
  await scene.run(10_000);
  await scene.serve(A, "n1");
  await scene.run(2000);
  assert.ok(transport.contact("n1").connected);
  assert.deepEqual(reasons, [
    "n1 at db.test:1: the address does not resolve (ENOTFOUND)",
    `n1 at db.test:1: connection refused (ECONNREFUSED) at ${A}`,
  ]);
});
