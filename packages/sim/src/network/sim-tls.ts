import type { Identity } from "@quorate/wire";
import type { RemoteCertificate } from "@quorate/wire/net";
import type { NodeTls } from "@quorate/node/internal/security/port-security";

/*
 * The simulator has no cryptography. A certificate is just an identity that a process presents on
 * all of its connections, and that the other side treats as verified.
 */
const NEVER_MS: number = 2 ** 50;

export function simCertificate(holder: Omit<Identity, "expiresAtMs">): RemoteCertificate {
  return { identity: { ...holder, expiresAtMs: NEVER_MS }, chain: [] };
}

/**
 * Who issues a cluster's certificates: Quorate itself, using the cluster key, or the operator's own
 * certificate authority.
 */
export type Issuer = "clusterKey" | "ownCa";

/** The TLS files of a simulated node. */
export function simTls(issuer: Issuer): NodeTls {
  return {
    current: { ca: [], cert: "", key: "" },
    facts: {
      signerId: "simulated",
      trustedIds: ["simulated"],
      certificateExpiresAtMs: NEVER_MS,
      caExpiresAtMs: NEVER_MS,
      crlExpiresAtMs: null,
    },
    isExternal: issuer === "ownCa",
    onChange: () => () => undefined,
  };
}
