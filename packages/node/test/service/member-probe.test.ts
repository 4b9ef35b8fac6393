import assert from "node:assert/strict";
import { createServer } from "node:net";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { Hello, HelloRefused } from "@quorate/wire";
import { Dialer, listen } from "@quorate/wire/net";
import { freePorts } from "@quorate/testkit/free-ports";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { MemberProbe } from "../../src/membership/member-probe.ts";
import { clientHello } from "../server/raw-client.ts";

const N2: Hello = clientHello({ role: "peer", clusterId: "test", from: "n2", incarnation: "i-n2" });

function newProbe(timeoutMs = GENEROUS_MS): MemberProbe {
  const identity = { clusterId: "test", nodeId: "n1", bootId: "boot" };
  return new MemberProbe({ ...identity, dialer: new Dialer(), timeoutMs });
}

/** Starts a server that replies to every hello with `answer`, or never if that is null. */
async function startHelloServer(
  t: TestContext,
  answer: Hello | HelloRefused | null,
): Promise<string> {
  const listener = await listen({
    host: "127.0.0.1",
    port: 0,
    connectionsMax: 100,
    helloTimeoutMs: GENEROUS_MS,
    accept: () => answer ?? new Promise(() => undefined),
    onConnection: () => ({
      onMessage: () => undefined,
      onBatchEnd: () => undefined,
      onClose: () => undefined,
    }),
  });
  t.after(() => listener.close());
  return `127.0.0.1:${listener.port}`;
}

/** Starts a server of another protocol, which sends `text` on every connection. */
async function startTextServer(t: TestContext, text: string): Promise<string> {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.end(text);
  });
  await new Promise<void>((resolve) => server.listen({ host: "127.0.0.1", port: 0 }, resolve));
  t.after(() => server.close());
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return `127.0.0.1:${address.port}`;
}

test("MemberProbe: returns the handshake message if the expected node replies", async (t) => {
  const found = await newProbe().probe("n2", await startHelloServer(t, N2));
  assert.deepEqual(found, { kind: "answered", hello: N2 });
});

test("MemberProbe: reports when a different node, cluster or program replies at the address", async (t) => {
  const probe = newProbe();
  const n3 = await probe.probe("n2", await startHelloServer(t, { ...N2, from: "n3" }));
  assert.ok(n3.kind === "otherNode");
  assert.equal(n3.reason, "is n3, not n2");
  const other = await probe.probe("n2", await startHelloServer(t, { ...N2, clusterId: "other" }));
  assert.ok(other.kind === "otherNode");
  assert.equal(other.reason, "is n2 of cluster other, not n2 of test");
  const web = await probe.probe("n2", await startTextServer(t, "HTTP/1.1 400 Bad Request\r\n\r\n"));
  assert.ok(web.kind === "otherNode");
  assert.equal(web.hello, null);
});

test("MemberProbe: a closed port, a timeout and a server at its connection limit each count as no answer", async (t) => {
  const [port] = await freePorts(1);
  const nobody = await newProbe().probe("n2", `127.0.0.1:${port}`);
  assert.ok(nobody.kind === "noAnswer");
  assert.equal(nobody.code, "refused");
  const silent = await newProbe(20).probe("n2", await startHelloServer(t, null));
  assert.ok(silent.kind === "noAnswer");
  assert.equal(silent.code, "timeout");
  const full = await newProbe().probe(
    "n2",
    await startHelloServer(t, {
      type: "HelloRefused",
      code: "tooManyConnections",
      message: "full",
      remedy: "wait",
    }),
  );
  assert.ok(full.kind === "noAnswer");
  assert.equal(full.code, "helloRefused");
});

test("MemberProbe: limits the number of concurrent probes", async (t) => {
  const probe = newProbe(200);
  const silent = await startHelloServer(t, null);
  const all = await Promise.all(Array.from({ length: 20 }, () => probe.probe("n2", silent)));
  const codes = all.map((found) => (found.kind === "noAnswer" ? found.code : found.kind));
  assert.equal(codes.filter((code) => code === "busy").length, 4);
  assert.equal(codes.filter((code) => code === "timeout").length, 16);
  assert.equal((await probe.probe("n2", await startHelloServer(t, N2))).kind, "answered");
});
