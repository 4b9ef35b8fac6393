import assert from "node:assert/strict";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { test } from "node:test";
import { plainSerial } from "@quorate/wire";
import { systemStack } from "@quorate/wire/net";
import type { CertificateAndKey } from "@quorate/testkit/outside-ca";
import {
  DAY_MS,
  revocationList,
  issueTestCertificate,
  REAL_NOW_MS,
} from "@quorate/testkit/outside-ca";
import { checkExternalCertificate } from "../../src/security/external-certificate.ts";
import { OpenConnections, type TrackedConnection } from "../../src/security/open-connections.ts";
import { RevocationList } from "../../src/security/revocation-list.ts";
import { trialHandshake } from "../../src/security/trial-handshake.ts";
import { CertificateChainVerifier } from "../../src/security/certificate-chain-verifier.ts";
import { SimClock } from "../server/sim-clock.ts";

const root = await issueTestCertificate({ name: "root", isCa: true, serial: "01" });
const middle = await issueTestCertificate({
  name: "middle",
  isCa: true,
  issuer: root,
  serial: "02",
});
const leafOf = (issuer: CertificateAndKey, serial: string): Promise<CertificateAndKey> =>
  issueTestCertificate({ name: "leaf", issuer, serial });

function derOf(pem: string): Buffer {
  return Buffer.from(pem.replaceAll(/-----.*-----/gu, ""), "base64");
}

function accepts(
  chain: readonly CertificateAndKey[],
  cas: readonly CertificateAndKey[],
  crl: string[],
): boolean {
  const check = new CertificateChainVerifier({ ca: cas.map(({ cert }) => cert), crl });
  return check.accepts(
    chain.map(({ cert }) => derOf(cert)),
    REAL_NOW_MS,
  );
}

test("revocation: the node's own certificate check and the TLS handshake agree on which certificates a CRL revokes", async () => {
  const leaves = [await leafOf(middle, "01"), await leafOf(middle, "02"), await leafOf(root, "03")];
  const issuerOf = (one: CertificateAndKey): CertificateAndKey =>
    one === middle || one === leaves[2] ? root : middle;
  const sameSerial = await leafOf(middle, "03");
  const all = [...leaves, sameSerial];
  for (const revoked of [...all, middle]) {
    const crl = await Promise.all(
      [root, middle].map((ca) => revocationList(ca, issuerOf(revoked) === ca ? [revoked] : [])),
    );
    for (const leaf of all) {
      const chain = issuerOf(leaf) === root ? [leaf] : [leaf, middle];
      const isValid = !chain.includes(revoked);
      const cert = chain.map((link) => link.cert).join("");
      const refusal = await trialHandshake({ ca: [root.cert], cert, key: leaf.key, crl });
      assert.equal(refusal, isValid ? null : "CERT_REVOKED");
      assert.equal(accepts(chain, [root], crl), isValid, "as in a token");
      assert.equal(accepts([...chain, root], [root], crl), isValid, "as on a connection");
      assert.equal(accepts([leaf], [root, middle], crl), isValid, "with both CAs in tls-ca");
    }
  }
});

test("revocation: two CAs that share a name or a key each revoke only their own certificates", async () => {
  const namesake = await issueTestCertificate({ name: "root", isCa: true });
  const renamed = await issueTestCertificate({ name: "renamed", isCa: true, key: root.key });
  for (const other of [namesake, renamed]) {
    const [ours, theirs] = [await leafOf(root, "07"), await leafOf(other, "07")];
    const crl = [await revocationList(root, []), await revocationList(other, [theirs])];
    assert.equal(accepts([ours], [root, other], crl), true);
    assert.equal(accepts([theirs], [root, other], crl), false);
  }
});

test("revocation: a certificate is rejected if its CA's only CRL has a bad signature", async () => {
  const leaf = await leafOf(root, "07");
  const unsigned = await revocationList({ cert: root.cert, key: middle.key }, [leaf]);
  assert.equal(accepts([leaf], [root], [unsigned, await revocationList(root, [])]), true);
  assert.equal(accepts([leaf], [root], [unsigned]), false);
  // Of two faults, the one that Node.js reports depends on its version, so this list revokes nothing.
  const empty = await revocationList({ cert: root.cert, key: middle.key }, []);
  const refusal = await trialHandshake({ ...leaf, ca: [root.cert], crl: [empty] });
  assert.equal(refusal, "CRL_SIGNATURE_FAILURE");
});

test("revocation: a CRL's signer is recognized with each common signature algorithm", async () => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const cases = [
    [rsa, { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" }],
    [rsa, { name: "RSA-PSS", hash: "SHA-512", saltLength: 32 }],
    [generateKeyPairSync("ed25519"), { name: "Ed25519" }],
    [
      generateKeyPairSync("ec", { namedCurve: "P-384" }),
      { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" },
    ],
  ] as const;
  for (const [{ privateKey }, algorithm] of cases) {
    const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
    const ca = await issueTestCertificate({ name: "ca", isCa: true, issuer: root, key });
    const list = new RevocationList(await revocationList(ca, [], [-1, 1], algorithm));
    const signers = [ca, root].map(({ cert }) => list.isSignedBy(new X509Certificate(cert)));
    assert.deepEqual(signers, [true, false], algorithm.name);
  }
});

test("revocation: serial numbers are compared as signed integers", async () => {
  const serials = ["05", "0500", "0085", "7b", `00${"ff".repeat(19)}`];
  const leaves = await Promise.all(serials.map((serial) => leafOf(root, serial)));
  const pairs = await Promise.all(
    leaves.map(async (leaf) => [derOf(leaf.cert), derOf(await revocationList(root, [leaf]))]),
  );
  // The library issues no negative number. The byte 85 alone is -7b.
  const negative = (pairs[3] ?? []).map((der) => {
    const copy = Buffer.from(der);
    copy[copy.indexOf("02017b", "hex") + 2] = 0x85;
    return copy;
  });
  for (const [certificate = ""] of [...pairs, negative]) {
    for (const [listed, list] of [...pairs, negative]) {
      const parsed = new RevocationList(list?.toString("base64") ?? "");
      assert.equal(parsed.hasSerialOf(new X509Certificate(certificate)), certificate === listed);
    }
  }
});

test("revocation: different notations of a serial number normalize to the same value", () => {
  const spellings = ["00:0A:F3", "0af3", "00", "-05", "FB", "-80", "-81", "", "0x1", "1-"];
  assert.deepEqual(
    spellings.map((text) => plainSerial(text)),
    ["af3", "af3", "0", "fb", "fb", "80", "ff7f", null, null, null],
  );
});

/** Another certificate for the name and key of `middle`. */
function twinOfMiddle(
  validityDays: readonly [number, number],
  issuer = root,
): Promise<CertificateAndKey> {
  return issueTestCertificate({
    name: "middle",
    isCa: true,
    issuer,
    key: middle.key,
    validityDays,
  });
}

const MIDDLE_REVOKED = [await revocationList(root, [middle]), await revocationList(middle, [])];

test("trust: a revoked CA stays untrusted even if it also has an unrevoked certificate that is expired or not yet valid", async () => {
  const leaf = await leafOf(middle, "07");
  for (const twin of [await twinOfMiddle([-9, -2]), await twinOfMiddle([2, 9])]) {
    assert.equal(accepts([leaf], [root, twin, middle], []), true);
    assert.equal(accepts([leaf], [root, twin], []), false, "without lists");
    assert.equal(accepts([leaf], [root, twin, middle], MIDDLE_REVOKED), false, "in tls-ca");
    assert.equal(accepts([leaf, twin], [root, middle], MIDDLE_REVOKED), false, "presented");
  }
  const expiredRoot = await issueTestCertificate({
    name: "root",
    isCa: true,
    key: root.key,
    validityDays: [-9, -2],
  });
  assert.equal(accepts([leaf], [expiredRoot, middle], []), false);
  assert.equal(accepts([leaf], [expiredRoot, root, middle], []), true);
});

test("trust: a revoked CA does not regain trust by being cross-signed by its own subordinate CA", async () => {
  const below = await issueTestCertificate({ name: "below", isCa: true, issuer: middle });
  const cas = [root, middle, below, await twinOfMiddle([-1, 9], below)];
  const leaf = await leafOf(middle, "07");
  assert.equal(accepts([leaf], cas, []), true);
  assert.equal(accepts([leaf], cas, MIDDLE_REVOKED), false);
});

test("trust: when a CA has two certificates of its own, a client stays connected until both are revoked or expired", async () => {
  const [leaf, twin] = [await leafOf(middle, "07"), await twinOfMiddle([-1, 1])];
  const clock = new SimClock();
  const state = { wallMs: REAL_NOW_MS, isOpen: true, reload: (): void => undefined };
  const tls = {
    current: { ...leaf, ca: [root, twin, middle].map(({ cert }) => cert), crl: [] as string[] },
    onChange: (reload: () => void) => {
      state.reload = reload;
      return () => undefined;
    },
  };
  const after = (delayMs: number, run: () => void) => {
    const timer = clock.after(delayMs, run);
    return { cancel: () => timer.cancel(), unref() {} };
  };
  const connections = new OpenConnections({
    tls,
    stack: { ...systemStack, after },
    log: { debug() {}, info() {}, warn() {} },
    wallMs: () => state.wallMs,
  });
  const identity = { kind: "user", clusterId: "test", name: "alice", serial: "7" } as const;
  const connection: TrackedConnection = {
    isEncrypted: true,
    remoteAddress: "127.0.0.1:1",
    remoteIdentity: { ...identity, expiresAtMs: Infinity },
    remoteChain: [derOf(leaf.cert)],
    remoteHello: { role: "client", from: "alice" },
    onceClosed() {},
    close: () => void (state.isOpen = false),
  };
  connections.add(connection);
  tls.current = { ...tls.current, crl: MIDDLE_REVOKED };
  state.reload();
  clock.pass(2000);
  assert.equal(state.isOpen, true);
  state.wallMs += DAY_MS;
  clock.pass(2000);
  assert.equal(state.isOpen, false);
});

test("trust: when an issuer lacks basicConstraints, Quorate's certificate check gives the same verdict as a TLS handshake", async () => {
  const roots = ["version1", "keyCertSign", "netscapeCa"] as const;
  for (const insteadOfBasicConstraints of [
    ...roots,
    "nothing",
    "digitalSignature",
    undefined,
  ] as const) {
    const wanted = {
      name: "old",
      ...(insteadOfBasicConstraints === undefined ? {} : { insteadOfBasicConstraints }),
    };
    const [own, issued] = [
      await issueTestCertificate(wanted),
      await issueTestCertificate({ ...wanted, issuer: root }),
    ];
    const cases = [
      [own, [own], roots.some((each) => each === insteadOfBasicConstraints)],
      [own, [root], false],
      [issued, [root], false],
      [issued, [root, issued], false],
    ] as const;
    for (const [issuer, cas, isValid] of cases) {
      const leaf = await leafOf(issuer, "07");
      const ca = cas.map(({ cert }) => cert);
      const refusal = await trialHandshake({ ca, cert: leaf.cert + issuer.cert, key: leaf.key });
      assert.equal(refusal === null, isValid, `${insteadOfBasicConstraints}: ${refusal}`);
      assert.equal(accepts([leaf, issuer], cas, []), isValid, String(insteadOfBasicConstraints));
    }
  }
});

test("trust: a node's chain lists the currently valid CA certificate first and omits expired certificates", async () => {
  const leaf = await issueTestCertificate({
    name: "n1",
    issuer: middle,
    uris: ["quorate://test/node/n1"],
  });
  const [expired, next] = [await twinOfMiddle([-9, -2]), await twinOfMiddle([2, 9])];
  const chain = leaf.cert + expired.cert + next.cert + middle.cert;
  const files = [
    { setting: "tls-cert", path: "cert", text: chain },
    { setting: "tls-key", path: "key", text: leaf.key },
    { setting: "tls-ca", path: "ca", text: root.cert },
  ] as const;
  const holder = { nodeId: "n1", clusterId: "test", advertiseAddress: "127.0.0.1:1" };
  const { credentials } = await checkExternalCertificate(
    files.map((file) => ({ ...file, isWorldReadable: false })),
    holder,
    REAL_NOW_MS,
  );
  assert.equal(credentials.cert, leaf.cert + middle.cert + next.cert);
});
