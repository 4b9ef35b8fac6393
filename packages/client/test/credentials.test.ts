import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { inspect } from "node:util";

import type { QuorateClientOptions } from "@quorate/client/lib";
import {
  parseCredentials,
  QuorateClient,
  readCredentials,
  RequestError,
  serializeCredentials,
} from "@quorate/client/lib";
import { isClusterKey } from "@quorate/client/credentials";
import {
  createClusterKey,
  issueUserCertificate,
  rotateClusterKey,
  serializeClusterKey,
} from "@quorate/wire/pki";
import { issueTestCertificate } from "../../testkit/src/outside-ca.ts";
import { systemPlatform } from "../src/runtime/client-platform.ts";

const PASSWORD = "correct horse battery";
const clusterKey = await createClusterKey("prod");
const { ca, cert, key } = await issueUserCertificate(clusterKey, { name: "shop" });
const FIELDS = { clusterId: "prod", endpoints: ["a.example:7001"], ca, certificate: cert, key };
const TEXT = serializeCredentials(FIELDS);
const SECRETS = [PASSWORD, ...[key, clusterKey.key].map((pem) => pem.slice(90, 130))];

const folder = mkdtempSync(join(tmpdir(), "quorate-credentials-"));
after(() => rmSync(folder, { recursive: true }));

function saved(name: string, contents: string | Uint8Array): string {
  writeFileSync(join(folder, name), contents);
  return join(folder, name);
}

function assertNoSecret(value: unknown): void {
  const shown = inspect(value, { depth: Infinity, showHidden: true, maxStringLength: null });
  for (const secret of SECRETS) {
    assert.ok(!`${shown}${JSON.stringify(value)}`.includes(secret.slice(0, 20)), shown);
  }
}

function assertRefused(use: () => unknown, message: RegExp): void {
  assert.throws(use, (error) => {
    assert.ok(error instanceof RequestError);
    assert.deepEqual([error.code, error.outcome], ["invalid", "notApplied"]);
    assert.match(error.message, message);
    assertNoSecret(error);
    return true;
  });
}

test("credentials: a file is read correctly with a BOM, CRLF, UTF-16 or unknown fields", () => {
  const expected = { format: "quorate-credentials", version: 1, ...FIELDS };
  const forms = [
    TEXT,
    `\uFEFF${TEXT.replaceAll("\n", "\r\n")}`,
    Buffer.from(`\uFEFF${TEXT}`, "utf16le"),
    JSON.stringify({ ...expected, addedLater: true }),
  ];
  for (const form of forms) assert.deepEqual(readCredentials(saved("shop.creds", form)), expected);
});

test("credentials: a cluster key file works as admin credentials, even during a rotation or with CRLF", async () => {
  for (const each of [clusterKey, await rotateClusterKey(clusterKey)]) {
    const read = parseCredentials(`\uFEFF${serializeClusterKey(each).replaceAll("\n", "\r\n")}`);
    assert.deepEqual(
      [read.clusterId, read.ca, read.certificate, isClusterKey(read)],
      ["prod", each.ca.join(""), each.cert, true],
    );
  }
});

test("credentials: a PEM file may hold only a CA, or a CA, a certificate and a key in any order", () => {
  assert.equal(parseCredentials(ca).certificate, undefined);
  const read = parseCredentials([key, ca, cert].join("\n"));
  assert.deepEqual(
    [read.ca.trim(), read.certificate?.trim(), isClusterKey(read)],
    [ca.trim(), cert.trim(), false],
  );
});

test("credentials: an invalid file is rejected with the reason, without revealing its contents", () => {
  const changed = (fields: object): string => JSON.stringify({ ...JSON.parse(TEXT), ...fields });
  const files: readonly (readonly [string | Uint8Array, RegExp])[] = [
    ["\n", /it is empty/u],
    [PASSWORD, /not Quorate credentials/u],
    [`{"password": ${PASSWORD}}`, /not valid JSON/u],
    [TEXT.slice(0, -20), /cut short/u],
    [serializeClusterKey(clusterKey).slice(0, -20), /cut short/u],
    [Uint8Array.of(0x30, 0x82, 0xff), /not text/u],
    ['{"cluster-id": "prod"}', /--config/u],
    [`'${TEXT.trim()}'`, /wrapped in quotes/u],
    [key, /no PEM certificate/u],
    [cert + key, /no CA certificate/u],
    [changed({ version: 2 }), /only version 1/u],
    [changed({ ca: null }), /"ca" is missing/u],
    [changed({ key: null }), /belong together/u],
    [changed({ key: clusterKey.key }), /does not belong to its certificate/u],
    [changed({ endpoints: [PASSWORD] }), /list of host:port/u],
    [changed({ password: PASSWORD }), /needs a "user"/u],
  ];
  for (const [contents, message] of files) {
    assertRefused(() => readCredentials(saved("wrong", contents)), message);
  }
  assertRefused(() => readCredentials(folder), /it is a directory/u);
  assertRefused(() => readCredentials(join(folder, "none")), /none: there is no such file/u);
  const encoded = Buffer.from(TEXT).toString("base64");
  assertRefused(() => readCredentials(encoded), /^the given path .*base64/u);
});

test("the client rejects security options that would expose a password or be silently ignored", () => {
  const endpoints = ["a.example:7001"];
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ endpoints, user: "shop", password: PASSWORD }, /only to a node that is verified/u],
    [{ endpoints, tls: { cert, key } }, /ca is missing/u],
    [{ endpoints, tls: { ca, rejectUnauthorized: false } }, /always verified/u],
    [{ endpoints, tls: { ca, key } }, /belong together/u],
    [{ endpoints, tls: { ca }, password: PASSWORD, user: `shop:${PASSWORD}` }, /the option user/u],
    [{ credentials: TEXT, user: "ann" }, /needs a password/u],
    [{ credentials: TEXT, tls: { ca } }, /not both/u],
    [{ credentials: new URL("file:///shop.creds") }, /fileURLToPath/u],
    [{ endpoints, tls: { ca }, username: "shop", password: PASSWORD }, /the option user/u],
    [{ credentials: "" }, /the path is empty/u],
    [{ credentials: ca }, /^endpoints: /u],
  ];
  for (const [options, message] of cases) {
    assertRefused(() => new QuorateClient(options as QuorateClientOptions), message);
  }
});

test("options: by default, the client takes its endpoints from the credentials in QUORATE_CREDENTIALS", async () => {
  const withVariable = (value: string, options?: QuorateClientOptions): QuorateClient =>
    new QuorateClient(options, { ...systemPlatform, defaultCredentials: () => value });
  for (const value of [`${saved("shop.creds", TEXT)}\r`, TEXT]) {
    await using client = withVariable(value);
    assert.deepEqual(client.endpoints, FIELDS.endpoints);
  }
  assertRefused(() => withVariable(folder), /^QUORATE_CREDENTIALS: .*directory/u);
  await using plain = withVariable(folder, { credentials: false, endpoints: ["b.example:1"] });
  assert.deepEqual(plain.endpoints, ["b.example:1"]);
});

test("inspecting or serializing a client reveals no private key or password", async () => {
  await using withKey = new QuorateClient({ credentials: TEXT });
  await using withPassword = new QuorateClient({
    credentials: TEXT,
    user: "a",
    password: PASSWORD,
  });
  for (const client of [withKey, withPassword, withKey.namespace("shop/")]) assertNoSecret(client);
});

test("credentials: a PEM file may contain an X.509 v1 root and an expired copy of an intermediate CA", async () => {
  const root = await issueTestCertificate({ name: "root", insteadOfBasicConstraints: "version1" });
  const team = { name: "team", isCa: true, issuer: root };
  const current = await issueTestCertificate(team);
  const expired = await issueTestCertificate({ ...team, key: current.key, validityDays: [-9, -2] });
  const own = await issueTestCertificate({
    name: "alice",
    issuer: current,
    insteadOfBasicConstraints: "version1",
  });
  const parsed = parseCredentials(root.cert + expired.cert + current.cert + own.cert + own.key);
  assert.equal(parsed.ca, root.cert + expired.cert + current.cert);
  assert.equal(parsed.certificate, own.cert + current.cert + expired.cert);
});
