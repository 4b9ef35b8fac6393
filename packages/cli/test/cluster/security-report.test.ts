import assert from "node:assert/strict";
import { test } from "node:test";

import type { SecurityStatus } from "@quorate/wire";
import { readCredentials, serializeCredentials } from "@quorate/client/lib";
import { createClusterKey, issueUserCertificate } from "@quorate/wire/pki";
import { describeSecurity, reportSecurity } from "../../src/cluster/health/security-report.ts";
import { credentialExpiryWarnings } from "../../src/cluster/reports/security-lines.ts";
import {
  setConnectionSettings,
  withConnectionScope,
} from "../../src/connection/connection-settings.ts";
import { SyntheticCluster } from "../dash/synthetic.ts";

const DAY_MS = 86_400_000;

const SECURE: SecurityStatus = {
  mode: "required",
  isAuthEnabled: true,
  listensBeyondLoopback: true,
  signer: "1a2b3c4d",
  trusted: ["1a2b3c4d"],
  certificateExpiresAtMs: 30 * DAY_MS,
  plaintextPeers: [],
  plaintextClients: [],
  plaintextClientCount: 0,
};
const PLAIN = { mode: "plaintext", isAuthEnabled: false, certificateExpiresAtMs: null } as const;
const OPTIONAL = { mode: "optional", isAuthEnabled: false } as const;

/** The mode and the warnings at time 0, for nodes that differ from a secure one like this. */
function summaryOf(...changes: readonly Partial<SecurityStatus>[]): string {
  const cluster = SyntheticCluster.healthy(["n1", "n2", "n3"]);
  const { report } = cluster.state;
  const nodes = report.nodes.map((node, at) => {
    assert.ok(node.answer.kind === "answered");
    const status = {
      ...node.answer.status,
      security: { ...SECURE, ...(changes[at] ?? changes[0]) },
    };
    return { ...node, answer: { ...node.answer, status } };
  });
  const security = reportSecurity({ ...report, nodes }, 0);
  assert.ok(security !== null);
  const warnings = security.warnings.map(
    ({ text, remedy }) => `${text.split(": ")[0]} > ${remedy}`,
  );
  return [describeSecurity(security), ...warnings].join("; ");
}

test("security: status warns of exposed plaintext, optional TLS or disabled auth, and suggests a fix", () => {
  assert.equal(summaryOf({}), "TLS required, authentication on");
  assert.equal(
    summaryOf({ ...PLAIN, listensBeyondLoopback: false }),
    "plaintext, no authentication",
  );
  assert.match(
    summaryOf(PLAIN),
    /^plaintext.*n1, n2, n3 accept plaintext beyond loopback > quorate key create/u,
  );
  assert.match(summaryOf(OPTIONAL, PLAIN), /^TLS optional.*> quorate key create/u);
  assert.match(summaryOf(OPTIONAL), /^TLS optional.*> quorate secure$/u);
  assert.match(
    summaryOf({ isAuthEnabled: false }),
    /authentication is off > quorate auth enable$/u,
  );
});

test("security: status warns of a node certificate that expires within a week", () => {
  const summary = summaryOf({}, { certificateExpiresAtMs: 6 * DAY_MS });
  assert.match(summary, /; the certificate of n2 expires on 1970-01-07 00:00 UTC > [^;]*$/u);
});

test("security: the CLI warns before its own certificate or the cluster's CA expires", async () => {
  const clusterKey = await createClusterKey("prod");
  const { ca, cert, key, record } = await issueUserCertificate(clusterKey, { name: "shop" });
  const fields = { clusterId: "prod", endpoints: [], ca, certificate: cert, key };
  const warningsAt = (nowMs: number): Promise<string> =>
    withConnectionScope(() => {
      setConnectionSettings({ credentials: readCredentials(serializeCredentials(fields)) });
      return credentialExpiryWarnings(nowMs)
        .map(({ text }) => text.split(" on ")[0])
        .join("; ");
    });
  assert.equal(await warningsAt(record.expiresAtMs - 31 * DAY_MS), "");
  assert.equal(
    await warningsAt(record.expiresAtMs - 29 * DAY_MS),
    "the certificate in these credentials expires",
  );
  assert.match(
    await warningsAt(clusterKey.signer.expiresAtMs - 179 * DAY_MS),
    /expired; the cluster's CA expires$/u,
  );
});
