import type { IssuePeriod, Principal, UserCertificate } from "@quorate/wire";
import { LIMITS, periodOfRecord, recordOfPeriod } from "@quorate/wire";
import { ACCESS_LIMITS } from "./access-limits.ts";
import type { AccessRecords, UserRecord } from "./access-records.ts";

/**
 * A certificate that was signed with the cluster key but has no record in the store. This happens
 * when a cluster is restored from a backup that is older than the certificate.
 *
 * A restore therefore stores a time range (see {@link withIssuePeriod}), and such a certificate is
 * accepted only if it was issued in that range. Both the receiving node and the leader check
 * `issuedAtMs` before a request is proposed. The log entry omits `issuedAtMs`, so that nodes on old
 * and new releases apply the entry identically.
 */
export interface UnrecordedCredential {
  readonly kind: "externalCertificate";
  readonly serial: string;
  readonly issuedAtMs: number;
}

/**
 * When the principal's certificate was issued. Undefined unless it is an
 * {@link UnrecordedCredential}.
 */
export function certificateIssueTimeOf(principal: Principal | null): number | undefined {
  if (principal?.kind !== "user") return undefined;
  return (principal.credential as Partial<UnrecordedCredential>).issuedAtMs;
}

/** Adds `issuedAtMs` to a decoded principal, because the encoding omits that field. */
export function withIssueTime(principal: Principal | null, issuedAtMs?: number): Principal | null {
  if (issuedAtMs === undefined || principal?.kind !== "user") return principal;
  if (principal.credential.kind !== "externalCertificate") return principal;
  const credential: UnrecordedCredential = { ...principal.credential, issuedAtMs };
  return { ...principal, credential };
}

/**
 * Makes all certificates that were issued in `period` valid, although the store has no record of
 * them. The period is stored as a placeholder record in each user's list of certificates.
 * A user is skipped if the extra record would exceed a limit on certificates. A store that is over
 * such a limit would refuse every later change to users or permissions.
 */
export function withIssuePeriod(records: AccessRecords, period: IssuePeriod): AccessRecords {
  if (period.untilMs <= period.fromMs) return records;
  let freeCertificateSlots = ACCESS_LIMITS.certificates;
  for (const { certificates } of records.users.values()) {
    freeCertificateSlots -= certificates.length;
  }
  const users = new Map<string, UserRecord>();
  for (const [name, user] of records.users) {
    const fits =
      freeCertificateSlots > 0 && user.certificates.length < LIMITS.userCertificates.value;
    if (fits) freeCertificateSlots -= 1;
    const certificates = [...user.certificates, recordOfPeriod(period)];
    users.set(name, fits ? { ...user, certificates } : user);
  }
  return { ...records, users };
}

/**
 * Whether `issuedAtMs` falls in a period that {@link withIssuePeriod} added to `records`. An
 * unknown time (null) matches any period.
 */
export function isInAcceptedIssuePeriod(
  records: readonly UserCertificate[],
  issuedAtMs: number | null,
): boolean {
  return records.some((record) => {
    const period = periodOfRecord(record);
    if (period === null) return false;
    return issuedAtMs === null || (period.fromMs <= issuedAtMs && issuedAtMs < period.untilMs);
  });
}
