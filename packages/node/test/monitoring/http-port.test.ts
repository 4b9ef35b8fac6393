import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { existsSync } from "node:fs";
import * as http from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import {
  HTTP_CONNECTIONS_MAX,
  HTTP_CONNECTION_TIMEOUT_MS,
  HttpPort,
} from "../../src/monitoring/http-port.ts";
import { silentLogger } from "../../src/reports/log.ts";
import { startServer } from "../../src/server/server.ts";
import { localConfigs, startOne } from "../server/local-servers.ts";
import { SimClock } from "../server/sim-clock.ts";
import { get } from "./scrape.ts";

async function openPort(t: TestContext, clock = new SimClock()): Promise<HttpPort> {
  const serve = ({ pathname }: URL) =>
    pathname === "/"
      ? Promise.resolve({ status: 200, text: "ok" })
      : Promise.reject(new Error("a bug"));
  const port = new HttpPort({ http, serve, clock, log: silentLogger() });
  t.after(() => port.close());
  return await port.listen("127.0.0.1", 0);
}

async function socketTo({ host, port }: HttpPort): Promise<Socket> {
  const socket = connect({ host, port }).on("error", () => undefined);
  await once(socket, "connect");
  return socket;
}

test("HttpPort: idle connections do not block a health probe, and are closed at a deadline", async (t) => {
  const clock = new SimClock();
  const port = await openPort(t, clock);
  const idle: Socket[] = [];
  for (let count = 0; count < 2 * HTTP_CONNECTIONS_MAX; count += 1) {
    idle.push((await socketTo(port)).resume());
    idle.at(-1)?.write("GET / HT");
  }
  assert.equal((await get(`127.0.0.1:${port.port}`, "/")).status, 200);
  const open = (): number => idle.filter(({ destroyed }) => !destroyed).length;
  await until("the oldest are closed", () => open() === HTTP_CONNECTIONS_MAX - 1);
  clock.pass(HTTP_CONNECTION_TIMEOUT_MS + 1);
  await until("all are closed", () => open() === 0);
});

test("HttpPort: a flood of idle connections does not end a probe that is being served", async (t) => {
  const [asked, answered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const serve = async () => {
    asked.resolve();
    await answered.promise;
    return { status: 200, text: "ok" };
  };
  const port = new HttpPort({ http, serve, clock: new SimClock(), log: silentLogger() });
  t.after(() => port.close());
  await port.listen("127.0.0.1", 0);
  const probe = get(`127.0.0.1:${port.port}`, "/");
  await asked.promise;
  const idle: Socket[] = [];
  for (let count = 0; count < 2 * HTTP_CONNECTIONS_MAX; count += 1) {
    idle.push((await socketTo(port)).resume());
  }
  await until("the oldest is closed", () => idle[0]?.destroyed === true);
  answered.resolve();
  assert.equal((await probe).status, 200);
});

test("HttpPort: a client that half-closes gets its reply, and one that sent no request is closed", async (t) => {
  const requests = new Set<Socket>();
  const onRequest = (message: unknown): void =>
    void requests.add((message as { socket: Socket }).socket);
  subscribe("http.server.request.start", onRequest);
  t.after(() => unsubscribe("http.server.request.start", onRequest));
  const serve = async () => {
    await until("the server has seen the end", () =>
      [...requests].every((one) => one.readableEnded),
    );
    return { status: 200, text: "ok" };
  };
  const port = new HttpPort({ http, serve, clock: new SimClock(), log: silentLogger() });
  t.after(() => port.close());
  await port.listen("127.0.0.1", 0);
  const replyTo = async (request: string) => await text((await socketTo(port)).end(request));
  assert.match(await replyTo("GET /readyz HTTP/1.0\r\n\r\n"), /^HTTP\/1.1 200 [^]*ok$/u);
  assert.equal(await replyTo(""), "");
});

test("HttpPort: when a request is malformed or producing its reply fails, the client gets an error and the server keeps running", async (t) => {
  const port = await openPort(t);
  const expected = [
    ["POST / HTTP/1.1\r\n\r\n", 405],
    ["GET //[ HTTP/1.1\r\n\r\n", 400],
    ["\u0000\u0000\u0000\u0005hello", 400],
    [`GET / HTTP/1.1\r\nCookie: ${"x".repeat(9000)}\r\n\r\n`, 431],
    ["GET /throws HTTP/1.1\r\n\r\n", 500],
    ["HEAD / HTTP/1.0\r\n\r\n", 200],
  ] as const;
  for (const [request, status] of expected) {
    const socket = await socketTo(port);
    socket.write(request);
    assert.match(String(await once(socket, "data")), new RegExp(`^HTTP/1.1 ${status} `, "u"));
    socket.destroy();
  }
});

test("http-listen: when the port is already in use, the node fails to start before it creates any data", async (t) => {
  const [config] = await localConfigs(t, 1);
  const taken = String((await openPort(t)).port);
  await assert.rejects(startServer({ ...config, httpListen: taken }), { name: "ListenError" });
  assert.ok(!existsSync(config.dataDirectory));

  const httpListen = String((await freePorts(1))[0]);
  const withoutData = startServer({ ...config, httpListen, bootstrap: false });
  await assert.rejects(withoutData, { name: "StorageError" });
  const server = await startOne(t, { ...config, httpListen });
  assert.equal(server.httpAddress, `127.0.0.1:${httpListen}`);
});

test("http-listen: takes a port or an address", () => {
  const node = {
    name: "a",
    "data-dir": "a",
    "cluster-id": "c",
    "initial-cluster": "a=localhost:1",
  };
  const parse = (value: unknown) => parseNodeConfig({ ...node, "http-listen": value }).httpListen;
  assert.deepEqual([7101, " 7101", "[::]:7101"].map(parse), ["7101", "7101", "[::]:7101"]);
  for (const value of [":7101", "host", "http://a:7101", 65_536, -1, 1.5, true, ""]) {
    assert.throws(() => parse(value), /neither a port nor host:port/u);
  }
});
