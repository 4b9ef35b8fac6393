import { ownExpiryWarnings } from "./own-expiry.ts";
import type { ClusterReport } from "../health/report-types.ts";
import {
  describeSecurity,
  reportSecurity,
  type SecurityReport,
} from "../health/security-report.ts";
import type { Hints } from "../../shell/hints.ts";
import type { Painter } from "../../output/colors.ts";
import type { JsonValue } from "../../output/json.ts";

const HIDDEN =
  "Without the role monitor, this user cannot see logs, links, faults, sizes or warnings, so the health may be worse than shown.";

/** The nodes' security, with the warnings about the command's own credentials. */
export function securityNow(report: ClusterReport): SecurityReport | null {
  const nowMs = Date.now();
  const security = reportSecurity(report, nowMs);
  if (security === null) return null;
  return { ...security, warnings: [...security.warnings, ...ownExpiryWarnings(nowMs)] };
}

/** The mode and the warnings. None for plaintext on loopback, where there is nothing to protect from. */
export function securityLines(
  security: SecurityReport | null,
  paint: Painter,
  hints: Hints,
): string[] {
  if (security === null || (security.mode === "plaintext" && security.warnings.length === 0)) {
    return [];
  }
  const warnings = security.warnings.map(
    ({ text, remedy }) => `${paint("warning", "!")} warning: ${text}.   Next: ${hints.in(remedy)}`,
  );
  return [
    `Security: ${describeSecurity(security)}.`,
    ...(security.isReduced ? [HIDDEN] : []),
    ...warnings,
  ];
}

export function securityFields(security: SecurityReport | null, hints: Hints): JsonValue {
  if (security === null) return null;
  const warnings = security.warnings.map(({ code, text, remedy }) => ({
    code,
    text,
    try: hints.in(remedy),
  }));
  return { ...security, warnings };
}
