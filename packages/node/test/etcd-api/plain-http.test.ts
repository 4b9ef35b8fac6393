/* What load balancers, scripts and old clients send to the etcd port. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { after, test } from "node:test";
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from "node:tls";
import { until } from "@quorate/testkit/eventually";
import { EtcdClient } from "@quorate/wire/etcd";
import { adminOf, KEY, withKey } from "../security/secure-servers.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";

const [plain, secure] = await Promise.all([
  startEtcdCluster({ size: 1 }),
  startEtcdCluster({ size: 1, configure: (config) => withKey(config, KEY, true) }),
]);
const ADMIN = adminOf(KEY);
const admin = new EtcdClient(secure.endpoints[0] ?? "", { tls: ADMIN });
after(async () => {
  admin.close();
  await Promise.all([plain.stop(), secure.stop()]);
});
await admin.call("UserAdd", { name: "alice", password: "first" });
await admin.call("UserGrantRole", { user: "alice", role: "root" });

const TLS_12 = { ...ADMIN, maxVersion: "TLSv1.2" } as const;
const ANONYMOUS = { ca: ADMIN.ca };

const addressOf = ([endpoint = ""]: readonly string[]) => ({
  host: "127.0.0.1",
  port: Number(endpoint.split(":")[1]),
});
const dialPlain = (): Socket => connect(addressOf(plain.endpoints));
const dialTls = (options: ConnectionOptions): TLSSocket =>
  connectTls({ ...addressOf(secure.endpoints), ...options });

const post = (path: string, body: string, rest = "HTTP/1.1"): string =>
  `POST /v3/${path} ${rest}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const PUT = post("kv/put", '{"key":"YQ=="}');

/**
 * Sends `request`, closes the sending side, and reads until the node closes its own. A node that is slow
 * to start such a write drops it, so it is then sent again.
 */
async function ask(dial: () => Socket, request: string, tries = 3): Promise<string> {
  const reply = (await dial().end(request).toArray()).join("");
  return tries > 1 && reply.includes("request timed out")
    ? await ask(dial, request, tries - 1)
    : reply;
}

test("an HTTP client that half-closes after its request still gets the reply", async () => {
  for (const dial of [dialPlain, () => dialTls(ADMIN), () => dialTls(TLS_12)]) {
    for (const version of ["HTTP/1.0", "HTTP/1.1"]) {
      assert.match(await ask(dial, post("kv/put", '{"key":"YQ=="}', version)), /"revision"/u);
      assert.match(await ask(dial, `GET /health ${version}\r\n\r\n`), /"health":"true"/u);
    }
    assert.match(await ask(dial, post("lease/keepalive", '{"ID":"9"}')), /"ID":"9"/u);
    assert.equal((await ask(dial, PUT + PUT)).match(/"revision"/gu)?.length, 2);
    assert.doesNotMatch(await ask(dial, PUT.slice(0, -3)), /"revision"/u);
  }
});

test("an HTTP watch ends when its client half-closes the connection, as in etcd", async () => {
  const socket = dialPlain().resume();
  socket.write(post("watch", '{"create_request":{"key":"Yg=="}}'));
  await until("the watch", () => plain.servers[0]?.status().watches === 1, 5);
  await once(socket.end(), "close");
  await until("the end of the watch", () => plain.servers[0]?.status().watches === 0, 5);
});

test("OPTIONS succeeds on any path without a login, and sends no CORS headers", async () => {
  for (const path of ["/", "/health", "/v3/kv/put", "*"]) {
    const reply = await ask(() => dialTls(ANONYMOUS), `OPTIONS ${path} HTTP/1.0\r\n\r\n`);
    assert.match(reply, /^HTTP\/1\.1 200 /u);
    assert.doesNotMatch(reply, /access-control/iu);
  }
});

test("the Authorization header accepts a token with the Bearer prefix", async () => {
  const { token } = await admin.call("Authenticate", { name: "alice", password: "first" });
  const putWith = (value: string): Promise<string> =>
    ask(
      () => dialTls(ANONYMOUS),
      post("kv/put", '{"key":"YQ=="}', `HTTP/1.1\r\nAuthorization: ${value}`),
    );
  assert.match(await putWith(`Bearer ${token}`), /"revision"/u);
  assert.match(await putWith("Bearer wrong"), /invalid auth token/u);
});

test("TLS 1.2: is accepted only on the etcd port, and only with forward-secret AEAD ciphers", async () => {
  for (const refused of [
    { ...TLS_12, ...addressOf(secure.nativeEndpoints) },
    { ...TLS_12, ciphers: "ALL:!AESGCM:!CHACHA20" },
  ]) {
    await assert.rejects(once(dialTls(refused), "secureConnect"), /alert/u);
  }
  assert.match(
    await ask(() => dialTls({ ...ANONYMOUS, maxVersion: "TLSv1.2" }), PUT),
    /user name is empty/u,
  );
});

test("TLS 1.2: a session is neither resumed nor renegotiated", async () => {
  const first = dialTls(TLS_12).resume();
  await once(first, "secureConnect");
  const second = dialTls({ ...TLS_12, session: first.getSession() });
  await once(second, "secureConnect");
  assert.equal(second.isSessionReused(), false);
  second.destroy();
  const outcome = await new Promise((resolve) => {
    first.on("error", resolve).renegotiate({}, resolve);
    first.write("GET");
  });
  first.destroy();
  assert.match(String(outcome), /no renegotiation/u);
});
