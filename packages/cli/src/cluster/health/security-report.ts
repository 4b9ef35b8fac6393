import type { NodeId, SecurityStatus } from "@quorate/wire";

import { isRedacted, statusOf } from "./node-health.ts";
import type { ClusterReport } from "./report-types.ts";

/**
 * Warn this long before a certificate expires. Nodes renew their own 30-day certificates daily, so
 * a certificate this close to expiry has missed its renewals.
 */
const EXPIRY_WARNING_MS: number = 7 * 86_400_000;

/** Something that an operator should act on, although the cluster works. */
export interface SecurityWarning {
  readonly code: "plaintext" | "noAuthentication" | "certificateExpiry";
  readonly text: string;
  readonly remedy: string;
}

/** The cluster's security settings, as determined by its least protected node. */
export interface SecurityReport {
  readonly mode: SecurityStatus["mode"];
  readonly isAuthEnabled: boolean;
  /** Whether the nodes hide most of their status from this user. */
  readonly isReduced: boolean;
  readonly warnings: readonly SecurityWarning[];
}

interface NodeSecurity extends SecurityStatus {
  readonly id: NodeId;
}

/** Summarizes the nodes' security settings. Returns null if no node reports them. */
export function reportSecurity({ nodes }: ClusterReport, nowMs: number): SecurityReport | null {
  const statuses = nodes.flatMap((node) => statusOf(node) ?? []);
  const nodeSecurity = statuses.flatMap(({ nodeId: id, security }) =>
    security === null || security === undefined ? [] : { ...security, id },
  );
  // Nodes hide parts of their status only if authentication is on, which in turn requires TLS.
  if (statuses.some(isRedacted)) {
    return { mode: "required", isAuthEnabled: true, isReduced: true, warnings: [] };
  }
  if (nodeSecurity.length === 0) return null;
  const modes = new Set(statuses.map(({ security }) => security?.mode ?? "plaintext"));
  const [firstMode = "plaintext"] = modes;
  return {
    mode: modes.size === 1 ? firstMode : "optional",
    isAuthEnabled: statuses.every(({ security }) => security?.isAuthEnabled === true),
    isReduced: false,
    warnings: [
      ...exposureWarnings(nodeSecurity),
      ...nodeSecurity.flatMap((node) => expiryWarnings(node, nowMs)),
    ],
  };
}

/** Warns if other machines can use a node without TLS or without authentication. */
function exposureWarnings(nodes: readonly NodeSecurity[]): SecurityWarning[] {
  const exposed = nodes.filter(({ listensBeyondLoopback }) => listensBeyondLoopback);
  const plaintextNodes = exposed.filter(({ mode }) => mode !== "required");
  if (plaintextNodes.length > 0) {
    const subjectAndVerb = `${plaintextNodes.map(({ id }) => id).join(", ")} ${plaintextNodes.length === 1 ? "accepts" : "accept"}`;
    const text = `${subjectAndVerb} plaintext beyond loopback: anyone on the network can read and change everything`;
    const allSupportTls = nodes.every(({ mode }) => mode !== "plaintext");
    const remedy = allSupportTls ? "quorate secure" : "quorate key create --help";
    return [{ code: "plaintext", text, remedy }];
  }
  if (exposed.every(({ isAuthEnabled }) => isAuthEnabled)) return [];
  const text = "authentication is off: anyone who can connect can read and change everything";
  return [{ code: "noAuthentication", text, remedy: "quorate auth enable" }];
}

function expiryWarnings(
  { id, certificateExpiresAtMs }: NodeSecurity,
  nowMs: number,
): SecurityWarning[] {
  if (certificateExpiresAtMs === null || certificateExpiresAtMs - nowMs > EXPIRY_WARNING_MS) {
    return [];
  }
  const text = describeExpiry(`the certificate of ${id}`, certificateExpiresAtMs, nowMs);
  const remedy = `renew its tls-cert, or see in its log why it does not renew its own`;
  return [{ code: "certificateExpiry", text, remedy }];
}

/** Describes an expiry, such as "the certificate of n1 expires on 2027-01-31 12:00 UTC". */
export function describeExpiry(subject: string, expiresAtMs: number, nowMs: number): string {
  const time = new Date(expiresAtMs).toISOString().slice(0, 16).replace("T", " ");
  return `${subject} ${expiresAtMs > nowMs ? "expires" : "expired"} on ${time} UTC`;
}

/** Describes the security settings, such as "TLS required, authentication on". */
export function describeSecurity({ mode, isAuthEnabled }: SecurityReport): string {
  if (mode === "plaintext") return "plaintext, no authentication";
  if (mode === "optional") return "TLS optional, no authentication";
  return `TLS required, authentication ${isAuthEnabled ? "on" : "off"}`;
}
