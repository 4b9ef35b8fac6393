import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

import { ARCHIVER_SERVICE, ARCHIVER_UNIT, archiverManifests } from "../../src/deploy/archiver.ts";
import { parseKubernetesTarget } from "../../src/deploy/kubernetes.ts";

const MANIFESTS = {
  Compose: ARCHIVER_SERVICE.replaceAll("$$", () => "$"),
  Kubernetes: archiverManifests("prod", { namespace: "shop", image: "quorate:a" }).text,
};

for (const [platform, text] of Object.entries(MANIFESTS)) {
  test(`${platform}: the archiver is given archiver.env unread, and variables override the defaults`, () => {
    const script = (/\[sh, -c, '(.*)'\]/u.exec(text)?.[1] ?? "").replace(
      "exec quorate",
      "printenv ARCHIVE_RETENTION ARCHIVE_HTTP_LISTEN || true; echo",
    );
    const outputWith = (env: NodeJS.ProcessEnv): string =>
      execFileSync("/bin/sh", ["-c", script], {
        env: { ...process.env, ...env },
        encoding: "utf8",
      });
    assert.match(outputWith({}), /^0\.0\.0\.0:9380\narchive \S+\/archiver\.env /u);
    assert.match(outputWith({ ARCHIVE_RETENTION: "90d" }), /^90d\n/u);
    assert.match(outputWith({ ARCHIVE_HTTP_LISTEN: "9999" }), /^9999\n/u);
  });
}

test("systemd: the archiver is given archiver.env unread", () => {
  assert.doesNotMatch(ARCHIVER_UNIT.text, /^EnvironmentFile=|RETENTION/mu);
  assert.match(ARCHIVER_UNIT.text, /^LoadCredential=archiver\.env:/mu);
  assert.match(ARCHIVER_UNIT.text, /quorate archive \$\{CREDENTIALS_DIRECTORY\}\/archiver\.env /u);
});

test("Kubernetes: the namespace is read with either kind of quotes, or none", () => {
  for (const value of ["shop", '"shop"', "'shop'"]) {
    assert.equal(parseKubernetesTarget(`metadata:\n  namespace: ${value}\n`).namespace, "shop");
  }
});
