import type { IssuePeriod, Principal, UserCertificate } from "@quorate/wire";
import { LIMITS, periodOfRecord, recordOfPeriod } from "@quorate/wire";
import { ACCESS_LIMITS } from "./access-limits.ts";
import type { AccessRecords, UserRecord } from "./access-records.ts";

/**
 * A certificate that was signed with the cluster key but has no record, because it was issued after
 * the backup that the cluster was restored from. The client's node and the leader check
 * `issuedAtMs`. That field never enters the log, so every release applies a command in the same
 * way.
 */
export interface UnrecordedCredential {
  readonly kind: "externalCertificate";
  readonly serial: string;
  readonly issuedAtMs: number;
}

/** Undefined unless the principal has an {@link UnrecordedCredential}. */
export function issueTimeIn(principal: Principal | null): number | undefined {
  if (principal?.kind !== "user") return undefined;
  return (principal.credential as Partial<UnrecordedCredential>).issuedAtMs;
}

/** Puts back the time of issue, which an encoded principal lacks. */
export function withIssueTime(principal: Principal | null, issuedAtMs?: number): Principal | null {
  if (issuedAtMs === undefined || principal?.kind !== "user") return principal;
  if (principal.credential.kind !== "externalCertificate") return principal;
  const credential: UnrecordedCredential = { ...principal.credential, issuedAtMs };
  return { ...principal, credential };
}

/**
 * Adds a record to each user that accepts the certificates issued in `period`. A user is skipped if
 * that would exceed a limit on certificates, because a state over a limit refuses every later
 * change.
 */
export function withIssuePeriod(records: AccessRecords, period: IssuePeriod): AccessRecords {
  if (period.untilMs <= period.fromMs) return records;
  let freeRecords = ACCESS_LIMITS.certificates;
  for (const { certificates } of records.users.values()) freeRecords -= certificates.length;
  const users = new Map<string, UserRecord>();
  for (const [name, user] of records.users) {
    const fits = freeRecords > 0 && user.certificates.length < LIMITS.userCertificates.value;
    if (fits) freeRecords -= 1;
    const certificates = [...user.certificates, recordOfPeriod(period)];
    users.set(name, fits ? { ...user, certificates } : user);
  }
  return { ...records, users };
}

/** Whether a period among `records` includes the time. An unknown time may be in any period. */
export function isInPeriod(
  records: readonly UserCertificate[],
  issuedAtMs: number | null,
): boolean {
  return records.some((record) => {
    const period = periodOfRecord(record);
    if (period === null) return false;
    return issuedAtMs === null || (period.fromMs <= issuedAtMs && issuedAtMs < period.untilMs);
  });
}
