/** Something that the node cannot renew itself. Times are in ms since 1970. */
export interface Expiring {
  readonly kind: keyof typeof NOTICE_DAYS;
  /** Such as `the certificate in FILE`. */
  readonly subject: string;
  readonly remedy: string;
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

/** Replacing a CA means new credentials for every application, which takes time. */
const NOTICE_DAYS = { ca: 180, certificate: 30, crl: 7 } as const;

const DAY_MS = 86_400_000;

/** A warning for each that is not valid now, or expires soon. */
export function expiryWarnings(expiring: readonly Expiring[], nowMs: number): string[] {
  return expiring.flatMap(({ kind, subject, remedy, validFromMs, expiresAtMs }) => {
    if (nowMs < validFromMs) {
      return `${subject} is valid only from ${timeText(validFromMs)}; correct the clock`;
    }
    // Tools renew short-lived certificates after two thirds of their life, which is no cause for alarm.
    const noticeMs = Math.min(NOTICE_DAYS[kind] * DAY_MS, (expiresAtMs - validFromMs) / 4);
    if (nowMs < expiresAtMs - noticeMs) return [];
    const verb = nowMs < expiresAtMs ? "expires" : "expired";
    return `${subject} ${verb} on ${timeText(expiresAtMs)}; ${remedy}`;
  });
}

/** A time in a message: UTC, to the minute. */
export function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}
