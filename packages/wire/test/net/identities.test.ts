import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect as connectTcp } from "node:net";
import { test } from "node:test";
import { connect, createServer, type TLSSocket } from "node:tls";

import { encodeFrame, TLS_CAPABILITY } from "@quorate/wire";
import type { CertificateFailure, TlsMaterial } from "@quorate/wire/net";
import { createClusterKey, issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import { authorityParty, newPrivateKey } from "../../src/pki/parties.ts";
import { resolveValidity } from "../../src/pki/validity.ts";
import { signCertificate } from "../../src/pki/x509.ts";
import {
  failureOf,
  KEY,
  N1,
  N2,
  NO_CERTIFICATE,
  nodeMaterial,
  peerHello,
  secureHost,
  setupOf,
  userMaterial,
} from "./certificates.ts";
import {
  connectTo,
  helloFrom,
  startRecordingListener,
  rawServer,
} from "../../../testkit/src/peers.ts";

const DAY_MS = 86_400_000;
const { validFromMs: NOW_MS } = KEY.signer;
const AUTHORITY = authorityParty("c1", KEY.key);

/** A certificate that `issue…` would not make. */
async function crafted(
  commonName: string,
  uri: string | null,
  issuer = AUTHORITY,
): Promise<TlsMaterial> {
  const key = newPrivateKey();
  const subject = { clusterId: "c1", commonName, privateKey: key };
  const { certificate } = await signCertificate({
    ...resolveValidity({}, 1),
    subject,
    issuer,
    usage: "server",
    uri,
  });
  return { ...NO_CERTIFICATE, cert: certificate, key };
}

const ADMIN: TlsMaterial = { ...NO_CERTIFICATE, cert: KEY.cert, key: KEY.key };

/** Certificates that claim to be n1's, and are acceptable to nobody. */
const BAD: readonly (readonly [string, TlsMaterial, CertificateFailure, RegExp])[] = [
  [
    "an expired certificate",
    await nodeMaterial("n1", { expiresAtMs: NOW_MS - DAY_MS }),
    "expired",
    /has expired/u,
  ],
  [
    "a certificate that is not valid yet",
    await nodeMaterial("n1", { validFromMs: NOW_MS + DAY_MS }),
    "notYetValid",
    /not valid yet.*clocks/u,
  ],
  [
    "a certificate from another CA",
    await nodeMaterial("n1", {}, await createClusterKey("c1")),
    "untrusted",
    /not signed by a trusted CA/u,
  ],
  [
    "a certificate from another CA of the same name",
    await crafted("n1", "quorate://c1/node/n1", { ...AUTHORITY, privateKey: newPrivateKey() }),
    "untrusted",
    /not signed by a trusted CA/u,
  ],
  [
    "a certificate of another cluster from the same CA",
    await crafted("n1", "quorate://c2/node/n1"),
    "otherCluster",
    /another cluster \(c2, not c1\)/u,
  ],
  ["a certificate with only a CN", await crafted("n1", null), "wrongIdentity", /exactly one/u],
  [
    "a certificate with a second URI injected into its URI",
    await crafted("n1", "x://y, URI:quorate://c1/node/n1"),
    "wrongIdentity",
    /exactly one/u,
  ],
];

for (const [what, material, failure, text] of BAD) {
  test(`TLS: a listener refuses ${what} from both peers and clients, before reading any message`, async (t) => {
    const accept = t.mock.fn(() => helloFrom("n1"));
    const server = await secureHost(t, { allowsPlaintext: () => true }, { accept });
    for (const hello of [peerHello("n1"), helloFrom("n1")]) {
      const security = setupOf(material, { allowsPlaintext: () => true });
      const error = await failureOf(t, server.address, { security, hello });
      assert.equal(error.tlsFailure, "ownCertificateRejected");
      assert.match(error.message, text);
    }
    assert.equal(accept.mock.callCount(), 0);
  });

  test(`TLS: the connecting side refuses ${what}, sends no message, and does not fall back to plaintext`, async (t) => {
    const accept = t.mock.fn(() => helloFrom("n1"));
    const allowsPlaintext = (): boolean => true;
    const server = await secureHost(t, { material: () => material, allowsPlaintext }, { accept });
    const error = await failureOf(t, server.address, {
      security: setupOf(N2, { allowsPlaintext }),
    });
    assert.deepEqual([error.kind, error.tlsFailure], ["helloRefused", failure]);
    assert.match(error.message, text);
    await server.waitForRejections(1);
    assert.equal(accept.mock.callCount(), 0);
  });
}

test("TLS: both sides learn the identity in the other's certificate", async (t) => {
  const accept = t.mock.fn((..._caller: unknown[]) => helloFrom("n1"));
  const server = await secureHost(t, {}, { accept });
  const shop = await issueUserCertificate(KEY, { name: "shop" });
  const { connection } = await connectTo(t, server.address, { security: setupOf(shop) });
  const { serial, expiresAtMs } = shop.record;
  const validFromMs = Date.parse(new X509Certificate(shop.cert).validFrom);
  const identity = {
    kind: "user",
    clusterId: "c1",
    name: "shop",
    serial,
    validFromMs,
    expiresAtMs,
  };
  assert.deepEqual(server.firstAccepted().connection.remoteIdentity, identity);
  assert.deepEqual(accept.mock.calls[0]?.arguments.slice(2), [identity, true]);
  assert.deepEqual([connection.isEncrypted, connection.remoteIdentity?.name], [true, "n1"]);
  await connectTo(t, server.address, { security: setupOf(ADMIN) });
  await connectTo(t, server.address, { security: setupOf(NO_CERTIFICATE) });
  const kinds = server.accepted.map((each) => each.connection.remoteIdentity?.kind ?? null);
  assert.deepEqual(kinds, ["user", "admin", null]);
});

test("TLS: a peer that claims to be a member is accepted only with that member's own certificate", async (t) => {
  const server = await secureHost(t);
  for (const material of [
    await userMaterial("n2"),
    ADMIN,
    NO_CERTIFICATE,
    await nodeMaterial("n3"),
    await nodeMaterial("n2.abcdef"),
  ]) {
    const error = await failureOf(t, server.address, {
      security: setupOf(material),
      hello: peerHello("n2"),
    });
    assert.match(error.message, /the certificate of n2 has the wrong identity/u);
  }
  await failureOf(t, server.address, { security: setupOf(N2), hello: peerHello("n2.x") });
  assert.equal(server.accepted.length, 0);
  for (const id of ["n2", "n2.abcdef"]) {
    await connectTo(t, server.address, { security: setupOf(N2), hello: peerHello(id) });
  }
});

test("TLS: a server cannot impersonate a node by using a user's, the admin's or another member's certificate", async (t) => {
  const asServer = await crafted("n1", "quorate://c1/user/n1");
  for (const material of [await userMaterial("n1"), asServer, ADMIN, N2]) {
    const server = await secureHost(t, { material: () => material });
    const error = await failureOf(t, server.address, { security: setupOf(NO_CERTIFICATE) });
    assert.equal(error.tlsFailure, "wrongIdentity", error.message);
  }
});

test("TLS: with an external CA, a certificate's CN identifies a user and never a node", async (t) => {
  const material = { ...N1, isExternal: true };
  const server = await secureHost(t, { material: () => material });
  const security = setupOf(await crafted("n2", null));
  await failureOf(t, server.address, { security, hello: peerHello("n2") });
  await connectTo(t, server.address, { security });
  const { kind, name, clusterId } = server.firstAccepted().connection.remoteIdentity ?? {};
  assert.deepEqual([kind, name, clusterId], ["user", "n2", "c1"]);
});

test("TLS: version 1.2 is refused in both directions", async (t) => {
  const server = await secureHost(t);
  const old = { ...N2, maxVersion: "TLSv1.2", checkServerIdentity: () => undefined } as const;
  const [error] = (await once(
    connect({ ...old, host: "127.0.0.1", port: server.listener.port }),
    "error",
  )) as [Error];
  assert.match(error.message, /protocol version/u);
  assert.match(
    (await server.waitForRejections(1))[0]?.message ?? "",
    /^127\.0\.0\.1:.*UNSUPPORTED_PROTOCOL/u,
  );
  const oldServer = createServer({ ...N1, maxVersion: "TLSv1.2" });
  const { address } = await rawServer(t, (socket) => oldServer.emit("connection", socket));
  const security = setupOf(N2, { allowsPlaintext: () => true });
  assert.match((await failureOf(t, address, { security })).message, /protocol.version/iu);
});

test("TLS: no session is resumed, so every connection's certificate is verified", async (t) => {
  const server = await secureHost(t);
  const sessions: Buffer[] = [];
  const open = async (session?: Buffer): Promise<TLSSocket> => {
    const { port } = server.listener;
    const socket = connect({
      ...N2,
      host: "127.0.0.1",
      port,
      session,
      checkServerIdentity: () => undefined,
    });
    t.after(() => socket.destroy());
    socket
      .on("session", (each: Buffer) => sessions.push(each))
      .write(encodeFrame(helloFrom("tester")));
    await once(socket, "data");
    return socket;
  };
  await open();
  assert.equal((await open(sessions.at(-1))).isSessionReused(), false);
});

test("TLS: a renewed certificate is used for new connections, and open connections continue", async (t) => {
  let material = N1;
  const server = await secureHost(t, { material: () => material });
  const { connection } = await connectTo(t, server.address, { security: setupOf(N2) });
  const renewed = await issueNodeCertificate(KEY, { name: "n1" });
  material = renewed;
  const next = await connectTo(t, server.address, { security: setupOf(N2) });
  assert.equal(next.connection.remoteIdentity?.serial, renewed.record.serial);
  connection.send({ type: "Status", requestId: 5 });
  await server.firstAccepted().recorder.waitForMessages(1);
});

test("TLS: a server that requires TLS refuses a plaintext client with an error code that release 0.1 understands", async (t) => {
  let isAllowed = true;
  const server = await secureHost(t, { allowsPlaintext: () => isAllowed });
  const { connection } = await connectTo(t, server.address);
  assert.deepEqual([connection.isEncrypted, connection.remoteIdentity], [false, null]);
  isAllowed = false;
  const error = await failureOf(t, server.address, {});
  assert.deepEqual([error.tlsFailure, error.refusal?.code], ["tlsRequired", "protocolVersion"]);
});

test("TLS: when the server has no TLS, connecting fails unless the caller allows plaintext", async (t) => {
  const server = await startRecordingListener(t);
  const error = await failureOf(t, server.address, { security: setupOf(N2) });
  assert.equal(error.tlsFailure, "serverIsPlaintext");
  assert.equal(server.accepted.length, 0);
  const security = setupOf(N2, { allowsPlaintext: () => true });
  assert.equal((await connectTo(t, server.address, { security })).connection.isEncrypted, false);
});

test("TLS: a dialer that falls back to plaintext gives up if the server's handshake says that it now supports TLS", async (t) => {
  const withKey = await secureHost(t, { allowsPlaintext: () => true });
  const { remoteHello } = (await connectTo(t, withKey.address)).connection;
  assert.deepEqual(remoteHello.capabilities, [TLS_CAPABILITY]);
  const server = await startRecordingListener(t, { accept: () => remoteHello });
  const error = await failureOf(t, server.address, {
    security: setupOf(N2, { allowsPlaintext: () => true }),
  });
  assert.match(error.message, /has begun to speak TLS/u);
});

test("TLS: connecting to a closed port fails with a 'refused' error, which is how followers detect a dead leader", async (t) => {
  const server = await secureHost(t);
  await server.listener.close();
  assert.equal((await failureOf(t, server.address, { security: setupOf(N2) })).kind, "refused");
});

test("TLS: a key that does not match its certificate fails the dial with a ConnectionError", async (t) => {
  const server = await secureHost(t);
  const error = await failureOf(t, server.address, { security: setupOf({ ...N2, key: N1.key }) });
  assert.match(error.message, /certificate or key cannot be used/u);
});

test("TLS: frames sent in one event loop iteration share a TLS record", async (t) => {
  const server = await secureHost(t);
  const sent: Buffer[] = [];
  const proxy = await rawServer(t, (socket) => {
    const onward = connectTcp(server.listener.port, "127.0.0.1").on("error", () => undefined);
    socket
      .on("data", (chunk: Buffer) => sent.push(chunk))
      .pipe(onward)
      .pipe(socket);
  });
  const { connection } = await connectTo(t, proxy.address, { security: setupOf(N2) });
  const before = recordsIn(Buffer.concat(sent));
  // Frames of this size are not copied together, so each is a write of its own.
  const value = new Uint8Array(1200);
  for (let requestId = 1; requestId <= 10; requestId += 1) {
    connection.send({ type: "Status", requestId });
    connection.sendShared({
      type: "Put",
      requestId,
      key: value.subarray(0, 1),
      value,
      ifRevision: null,
      session: null,
    });
  }
  await server.firstAccepted().recorder.waitForMessages(20);
  // A Pong may have a record of its own.
  assert.ok(recordsIn(Buffer.concat(sent)) - before <= 2);
});

function recordsIn(bytes: Buffer): number {
  let count = 0;
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3)) count += 1;
  return count;
}
