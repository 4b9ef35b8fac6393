/** Who accepts whom during a rotation, in real TLS handshakes. */
import assert from "node:assert/strict";
import { duplexPair } from "node:stream";
import { test } from "node:test";
import tls from "node:tls";

import * as pki from "../../src/pki/index.ts";
import type { CertificateAndKey } from "../../../testkit/src/outside-ca.ts";
import { DAY_MS, issueTestCertificate, REAL_NOW_MS } from "../../../testkit/src/outside-ca.ts";

const old = await pki.createClusterKey("prod");
const both = await pki.rotateClusterKey(old);
const keys = { old, both, new: pki.retireClusterKey(both) };
const bystander = await issueTestCertificate({ name: "bystander" });

/** Null if whoever trusts `ca` accepts `presented` as that side, or else OpenSSL's reason. */
async function refusal(
  ca: readonly string[],
  { cert, key }: CertificateAndKey,
  side: "client" | "server",
): Promise<string | null> {
  const judge = { ...bystander, ca: [...ca] };
  const common = { minVersion: "TLSv1.3", rejectUnauthorized: false } as const;
  const [ofClient, ofServer] = side === "client" ? [{ cert, key }, judge] : [judge, { cert, key }];
  const [socket, serverEnd] = duplexPair();
  const server = tls.createServer({ ...common, ...ofServer, requestCert: true });
  const checkServerIdentity = (): undefined => undefined;
  const client = tls.connect({ ...common, ...ofClient, socket, checkServerIdentity });
  const accepted = await new Promise<tls.TLSSocket>((resolve, reject) => {
    server
      .on("secureConnection", resolve)
      .on("tlsClientError", reject)
      .emit("connection", serverEnd);
    client.on("error", reject);
  });
  const { authorized, authorizationError } = side === "client" ? accepted : client;
  client.destroy();
  accepted.destroy();
  return authorized ? null : String(authorizationError);
}

for (const [held, key] of Object.entries(keys)) {
  for (const [trusted, { ca }] of Object.entries(keys)) {
    // Nothing connects the key before a rotation with the key after it.
    const isAccepted = [held, trusted].includes("both") || held === trusted;
    const verdict = isAccepted ? "accepts" : "refuses";
    test(`key rotation: a peer ${verdict} certificates issued with the key "${held}" when it trusts the key "${trusted}"`, async () => {
      const node = await pki.issueNodeCertificate(key, { name: "n1" });
      const user = await pki.issueUserCertificate(key, { name: "shop" });
      const reasons = [
        await refusal(ca, node, "server"),
        await refusal(ca, node, "client"),
        await refusal(ca, user, "client"),
        await refusal(ca, key, "client"),
      ];
      const expected = Array.from(reasons, () => isAccepted);
      assert.deepEqual(
        reasons.map((reason) => reason === null),
        expected,
        reasons.join(),
      );
    });
  }
}

test("key rotation: other TLS programs can use the cluster key file as certificate, key and CA", async () => {
  for (const key of Object.values(keys)) {
    const text = pki.serializeClusterKey(key);
    assert.equal(await refusal(both.ca, { cert: text, key: text }, "client"), null);
    const node = await pki.issueNodeCertificate(both, { name: "n1" });
    assert.equal(await refusal([text], node, "server"), null);
  }
});

test("key rotation: a retired CA's certificates are refused, whatever chain they present", async () => {
  const user = await pki.issueUserCertificate(old, { name: "shop" });
  const chains = [both.chain, old.cert, both.chain + both.ca.join("")];
  for (const chain of chains) {
    assert.notEqual(
      await refusal(keys.new.ca, { ...user, cert: user.cert + chain }, "client"),
      null,
    );
  }
  const { cert, key } = await pki.rotateClusterKey(old);
  assert.equal(await refusal(both.ca, { cert, key }, "client"), null);
  assert.notEqual(await refusal(keys.new.ca, { cert, key }, "client"), null);
});

test("certificates: a certificate signed with a user's or a node's key is refused", async () => {
  const issuers = [
    await pki.issueUserCertificate(old, { name: "shop" }),
    await pki.issueNodeCertificate(old, { name: "n1" }),
  ];
  const wanted = { name: "admin", uris: ["quorate://prod/admin"] };
  assert.equal(
    await refusal(old.ca, await issueTestCertificate({ ...wanted, issuer: old }), "client"),
    null,
  );
  for (const issuer of issuers) {
    const { cert, key } = await issueTestCertificate({ ...wanted, issuer });
    assert.notEqual(await refusal(old.ca, { cert: cert + issuer.cert, key }, "client"), null);
  }
});

test("certificates: verification fails if a server presents a user certificate, or if a certificate has expired", async () => {
  const user = await pki.issueUserCertificate(old, { name: "shop" });
  assert.equal(await refusal(old.ca, user, "server"), "INVALID_PURPOSE");
  const expiresAtMs = REAL_NOW_MS - DAY_MS;
  const expired = await pki.issueUserCertificate(old, { name: "shop", expiresAtMs });
  assert.equal(await refusal(old.ca, expired, "client"), "CERT_HAS_EXPIRED");
});

test("certificates: a certificate issued with a different cluster key is refused, even if the cluster id matches", async () => {
  const other = await pki.createClusterKey("prod");
  assert.notEqual(await refusal(both.ca, other, "client"), null);
  const node = await pki.issueNodeCertificate(other, { name: "n1" });
  assert.notEqual(await refusal(both.ca, node, "server"), null);
});
