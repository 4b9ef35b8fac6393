import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import * as fs from "node:fs";
import { test } from "node:test";
import { inspect } from "node:util";
import * as pki from "@quorate/wire/pki";

import { DAY_MS, REAL_NOW_MS } from "@quorate/testkit/outside-ca";
import type { TlsMaterial } from "../../src/security/tls-material.ts";
import { checkTlsMaterial } from "../../src/security/tls-material.ts";
import { WatchedFiles } from "./watched-files.ts";

const HOUR_MS = 3_600_000;
const KEY = "cluster-key";
const old = await pki.createClusterKey("prod", { validFromMs: REAL_NOW_MS - 100 * DAY_MS });
const rotated = await pki.rotateClusterKey(old, { validFromMs: REAL_NOW_MS - DAY_MS });
const [OLD, ROTATED] = [pki.serializeClusterKey(old), pki.serializeClusterKey(rotated)];

function periodOf(material: TlsMaterial): number[] {
  const { validFrom, validTo } = new X509Certificate(material.current.cert);
  return [Date.parse(validFrom), Date.parse(validTo)];
}

test("cluster key: a node issues its own certificate from a key file with a BOM and CRLF line endings", async (t) => {
  const text = `\uFEFF${OLD.replaceAll("\n", "\r\n")}`;
  const files = new WatchedFiles(t, { [KEY]: text }, { "tls-names": "db.example, 10.0.0.5" });
  const material = await files.open();
  assert.equal(
    new X509Certificate(material.current.cert).subjectAltName,
    "URI:quorate://prod/node/n1, DNS:a.example, DNS:db.example, IP Address:10.0.0.5",
  );
  assert.deepEqual(periodOf(material), [REAL_NOW_MS - HOUR_MS, REAL_NOW_MS + 30 * DAY_MS]);
  assert.deepEqual([material.current.ca, material.isExternal, files.warned], [old.ca, false, []]);
  assert.notEqual(material.current.key, old.key);
  assert.doesNotMatch(inspect(material, { depth: 9 }) + JSON.stringify(material), /PRIVATE/u);
  material.close();
  assert.equal(files.timer, null);
});

test("cluster key: a node renews its certificate daily, and when the wall clock jumps forward or back", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  const material = await files.open();
  files.wallMs += DAY_MS - 1000;
  await files.poll();
  assert.equal(files.changes, 0);
  for (const [at, jumpMs] of [1000, 400 * DAY_MS, -HOUR_MS].entries()) {
    files.wallMs += jumpMs;
    await files.poll();
    assert.equal(files.changes, at + 1);
    assert.deepEqual(periodOf(material), [files.wallMs - HOUR_MS, files.wallMs + 30 * DAY_MS]);
  }
});

test("cluster key: a partly written key file is ignored, and is loaded once it is complete", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  const material = await files.open();
  files.write(KEY, ROTATED.slice(0, 900));
  await files.poll(1);
  assert.deepEqual(files.warned, []);
  await files.poll(3);
  assert.deepEqual([files.changes, files.warned.length], [0, 1]);
  assert.match(files.warned.join(), /ignored the changed TLS files: .* is cut short/u);
  assert.deepEqual(material.warnings, files.warned);

  files.wallMs += DAY_MS;
  await files.poll();
  assert.deepEqual([files.changes, material.facts.signerId], [1, old.signer.id]);

  files.write(KEY, ROTATED);
  await files.poll();
  assert.deepEqual([files.changes, material.warnings], [2, []]);
  assert.equal(material.facts.signerId, rotated.signer.id);
  assert.deepEqual(material.facts.trustedIds, [rotated.signer.id, old.signer.id]);
  assert.ok(material.current.cert.endsWith(rotated.chain));
});

test("cluster key: the key is reloaded after a symlink swap, which is how Kubernetes updates a secret", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: "" });
  const publish = (version: string, text: string): void => {
    fs.mkdirSync(files.path(version));
    files.write(`${version}/key`, text);
    fs.symlinkSync(version, files.path("next"));
    fs.renameSync(files.path("next"), files.path("data"));
  };
  publish("1", OLD);
  fs.rmSync(files.path(KEY));
  fs.symlinkSync("data/key", files.path(KEY));
  const material = await files.open();
  publish("2", OLD);
  await files.poll();
  assert.equal(files.changes, 0);
  publish("3", ROTATED);
  await files.poll();
  assert.equal(material.facts.signerId, rotated.signer.id);
});

test("cluster key: reload() switches to a new key at once, but keeps the current key if the file is unusable", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  const material = await files.open();
  fs.rmSync(files.path(KEY));
  await material.reload();
  files.write(KEY, pki.serializeClusterKey(await pki.createClusterKey("test")));
  await material.reload();
  assert.match(files.warned.join("\n"), /does not exist.*\n.*is the key of cluster test/u);
  assert.equal(files.changes, 0);

  files.write(KEY, pki.serializeClusterKey(pki.retireClusterKey(rotated)));
  await material.reload();
  assert.deepEqual(material.facts.trustedIds, [rotated.signer.id]);
  assert.match(files.warned.at(-1) ?? "", /only members with the new files can connect/u);

  files.write(KEY, OLD);
  material.close();
  await material.reload();
  assert.equal(files.changes, 1);
});

test("cluster key: a node warns daily when its CA expires within 180 days, and again when the CA has expired", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  files.wallMs = old.signer.expiresAtMs - 181 * DAY_MS;
  assert.deepEqual(await checkTlsMaterial(files.config, files.wallMs), []);
  files.wallMs += 2 * DAY_MS;
  const material = await files.open();
  assert.match(files.warned.join(), /^CA \w{8} of the cluster key expires on 2.* key rotate$/u);
  assert.deepEqual(await checkTlsMaterial(files.config, files.wallMs), files.warned);
  await files.poll();
  assert.equal(files.warned.length, 1);
  files.monotonicMs += DAY_MS;
  await files.poll();
  assert.equal(files.warned.length, 2);
  files.wallMs = old.signer.expiresAtMs;
  await files.poll();
  assert.match(material.warnings.join(), /cannot renew the certificate: .* expired on/u);
});

test("cluster key: a world-readable key file and a CA that is not yet valid each cause a warning", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  fs.chmodSync(files.path(KEY), 0o644);
  const warnings = await checkTlsMaterial(files.config, REAL_NOW_MS - 101 * DAY_MS);
  assert.match(warnings.join("\n"), /every user of this machine can read.*\n.*correct the clock/u);
});

test("cluster key: a node refuses to start with an unusable key file, and says why", async (t) => {
  const files = new WatchedFiles(t, { [KEY]: OLD });
  files.wallMs = old.signer.expiresAtMs;
  await files.assertRefused(KEY, /expired on/u);
  files.wallMs = REAL_NOW_MS;
  const texts: readonly (readonly [string | Uint8Array, RegExp])[] = [
    [
      pki.serializeClusterKey(await pki.createClusterKey("test")),
      /cluster test, but cluster-id is prod/u,
    ],
    ["", /has no private key/u],
    [OLD.slice(0, -40), /is cut short/u],
    [new X509Certificate(old.cert).raw, /is not text/u],
  ];
  for (const [text, problem] of texts) {
    files.write(KEY, text);
    await files.assertRefused(KEY, problem);
  }
  fs.rmSync(files.path(KEY));
  await files.assertRefused(KEY, /does not exist/u);
  fs.symlinkSync(KEY, files.path(KEY));
  await files.assertRefused(KEY, /cannot be read \(ELOOP\)/u);
  fs.rmSync(files.path(KEY));
  fs.mkdirSync(files.path(KEY));
  await files.assertRefused(KEY, /is not a regular file/u);
});
