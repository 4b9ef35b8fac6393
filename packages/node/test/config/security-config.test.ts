import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readConfigFile } from "../../src/config/command-line.ts";
import type { NodeConfig } from "../../src/config/node-config.ts";
import { checkNodeConfig, parseNodeConfig } from "../../src/config/node-config.ts";

const BASE = {
  name: "n1",
  "data-dir": "d",
  "cluster-id": "prod",
  "initial-cluster": "n1=localhost:1",
};

test("TLS settings: a node without TLS settings has no security configuration", () => {
  assert.equal("security" in parseNodeConfig({ ...BASE, secure: false }), false);
});

test("TLS settings: config file paths are relative to the file, and flag paths to the working directory", (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "quorate.json");
  writeFileSync(file, JSON.stringify({ "tls-cert": "n1.crt", "tls-ca": "/ca.crt", secure: true }));
  const config = parseNodeConfig({ ...BASE, "tls-key": "n1.key" }, readConfigFile(file).settings);
  const paths = { cert: join(folder, "n1.crt"), key: resolve("n1.key"), ca: "/ca.crt", crl: null };
  assert.deepEqual(config.security, { source: { kind: "external", ...paths }, isSecure: true });
  checkNodeConfig(config);
});

test("TLS settings: a node refuses settings that are incomplete, contradictory or have no effect", () => {
  const cases = [
    [{ secure: true }, /^secure: needs cluster-key/u],
    [{ "tls-ca": "ca" }, /^tls-cert: is required with tls-ca; tls-key: is required/u],
    [{ "cluster-key": "key", "tls-crl": "crl" }, /^tls-crl: cannot be set with cluster-key$/u],
    [{ "cluster-key": "" }, /^cluster-key: "" is not a path$/u],
    [{ "tls-names": "a" }, /^tls-names: has no effect/u],
    [{ "cluster-key": "key", "tls-names": ["a", "b:7001"] }, /"b:7001" is not a host name/u],
  ] as const;
  for (const [settings, message] of cases) {
    assert.throws(() => parseNodeConfig({ ...BASE, ...settings }), { message });
  }
  const built = { ...parseNodeConfig(BASE), security: { isSecure: true } } as NodeConfig;
  assert.throws(() => checkNodeConfig(built), { message: /^security: /u });
});

test("TLS settings: a private key given instead of a path is not echoed in the error", () => {
  const text = "-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----\n";
  for (const key of [text, Buffer.from(text)]) {
    assert.throws(() => parseNodeConfig({ ...BASE, "cluster-key": key }), {
      message: "cluster-key: is not a path",
    });
  }
});
