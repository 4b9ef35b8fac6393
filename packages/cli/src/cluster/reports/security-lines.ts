import { parsePemCertificates } from "@quorate/client/credentials";
import { readCredentials } from "@quorate/client/lib";

import { connectionSettings } from "../../connection/connection-settings.ts";
import { NEW_CREDENTIALS_COMMAND } from "../../connection/denial.ts";
import type { ClusterReport } from "../health/report-types.ts";
import {
  describeExpiry,
  describeSecurity,
  reportSecurity,
  type SecurityReport,
  type SecurityWarning,
} from "../health/security-report.ts";
import type { Hints } from "../../shell/hints.ts";
import type { Painter } from "../../output/colors.ts";
import type { JsonValue } from "../../output/json.ts";

const DAY_MS = 86_400_000;

/**
 * How long before expiry to warn. A CA gets more notice, because replacing it means new credentials
 * for every application.
 */
const EXPIRY_WARNING_MS = { ca: 180 * DAY_MS, certificate: 30 * DAY_MS };

const REDACTED_STATUS_NOTE =
  "Without the role monitor, this user cannot see logs, links, faults, sizes or warnings, so the health may be worse than shown.";

/**
 * The security report for the cluster's nodes, plus expiry warnings for the credentials that this
 * CLI command uses.
 */
export function currentSecurityReport(report: ClusterReport): SecurityReport | null {
  const nowMs = Date.now();
  const security = reportSecurity(report, nowMs);
  if (security === null) return null;
  return { ...security, warnings: [...security.warnings, ...credentialExpiryWarnings(nowMs)] };
}

/**
 * The status lines for the security mode and its warnings. Empty for a plaintext cluster that
 * listens only on loopback, and so is not exposed.
 */
export function securityLines(
  security: SecurityReport | null,
  paint: Painter,
  hints: Hints,
): string[] {
  if (security === null || (security.mode === "plaintext" && security.warnings.length === 0)) {
    return [];
  }
  const warnings = security.warnings.map(
    ({ text, remedy }) =>
      `${paint("warning", "!")} warning: ${text}.   Next: ${hints.rewrite(remedy)}`,
  );
  return [
    `Security: ${describeSecurity(security)}.`,
    ...(security.isReduced ? [REDACTED_STATUS_NOTE] : []),
    ...warnings,
  ];
}

/** The security report as it appears in JSON output. A warning's `try` field is a suggested command. */
export function securityFields(security: SecurityReport | null, hints: Hints): JsonValue {
  if (security === null) return null;
  const warnings = security.warnings.map(({ code, text, remedy }) => ({
    code,
    text,
    try: hints.rewrite(remedy),
  }));
  return { ...security, warnings };
}

/** Warns of certificates in the command's own credentials that expire soon. */
export function credentialExpiryWarnings(nowMs: number): SecurityWarning[] {
  const { credentials: credentialsSource, password } = connectionSettings();
  if (credentialsSource === false || credentialsSource instanceof Uint8Array) return [];
  const { ca, certificate } =
    typeof credentialsSource === "string" ? readCredentials(credentialsSource) : credentialsSource;
  const [clientCertificate] =
    certificate === undefined || password !== undefined
      ? []
      : parsePemCertificates(certificate, "the certificate");
  // Check only the CA that expires last: during a rotation, the expiry of the old CA is harmless.
  const [longestValidCa] = parsePemCertificates(ca, "the CA").toSorted(
    (a, b) => Date.parse(b.validTo) - Date.parse(a.validTo),
  );
  return [clientCertificate?.ca === false ? clientCertificate : undefined, longestValidCa].flatMap(
    (cert) => {
      if (cert === undefined) return [];
      const isCa = cert === longestValidCa;
      const [validFromMs, validToMs] = [Date.parse(cert.validFrom), Date.parse(cert.validTo)];
      // Warn no earlier than the last quarter of the lifetime. Tools routinely renew a short-lived
      // certificate after two thirds of its lifetime, and that should cause no warning.
      const warningPeriodMs = Math.min(
        EXPIRY_WARNING_MS[isCa ? "ca" : "certificate"],
        (validToMs - validFromMs) / 4,
      );
      if (validToMs - nowMs > warningPeriodMs) return [];
      const subject = isCa ? "the cluster's CA" : "the certificate in these credentials";
      const remedy = isCa ? "quorate key rotate --help" : NEW_CREDENTIALS_COMMAND;
      return { code: "certificateExpiry", text: describeExpiry(subject, validToMs, nowMs), remedy };
    },
  );
}
