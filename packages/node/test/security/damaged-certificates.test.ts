import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { parseCredentials } from "@quorate/client/lib";
import { issueTestCertificate, REAL_NOW_MS } from "@quorate/testkit/outside-ca";
import { createClusterKey, parseClusterKey, rotateClusterKey } from "@quorate/wire/pki";
import { checkExternalCertificate } from "../../src/security/external-certificate.ts";

const clusterKey = await rotateClusterKey(await createClusterKey("prod"));
const root = await issueTestCertificate({ name: "root", isCa: true });
const other = await issueTestCertificate({ name: "other", isCa: true });
const uris = ["quorate://prod/node/n1"];
const leaf = await issueTestCertificate({ name: "n1", issuer: root, uris });

/**
 * Node.js decodes some fields only when they are read, so damage can show long after parsing.
 * `read` must accept the intact certificate, and may refuse a damaged one only with its own error.
 */
async function checkEachByte(
  pem: string,
  errorName: string,
  read: (pem: string) => unknown,
  bit = 0x01,
) {
  await read(pem);
  const { raw } = new X509Certificate(pem);
  let refusals = 0;
  for (const [at, byte] of raw.entries()) {
    const body = Buffer.from(raw.with(at, byte ^ bit)).toString("base64");
    try {
      await read(`-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`);
    } catch (error) {
      assert.equal((error as Error).name, errorName, `byte ${at}: ${(error as Error).stack}`);
      refusals += 1;
    }
  }
  assert.ok(refusals > 0);
}

function checkNodeFiles(cert: string, ca: string): Promise<unknown> {
  const files = [
    { setting: "tls-cert", path: "cert.pem", text: cert },
    { setting: "tls-key", path: "key.pem", text: leaf.key },
    { setting: "tls-ca", path: "ca.pem", text: ca },
  ] as const;
  return checkExternalCertificate(
    files.map((file) => ({ ...file, isWorldReadable: false })),
    { clusterId: "prod", nodeId: "n1", advertiseAddress: "127.0.0.1:7001" },
    REAL_NOW_MS,
  );
}

test("a damaged certificate in a cluster key is refused as such", () =>
  checkEachByte(clusterKey.cert.replace(clusterKey.chain, ""), "ClusterKeyError", (cert) =>
    parseClusterKey([cert, clusterKey.chain, ...clusterKey.ca, clusterKey.key].join("")),
  ));

test("a damaged certificate in a client's credentials is refused as such", () =>
  checkEachByte(leaf.cert, "RequestError", (cert) =>
    parseCredentials(root.cert + cert + leaf.key),
  ));

test("a node's damaged certificate is refused as such", () =>
  checkEachByte(leaf.cert, "ConfigError", (cert) => checkNodeFiles(cert, root.cert)));

test("a damaged CA that a node trusts is refused as such", () =>
  checkEachByte(other.cert, "ConfigError", (ca) => checkNodeFiles(leaf.cert, root.cert + ca)));

// 0x40 turns a digit of a date into a letter.
test("a damaged CA that has issued a node's certificate is refused as such", () =>
  checkEachByte(root.cert, "ConfigError", (ca) => checkNodeFiles(leaf.cert, ca), 0x40));
