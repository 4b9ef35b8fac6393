import assert from "node:assert/strict";
import { test } from "node:test";
import {
  createClusterKey,
  issueNodeCertificate,
  issueUserCertificate,
  retireClusterKey,
  rotateClusterKey,
} from "@quorate/wire/pki";
import {
  DAY_MS,
  revocationList,
  issueTestCertificate,
  REAL_NOW_MS,
} from "@quorate/testkit/outside-ca";
import { TOKEN_IDLE_MS, TOKEN_LIFETIME_MS, Tokens } from "../../src/api/etcd/tokens/tokens.ts";
import type { TlsCredentials } from "../../src/security/tls-identity.ts";

const KEY = await createClusterKey("test");
const ALICE = { kind: "user", name: "alice", credential: { kind: "password", version: 7 } };

/** A node's tokens, and the state that they depend on. */
function nodeWith(current: TlsCredentials) {
  const state = {
    tls: { current },
    members: ["n1", "n2.5f01c2"],
    origin: "o1",
    nowMs: REAL_NOW_MS,
  };
  const tokens = new Tokens({
    clusterId: "test",
    tls: state.tls,
    members: () => state.members,
    origin: () => state.origin,
    wallMs: () => state.nowMs,
  });
  return { state, issue: () => tokens.issue("alice", 7), check: tokens.principalOf.bind(tokens) };
}

async function node(name: string, key = KEY) {
  return nodeWith({ ...(await issueNodeCertificate(key, { name })), ca: [...key.ca] });
}

test("an auth token is valid on every member until its issuer is removed or the cluster is restored", async () => {
  const [n1, n2] = [await node("n1"), await node("n2")];
  assert.deepEqual(n2.check(n1.issue()), ALICE);
  const token = n2.issue();
  assert.deepEqual(n1.check(token), ALICE);
  n1.state.members = ["n1"];
  assert.equal(n1.check(token), null);
  assert.deepEqual(n2.check(token), ALICE);
  n2.state.origin = "restored";
  assert.equal(n2.check(token), null);
});

test("an auth token is accepted only if signed with a member's certificate from the cluster's CA", async () => {
  const n1 = await node("n1");
  const user = nodeWith({ ...(await issueUserCertificate(KEY, { name: "n1" })), ca: [] });
  const otherCa = await node("n1", await createClusterKey("test"));
  for (const signer of [user, otherCa, await node("n9")]) {
    assert.equal(n1.check(signer.issue()), null);
  }

  const root = await issueTestCertificate({ name: "root", isCa: true });
  const signedAs = async (uri: string, issuer = root) => {
    const { cert, key } = await issueTestCertificate({ name: "n1", issuer, uris: [uri] });
    return nodeWith({ ca: [root.cert], cert: issuer === root ? cert : cert + issuer.cert, key });
  };
  const own = await signedAs("quorate://test/node/n1");
  const intermediate = await issueTestCertificate({ name: "team", issuer: root, isCa: true });
  const noCa = await issueTestCertificate({ name: "alice", issuer: root });
  assert.deepEqual(
    own.check((await signedAs("quorate://test/node/n1", intermediate)).issue()),
    ALICE,
  );
  assert.equal(own.check((await signedAs("quorate://test/node/n1", noCa)).issue()), null);
  assert.equal(own.check((await signedAs("quorate://other/node/n1")).issue()), null);

  const token = own.issue();
  assert.deepEqual(own.check(token), ALICE);
  const { current } = own.state.tls;
  own.state.tls.current = { ...current, crl: [await revocationList(root, [current])] };
  assert.equal(own.check(token), null);
});

test("an auth token that is malformed or has tampered claims is rejected", async () => {
  const n1 = await node("n1");
  const token = n1.issue();
  const [claims = "", ...rest] = token.split(".");
  const asRoot = Buffer.from(Buffer.from(claims, "base64url").toString().replace("alice", "root"));
  const wrong = [[asRoot.toString("base64url"), ...rest].join("."), `${claims}..${rest[1]}`];
  for (const text of [...wrong, token.slice(0, -9), "", "a.b.c", "..", "abcdefgh.12", "ä"]) {
    assert.equal(n1.check(text), null, text);
  }
});

test("an auth token expires if it goes unused or its issuer's certificate expires", async () => {
  const [n1, n2] = [await node("n1"), await node("n2")];
  const [used, idle] = [n1.issue(), n1.issue()];
  const endMs = n1.state.nowMs + TOKEN_LIFETIME_MS + TOKEN_IDLE_MS;
  assert.deepEqual(n1.check(idle), ALICE);
  for (; n1.state.nowMs < endMs; n1.state.nowMs += TOKEN_IDLE_MS - 1) {
    assert.deepEqual(n1.check(used), ALICE);
  }
  n2.state.nowMs = endMs;
  assert.deepEqual([n1.check(idle), n2.check(used)], [null, null]);
  n1.state.nowMs += 31 * DAY_MS;
  assert.equal(n1.check(n1.issue()), null);
});

test("an auth token survives a cluster key rotation, and becomes invalid when the old CA is retired", async () => {
  const rotated = await rotateClusterKey(KEY);
  const [before, during] = [await node("n1"), await node("n2", rotated)];
  const [old, fresh] = [before.issue(), during.issue()];
  assert.deepEqual([during.check(old), before.check(fresh)], [ALICE, ALICE]);
  during.state.tls.current = { ...during.state.tls.current, ca: [...retireClusterKey(rotated).ca] };
  assert.deepEqual([during.check(old), during.check(fresh)], [null, ALICE]);
});

test("a cached auth token becomes invalid when the trusted CA expires", async () => {
  const root = await issueTestCertificate({ name: "root", isCa: true, validityDays: [-1, 1] });
  const own = await issueTestCertificate({
    name: "n1",
    issuer: root,
    uris: ["quorate://test/node/n1"],
  });
  const n1 = nodeWith({ ...own, ca: [root.cert] });
  n1.state.nowMs += DAY_MS - 1;
  const token = n1.issue();
  assert.deepEqual(n1.check(token), ALICE);
  n1.state.nowMs += 1;
  assert.equal(n1.check(token), null);
});
