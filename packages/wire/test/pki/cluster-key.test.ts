import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";

import { pemBlocks } from "../../src/net/tls/cluster-key.ts";
import * as pki from "../../src/pki/index.ts";
import { DAY_MS, issueTestCertificate, REAL_NOW_MS } from "../../../testkit/src/outside-ca.ts";

const first = await pki.createClusterKey("prod");
const rotated = await pki.rotateClusterKey(first);

function assertRefused(text: string, message: RegExp): void {
  assert.throws(() => pki.parseClusterKey(text), { name: "ClusterKeyError", message });
}

test("cluster key: the key file survives a serialize and parse round trip at every stage of a key rotation", () => {
  for (const key of [first, rotated, pki.retireClusterKey(rotated)]) {
    const read = pki.parseClusterKey(pki.serializeClusterKey(key));
    assert.deepEqual([read, read.key], [key, key.key]);
  }
});

test("cluster key: a rotation preserves the old CA's id, but removes its private key", () => {
  assert.match(first.signer.id, /^[\da-f]{8}$/u);
  assert.deepEqual(rotated.previous, first.signer);
  assert.notEqual(rotated.signer.id, first.signer.id);
  const retired = pki.retireClusterKey(rotated);
  assert.deepEqual([retired.signer, retired.previous], [rotated.signer, null]);
  assert.deepEqual([retired.ca, retired.chain], [[rotated.signer.certificate], ""]);
  assert.deepEqual(pemBlocks(pki.serializeClusterKey(rotated), "PRIVATE KEY"), [rotated.key]);
  assert.notEqual(rotated.key, first.key);
});

test("cluster key: a key rotation must be finished before another can start", async () => {
  await assert.rejects(pki.rotateClusterKey(rotated), /already being rotated/u);
});

test("cluster key: parsing the key file ignores line endings, a byte-order mark, indentation and the order of PEM blocks", () => {
  const text = pki.serializeClusterKey(rotated);
  const reversed = pemBlocks(text, "")?.toReversed().join("") ?? "";
  for (const changed of [
    `\uFEFF${text.replaceAll("\n", "\r\n")}`,
    text.replaceAll("\n", " \n  "),
    reversed,
  ]) {
    assert.deepEqual(pki.parseClusterKey(changed), rotated);
  }
});

test("cluster key: a file that is cut short anywhere is refused", () => {
  const text = pki.serializeClusterKey(rotated).trimEnd();
  for (let length = 0; length < text.length; length += 1) {
    assertRefused(text.slice(0, length), /cut short|no private key/u);
  }
});

test("cluster key: adding or replacing a CA in the key file requires the old CA's signature", async () => {
  const other = await pki.createClusterKey("prod");
  const text = pki.serializeClusterKey(rotated);
  assertRefused(other.signer.certificate + pki.serializeClusterKey(first), /do not fit/u);
  assertRefused(text.replace(first.signer.certificate, other.signer.certificate), /do not fit/u);
  assertRefused(text.replace(rotated.chain, ""), /do not fit/u);
});

test("cluster key: a PEM file that is not a valid cluster key is refused, and the error says why", async () => {
  const user = await pki.issueUserCertificate(first, { name: "shop" });
  const outside = await issueTestCertificate({ name: "outside", isCa: true });
  assertRefused(user.cert + user.ca + user.key, /belongs to none of its CAs/u);
  assertRefused(JSON.stringify({ format: "quorate-credentials", ...user }), /user's credentials/u);
  assertRefused(outside.cert + outside.key, /no name quorate:\/\/CLUSTER\/admin/u);
  assertRefused(pki.serializeClusterKey(first) + user.key, /several private keys/u);
  assertRefused(first.cert.replace("MII", "AAA") + first.key, /cannot be decoded/u);
});

test("cluster key: printing a parsed key does not show the private key", () => {
  assert.doesNotMatch(JSON.stringify(rotated) + inspect(rotated), /PRIVATE/u);
});

test("certificates: an issued node certificate has the requested identity, hosts and validity period", async () => {
  const period = { validFromMs: REAL_NOW_MS - 2 * DAY_MS, expiresAtMs: REAL_NOW_MS - DAY_MS };
  const hosts = ["db.example", "10.0.0.1", "fe80::1", "::ffff:10.0.0.1"];
  const node = await pki.issueNodeCertificate(rotated, { name: "n1", hosts, ...period });
  const certificate = new X509Certificate(node.cert);
  assert.equal(
    certificate.subjectAltName,
    "URI:quorate://prod/node/n1, DNS:db.example, IP Address:10.0.0.1, " +
      "IP Address:FE80:0:0:0:0:0:0:1, IP Address:0:0:0:0:0:FFFF:A00:1",
  );
  assert.equal(Date.parse(certificate.validFrom), period.validFromMs);
  assert.equal(Date.parse(certificate.validTo), period.expiresAtMs);
  assert.deepEqual(node.record, {
    serial: certificate.serialNumber.toLowerCase(),
    expiresAtMs: period.expiresAtMs,
    issuer: rotated.signer.id,
  });
  assert.equal(node.ca, rotated.signer.certificate);
});

test("certificates: an issued certificate does not outlive its CA", async () => {
  const key = await pki.createClusterKey("prod", { expiresAtMs: REAL_NOW_MS + DAY_MS });
  const { record } = await pki.issueUserCertificate(key, { name: "shop" });
  assert.equal(record.expiresAtMs, REAL_NOW_MS + DAY_MS);
});

test("certificates: a crafted name cannot inject a second identity into an issued certificate", async () => {
  for (const name of ["", "../admin", "a, URI:quorate://prod/admin", "a\n"]) {
    await assert.rejects(pki.issueUserCertificate(first, { name }), RangeError);
  }
  await assert.rejects(pki.createClusterKey("prod/user"), RangeError);
});

test("writeSecretFile creates or replaces a file with permissions 0600", (t) => {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-test-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const [file, link] = [join(folder, "file"), join(folder, "link")];
  pki.writeSecretFile(file, "one", "create");
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  assert.throws(() => pki.writeSecretFile(file, "two", "create"), { code: "EEXIST" });
  assert.equal(fs.readFileSync(file, "utf8"), "one");
  fs.chmodSync(file, 0o644);
  fs.symlinkSync(file, link);
  pki.writeSecretFile(link, "three", "replace");
  assert.deepEqual(
    [fs.readFileSync(file, "utf8"), fs.statSync(file).mode & 0o777],
    ["three", 0o600],
  );
  assert.ok(fs.lstatSync(link).isSymbolicLink());
  assert.throws(() => pki.writeSecretFile(folder, "four", "replace"), /not a regular file/u);
  assert.deepEqual(fs.readdirSync(folder).toSorted(), ["file", "link"]);
});

test("cluster key: a certificate whose public key cannot be decoded is reported as damage", () => {
  const { raw, publicKey } = new X509Certificate(first.cert);
  const spki = publicKey.export({ type: "spki", format: "der" });
  const end = raw.indexOf(spki) + spki.length;
  const body = Buffer.from(raw)
    .fill(0, end - 32, end)
    .toString("base64");
  const certificate = `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;
  assertRefused(certificate + first.key, /is damaged/u);
});
