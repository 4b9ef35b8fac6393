import { setTimeout as delay } from "node:timers/promises";

import type { AccessInfo, NodeId, SecurityStatus, UserInfo } from "@quorate/wire";
import type { ClusterKey } from "@quorate/wire/pki";

import { findMembers } from "../cluster/health/members.ts";
import type { NodeAnswer } from "../cluster/health/node-health.ts";
import { observeCluster } from "../cluster/observation/observe.ts";
import type { Target } from "../cluster/target.ts";
import type { JsonValue } from "../output/json.ts";
import type { CommandContext } from "../input/context.ts";
import { unrecordedPeriods } from "../access/access-text.ts";
import type { Printer } from "../output/printer.ts";
import type { KeyFile } from "./key-file.ts";
import { suggestionLines } from "../shell/pasted-steps.ts";

/** What a member reports about its certificate. */
export interface MemberSecurity {
  /** The member's id, or its endpoint if no node supplied the member list. */
  readonly id: NodeId;
  /** Null if the member did not report its certificate. */
  readonly security: SecurityStatus | null;
  /** Why `security` is null. */
  readonly problem: string | null;
}

const POLL_INTERVAL_MS = 200;

/**
 * Polls every member's certificate status. Stops after a round in which no request timed out and
 * `isDone` returns true, or once `--timeout` has passed.
 */
export async function pollMemberSecurity(
  { options }: CommandContext,
  target: Target,
  isDone: (members: readonly MemberSecurity[]) => boolean,
): Promise<MemberSecurity[]> {
  const beganMs = performance.now();
  for (;;) {
    const report = await observeCluster(target, options.timeoutMs);
    const { nodes } = report;
    const members = (findMembers(report)?.members ?? nodes).map(({ id }) => {
      const answer = nodes.find((node) => node.id === id)?.answer ?? { kind: "silent" };
      const security = answer.kind === "answered" ? (answer.status.security ?? null) : null;
      return { id, security, problem: security === null ? describeProblem(answer) : null };
    });
    const hasAnyTimedOut = nodes.some(({ answer }) => hasTimedOut(answer));
    if ((!hasAnyTimedOut && isDone(members)) || performance.now() >= beganMs + options.timeoutMs) {
      return members;
    }
    await delay(POLL_INTERVAL_MS);
  }
}

/**
 * A timeout is worth retrying: a status request waits only a second, and a TLS handshake on a busy
 * machine can take longer.
 */
function hasTimedOut(answer: NodeAnswer): boolean {
  return answer.kind === "unreachable"
    ? answer.hasConnectTimedOut === true
    : answer.kind === "silent";
}

function describeProblem(answer: NodeAnswer): string {
  switch (answer.kind) {
    case "answered":
      return "does not report its certificate";
    case "refused":
      return "is down";
    case "silent":
      return "does not answer";
    case "unreachable":
      return `cannot be reached with TLS: ${answer.detail}`;
  }
}

export function memberSecurityJsonFields({
  id,
  security,
  problem,
}: MemberSecurity): Record<string, JsonValue> {
  const { mode = null, signer = null, trusted = [] } = security ?? {};
  return { id, mode, signer, trusted, problem };
}

/**
 * Whether a member has loaded the given cluster key file. If so, the member's certificate is signed
 * by the file's current CA (`signer`), and the member trusts exactly the CAs in the file.
 */
export function usesKey({ security }: MemberSecurity, { signer, previous }: ClusterKey): boolean {
  const trusted = previous === null ? [signer.id] : [signer.id, previous.id];
  return (
    security?.signer === signer.id &&
    security.trusted.length === trusted.length &&
    trusted.every((id) => security.trusted.includes(id))
  );
}

/** The names of the users who are affected when the previous CA is retired after a key rotation. */
export interface AffectedUsers extends Record<string, JsonValue> {
  /** Users with certificates from the previous CA, and none from the new CA. */
  readonly onlyOld: readonly string[];
  /**
   * Users with certificates from both CAs. The cluster cannot know which certificate their programs
   * use.
   */
  readonly alsoOld: readonly string[];
  /**
   * Users with a password. Their programs verify the nodes with a copy of the CA certificate, which
   * may be the previous one.
   */
  readonly withPassword: readonly string[];
}

export function affectedUsers(
  { users }: Pick<AccessInfo, "users">,
  { signer, previous }: ClusterKey,
  nowMs: number,
): AffectedUsers {
  const hasCertificateFrom = ({ certificates }: UserInfo, id: string | undefined): boolean =>
    certificates.some(({ issuer, expiresAtMs }) => issuer === id && expiresAtMs > nowMs);
  // A restore loses the records of certificates that were issued after the backup.
  // `unrecordedPeriods` lists those time spans. The CA of such a certificate is unknown, so assume
  // that it is the previous CA.
  const mayHaveOldCertificate = (user: UserInfo): boolean =>
    hasCertificateFrom(user, previous?.id) ||
    (!user.hasPassword && unrecordedPeriods(user).length > 0);
  const userNamesWhere = (matches: (user: UserInfo) => boolean): string[] =>
    previous === null ? [] : users.filter(matches).map(({ name }) => name);
  return {
    onlyOld: userNamesWhere(
      (user) => mayHaveOldCertificate(user) && !hasCertificateFrom(user, signer.id),
    ),
    alsoOld: userNamesWhere(
      (user) => mayHaveOldCertificate(user) && hasCertificateFrom(user, signer.id),
    ),
    withPassword: userNamesWhere((user) => user.hasPassword),
  };
}

/** Describes the affected users, with one sentence for each non-empty list. */
export function describeUsers({ onlyOld, alsoOld, withPassword }: AffectedUsers): string[] {
  const groups = [
    [onlyOld, "Users who have only old certificates"],
    [alsoOld, "Users whose programs must have their new credentials"],
    [withPassword, "Users with a password, whose programs need the new CA (quorate auth ca)"],
  ] as const;
  return groups.flatMap(([names, text]) =>
    names.length === 0 ? [] : `${text}: ${names.join(", ")}`,
  );
}

export function copyKeyInstruction({ path }: KeyFile, destination: string): string {
  return `Copy ${path} to ${destination}. A node reads it within seconds; under systemd, restart the nodes one at a time.`;
}

export function issueCredentialsCommand(user: string): string {
  return `quorate user credentials ${user} --out ${user}.creds`;
}

export function printNextSteps(printer: Printer, steps: readonly string[]): void {
  if (steps.length > 0) printer.line("Next:");
  for (const line of steps.flatMap(suggestionLines)) {
    printer.line(`  ${printer.hints.rewrite(line)}`);
  }
}
