/**
 * A certificate, CA or revocation list that the node cannot renew itself. Times are in ms since
 * 1970.
 */
export interface ExpiringCredential {
  readonly kind: keyof typeof NOTICE_DAYS;
  /** Such as `the certificate in FILE`. */
  readonly subject: string;
  readonly remedy: string;
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

/**
 * How many days before expiry to warn. A CA gets the most, because replacing it means new
 * credentials for every application.
 */
const NOTICE_DAYS = { ca: 180, certificate: 30, crl: 7 } as const;

const DAY_MS = 86_400_000;

/** A warning for each credential that is not valid now, or expires soon. */
export function expiryWarnings(expiring: readonly ExpiringCredential[], nowMs: number): string[] {
  return expiring.flatMap(({ kind, subject, remedy, validFromMs, expiresAtMs }) => {
    if (nowMs < validFromMs) {
      return `${subject} is valid only from ${formatTime(validFromMs)}; correct the clock`;
    }
    // Warn only in the last quarter of the lifetime. Tools routinely renew short-lived certificates
    // after two thirds of their lifetime, so an earlier warning would be a false alarm.
    const noticeMs = Math.min(NOTICE_DAYS[kind] * DAY_MS, (expiresAtMs - validFromMs) / 4);
    if (nowMs < expiresAtMs - noticeMs) return [];
    const verb = nowMs < expiresAtMs ? "expires" : "expired";
    return `${subject} ${verb} on ${formatTime(expiresAtMs)}; ${remedy}`;
  });
}

/** A time in a message: UTC, to the minute. */
export function formatTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}
