import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { Connection, TlsMaterial } from "@quorate/wire/net";
import { systemStack } from "@quorate/wire/net";
import { createClusterKey, issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import { REAL_NOW_MS } from "@quorate/testkit/outside-ca";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { DurableFlags, type VersionedFlags } from "../../src/security/durable-flags.ts";
import {
  type NodeTls,
  PortSecurity,
  type PortSecurityOptions,
} from "../../src/security/port-security.ts";
import { CertificateChainVerifier } from "../../src/security/certificate-chain-verifier.ts";
import type { PeerBoot } from "../../src/transport/peer-admission.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";
import { KEY } from "./secure-servers.ts";

const QUIET = { onMessage() {}, onBatchEnd() {}, onClose() {} };
const N1 = await issueNodeCertificate(KEY, { name: "n1" });
const { expiresAtMs } = N1.record;
const TLS: NodeTls = {
  current: { ca: [N1.ca], cert: N1.cert, key: N1.key },
  facts: {
    signerId: "a",
    trustedIds: ["a"],
    certificateExpiresAtMs: expiresAtMs,
    caExpiresAtMs: expiresAtMs,
    crlExpiresAtMs: null,
  },
  isExternal: false,
  onChange: () => () => undefined,
};

async function openPort(
  t: TestContext,
  options: Partial<PortSecurityOptions> = {},
  host = "127.0.0.1",
) {
  const warnings: string[] = [];
  const log = {
    debug() {},
    info() {},
    warn: (_facts: unknown, text?: string) => void warnings.push(text ?? ""),
  };
  const port = new PortSecurity({
    clusterId: "test",
    tls: TLS,
    isSecure: false,
    stack: systemStack,
    log,
    ...options,
  });
  let rejected = 0;
  const listener = await port.listen({
    host,
    port: 0,
    connectionsMax: 64,
    helloTimeoutMs: GENEROUS_MS,
    accept: () => clientHello({ role: "peer", clusterId: "test", from: "n1" }),
    onConnection: () => QUIET,
    onRejected: () => (rejected += 1),
  });
  t.after(async () => {
    port.close();
    await listener.close();
  });
  const address = `127.0.0.1:${listener.port}`;
  return {
    port,
    warnings,
    rejected: () => rejected,
    connect: (material?: TlsMaterial): Promise<RawClient> =>
      RawClient.connect(
        address,
        clientHello(),
        material === undefined ? undefined : { clusterId: "test", material: () => material },
      ),
    dialedBy: ({ dialer }: PortSecurity): Promise<Connection> =>
      dialer.dial({ address, hello: clientHello(), connectTimeoutMs: GENEROUS_MS, handlers: QUIET })
        .connected,
  };
}

test("PortSecurity: inbound and outbound connections close when the remote certificate expires", async (t) => {
  let nowMs = expiresAtMs;
  const [own, other] = [await openPort(t, { wallMs: () => nowMs }), await openPort(t)];
  const brief = await own.connect(await issueUserCertificate(KEY, { name: "a", expiresAtMs }));
  const lasting = await own.connect(await issueUserCertificate(KEY, { name: "b" }));
  const outbound = await other.dialedBy(own.port);
  nowMs += 1;
  await until("both to close", () => brief.closed !== null && !outbound.isOpen);
  assert.equal(lasting.closed, null);
});

test("PortSecurity: a node without a certificate closes all connections once TLS is required", async (t) => {
  const flags = { isTlsRequired: false, isAuthEnabled: false };
  const [own, other] = [await openPort(t, { tls: null, flags }), await openPort(t)];
  const [inbound, outbound] = [await own.connect(), await other.dialedBy(own.port)];
  flags.isTlsRequired = true;
  own.port.enforceTlsRequirement();
  await until("both to close", () => inbound.closed !== null && !outbound.isOpen);
  await assert.rejects(own.connect(), /started without a certificate.*--cluster-key/u);
  assert.equal((await other.dialedBy(own.port)).isOpen, false);
});

test("PortSecurity: a non-loopback address shows in the status", async (t) => {
  // This stack binds loopback, whichever host it is asked for.
  const stack: typeof systemStack = {
    ...systemStack,
    createServer: (...given) => {
      const server = systemStack.createServer(...given);
      return {
        listen: ({ port }) => server.listen({ host: "127.0.0.1", port }),
        close: () => server.close(),
      };
    },
  };
  const isExposedAt = async (host: string): Promise<boolean> =>
    (await openPort(t, { stack }, host)).port.status().listensBeyondLoopback;
  assert.equal(await isExposedAt("127.0.0.1"), false);
  assert.equal(await isExposedAt("0.0.0.0"), true);
  assert.equal(await isExposedAt("10.0.0.1"), true);
});

test("PortSecurity: a rejected certificate is logged once a minute, with the remedy", async (t) => {
  let nowMs = 0;
  const own = await openPort(t, { stack: { ...systemStack, nowMs: () => nowMs } });
  const foreign = {
    ...(await issueUserCertificate(await createClusterKey("test"), { name: "a" })),
    ca: N1.ca,
  };
  for (const [count, warnings] of [
    [1, 1],
    [2, 1],
    [3, 2],
  ] as const) {
    nowMs += 30_000;
    await assert.rejects(own.connect(foreign));
    await until("the rejection", () => own.rejected() === count);
    assert.equal(own.warnings.length, warnings);
  }
  assert.match(own.warnings[0] ?? "", /not signed by a trusted CA.*use the new key/u);
});

test("CertificateChainVerifier: appending an unrelated trusted certificate does not make a chain trusted", async () => {
  const other = await createClusterKey("test");
  const der = (pem: string): Buffer => Buffer.from(pem.replaceAll(/-----.*-----/gu, ""), "base64");
  const check = new CertificateChainVerifier({ ca: [other.signer.certificate] });
  assert.equal(
    check.accepts([N1.cert, N1.ca, other.signer.certificate].map(der), REAL_NOW_MS),
    false,
  );
  assert.equal(check.accepts([N1.cert, other.signer.certificate].map(der), REAL_NOW_MS), false);
  assert.equal(
    new CertificateChainVerifier({ ca: [N1.ca] }).accepts([der(N1.cert)], REAL_NOW_MS),
    true,
  );
});

test("DurableFlags: replaying old log entries after a restart does not roll back the persisted TLS and authentication settings", () => {
  const rows = new Map<string, PeerBoot>();
  const storage = {
    peerIdentity: (id: string) => rows.get(id) ?? null,
    rememberPeer: (id: string, row: PeerBoot) => void rows.set(id, row),
  };
  const history: VersionedFlags[] = [false, false, true, false, true, false].map(
    (isAuthEnabled, revision) => ({ revision, isTlsRequired: revision > 0, isAuthEnabled }),
  );
  const replay = (count: number): string[] => {
    let applied = history[0] as VersionedFlags;
    const flags = new DurableFlags(storage, () => applied);
    return history.slice(0, count).map((each) => {
      applied = each;
      flags.update();
      return flags.isAuthEnabled ? "auth" : flags.isTlsRequired ? "tls" : "none";
    });
  };
  assert.deepEqual(replay(5), ["none", "tls", "auth", "tls", "auth"]);
  assert.deepEqual(replay(6), ["auth", "auth", "auth", "auth", "auth", "tls"]);
  assert.deepEqual(replay(1), ["tls"]);
});
