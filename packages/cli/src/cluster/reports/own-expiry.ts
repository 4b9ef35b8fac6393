import { readCredentials } from "@quorate/client/lib";
import { certificatesIn } from "@quorate/client/credentials";

import { connectionSettings } from "../../connection/connection-settings.ts";
import { NEW_CREDENTIALS } from "../../connection/denial.ts";
import { describeExpiry, type SecurityWarning } from "../health/security-report.ts";

const DAY_MS = 86_400_000;

/** Replacing a CA means new credentials for every application, which takes time. */
const NOTICE_MS = { ca: 180 * DAY_MS, certificate: 30 * DAY_MS };

/** Warns of certificates in the command's own credentials that expire soon. */
export function ownExpiryWarnings(nowMs: number): SecurityWarning[] {
  const { credentials: given, password } = connectionSettings();
  if (given === false || given instanceof Uint8Array) return [];
  const { ca, certificate } = typeof given === "string" ? readCredentials(given) : given;
  const [own] =
    certificate === undefined || password !== undefined
      ? []
      : certificatesIn(certificate, "the certificate");
  // During a rotation the old CA may run out, as long as the new one lasts.
  const [authority] = certificatesIn(ca, "the CA").toSorted(
    (a, b) => Date.parse(b.validTo) - Date.parse(a.validTo),
  );
  return [own?.ca === false ? own : undefined, authority].flatMap((each) => {
    if (each === undefined) return [];
    const isCa = each === authority;
    const [fromMs, toMs] = [Date.parse(each.validFrom), Date.parse(each.validTo)];
    // Tools renew short-lived certificates after two thirds of their life, which is no cause for alarm.
    const noticeMs = Math.min(NOTICE_MS[isCa ? "ca" : "certificate"], (toMs - fromMs) / 4);
    if (toMs - nowMs > noticeMs) return [];
    const subject = isCa ? "the cluster's CA" : "the certificate in these credentials";
    const remedy = isCa ? "quorate key rotate --help" : NEW_CREDENTIALS;
    return { code: "certificateExpiry", text: describeExpiry(subject, toMs, nowMs), remedy };
  });
}
