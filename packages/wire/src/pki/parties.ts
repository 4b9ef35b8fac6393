import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { authorityId } from "../net/tls/cluster-key.ts";
import type { CertificateHolder } from "./x509.ts";

/** A new P-256 key, in PEM. */
export function newPrivateKey(): string {
  return generateKeyPairSync("ec", {
    namedCurve: "P-256",
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  }).privateKey;
}

/**
 * Describes the CA that owns `privateKey` as a `CertificateHolder`: the subject or issuer of a
 * certificate. The common name includes an id derived from the CA's public key, so that two CAs
 * never share a name.
 */
export function authorityParty(clusterId: string, privateKey: string): CertificateHolder {
  const id = authorityId(createPublicKey(privateKey).export({ type: "spki", format: "der" }));
  return { clusterId, commonName: `Quorate CA ${id}`, privateKey };
}
