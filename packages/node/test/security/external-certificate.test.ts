import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { test } from "node:test";

import type { CertificateAndKey, CertificateOptions } from "@quorate/testkit/outside-ca";
import {
  DAY_MS,
  revocationList,
  issueTestCertificate,
  REAL_NOW_MS,
} from "@quorate/testkit/outside-ca";
import { checkTlsMaterial } from "../../src/security/tls-material.ts";
import { WatchedFiles } from "./watched-files.ts";

const N1 = "quorate://prod/node/n1";
const root = await issueTestCertificate({ name: "root", isCa: true });
const middle = await issueTestCertificate({
  name: "middle",
  isCa: true,
  issuer: root,
  validityDays: [-1, 1000],
});
const nodeWith = (wanted: Partial<CertificateOptions> = {}): Promise<CertificateAndKey> =>
  issueTestCertificate({
    name: "n1",
    issuer: root,
    uris: [N1],
    validityDays: [-1, 365],
    ...wanted,
  });
const node = await nodeWith();

function filesOf({ cert, key }: CertificateAndKey, more = {}): Record<string, string> {
  return { "tls-cert": cert, "tls-key": key, "tls-ca": root.cert, ...more };
}

test("external CA: a node accepts a chain with an intermediate CA and a revocation list for each CA", async (t) => {
  const leaf = await nodeWith({ issuer: middle, uris: ["spiffe://example/n1", N1] });
  const lists = [await revocationList(root, [node]), await revocationList(middle, [], [-1, 50])];
  const cert = (leaf.cert + middle.cert).replaceAll("\n", "\r\n");
  const files = new WatchedFiles(t, filesOf({ ...leaf, cert }, { "tls-crl": lists.join("") }));
  const material = await files.open();
  assert.deepEqual([material.isExternal, material.current.crl, files.warned], [true, lists, []]);
  const { certificateExpiresAtMs, caExpiresAtMs, crlExpiresAtMs } = material.facts;
  assert.deepEqual(
    [certificateExpiresAtMs, caExpiresAtMs, crlExpiresAtMs],
    [365, 1000, 50].map((days) => REAL_NOW_MS + days * DAY_MS),
  );
  files.wallMs += 2 * DAY_MS;
  await files.poll();
  assert.equal(files.changes, 0);
});

test("external CA: a new certificate takes effect only once its matching key is written", async (t) => {
  const files = new WatchedFiles(t, filesOf(node));
  const material = await files.open();
  const next = await nodeWith();
  files.write("tls-cert", next.cert);
  await files.poll();
  assert.deepEqual([files.changes, material.current.cert], [0, node.cert]);
  assert.match(material.warnings.join(), /is not the key of the first certificate/u);
  files.write("tls-key", next.key);
  await files.poll();
  assert.deepEqual([files.changes, material.current.cert, material.warnings], [1, next.cert, []]);
});

test("external CA: a certificate that is not yet valid is loaded once its validity period starts", async (t) => {
  const files = new WatchedFiles(t, filesOf(await nodeWith({ validityDays: [-0.9, 365] })));
  files.wallMs -= DAY_MS / 2;
  const material = await files.open();
  const next = await nodeWith({ validityDays: [-0.1, 365] });
  for (const [name, text] of Object.entries(filesOf(next))) files.write(name, text);
  await files.poll();
  assert.match(material.warnings.join(), /is valid only from/u);
  files.wallMs = REAL_NOW_MS;
  files.monotonicMs += 60_000;
  await files.poll();
  assert.equal(material.current.cert, next.cert);
});

test("external CA: a new revocation list takes effect, even if it revokes this node", async (t) => {
  const files = new WatchedFiles(t, filesOf(node, { "tls-crl": await revocationList(root, []) }));
  const material = await files.open();
  const list = await revocationList(root, [node]);
  files.write("tls-crl", list);
  await material.reload();
  assert.deepEqual(material.current.crl, [list]);
  assert.match(material.warnings.join(), /tls-cert is revoked/u);
});

test("external CA: a node warns of upcoming expiry, except for a fresh short-lived certificate", async (t) => {
  const warningsOf = (files: Record<string, string>): Promise<string[]> =>
    checkTlsMaterial(new WatchedFiles(t, files).config, REAL_NOW_MS);
  assert.deepEqual(await warningsOf(filesOf(await nodeWith({ validityDays: [-1, 1] }))), []);
  const ca = await issueTestCertificate({ name: "ca", isCa: true, validityDays: [-900, 179] });
  const leaf = await nodeWith({ issuer: ca, validityDays: [-300, 29] });
  const more = { "tls-ca": ca.cert, "tls-crl": await revocationList(ca, [], [-30, 6]) };
  assert.match(
    (await warningsOf(filesOf(leaf, more))).join("\n"),
    /^the certificate in \S+ expires .*\nCA \w+ in \S+tls-ca expires .*\na revocation list .* expires/u,
  );
});

test("external CA: a node does not start with TLS files that its peers would refuse, and says why", async (t) => {
  const stranger = await issueTestCertificate({ name: "root", isCa: true });
  const below = await nodeWith({ issuer: middle });
  const chained = { ...below, cert: below.cert + middle.cert };
  const expiredCa = await issueTestCertificate({ name: "old", isCa: true, validityDays: [-9, -1] });
  const locked = { type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "x" } as const;
  const encrypted = createPrivateKey(node.key).export(locked).toString();
  const garbled = "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n";
  const cases: readonly (readonly [Record<string, string>, string, RegExp])[] = [
    [filesOf({ ...node, key: root.key }), "tls-key", /is not the key of/u],
    [filesOf({ ...node, key: node.cert }), "tls-key", /has no PRIVATE KEY block/u],
    [filesOf({ ...node, key: encrypted }), "tls-key", /is encrypted/u],
    [filesOf({ ...node, cert: node.key }), "tls-cert", /has no CERTIFICATE block/u],
    [filesOf(await nodeWith({ uris: [] })), "tls-cert", /has no quorate:\/\/ name/u],
    [filesOf(await nodeWith({ uris: ["quorate://test/node/n1"] })), "tls-cert", /is for .*test/u],
    [filesOf(await nodeWith({ uris: ["quorate://prod/node/n2"] })), "tls-cert", /is for .*n2/u],
    [
      filesOf(await nodeWith({ uris: [N1, "quorate://prod/admin"] })),
      "tls-cert",
      /n1 and .*admin/u,
    ],
    [
      filesOf(await nodeWith({ validityDays: [-9, -1] })),
      "tls-cert",
      /a certificate that expired on/u,
    ],
    [
      filesOf(await nodeWith({ usages: ["serverAuth"] })),
      "tls-cert",
      /both a server and a client/u,
    ],
    [
      filesOf(await nodeWith({ usages: ["clientAuth"] })),
      "tls-cert",
      /both a server and a client/u,
    ],
    [filesOf(node, { "tls-ca": stranger.cert }), "tls-cert", /does not lead to a root CA/u],
    [filesOf(below), "tls-cert", /does not lead to a root CA/u],
    [filesOf(below, { "tls-ca": middle.cert }), "tls-cert", /does not lead to a root CA/u],
    [filesOf(node, { "tls-ca": "" }), "tls-ca", /has no CERTIFICATE block/u],
    [filesOf(node, { "tls-ca": root.cert + middle.cert.slice(0, 99) }), "tls-ca", /is cut short/u],
    [
      filesOf(await nodeWith({ issuer: expiredCa }), { "tls-ca": expiredCa.cert }),
      "tls-ca",
      /a CA that expired/u,
    ],
    [filesOf(node, { "tls-crl": await revocationList(root, [node]) }), "tls-cert", /is revoked/u],
    [
      filesOf(node, { "tls-crl": await revocationList(root, [], [-9, -1]) }),
      "tls-crl",
      /has expired/u,
    ],
    [
      filesOf(chained, { "tls-crl": await revocationList(middle, []) }),
      "tls-crl",
      /lacks the list/u,
    ],
    [
      filesOf(node, { "tls-crl": await revocationList(stranger, []) }),
      "tls-crl",
      /invalid signature/u,
    ],
    [filesOf(node, { "tls-crl": garbled }), "tls-crl", /cannot be decoded/u],
  ];
  for (const [files, setting, problem] of cases) {
    await new WatchedFiles(t, files).assertRefused(setting, problem);
  }
});
