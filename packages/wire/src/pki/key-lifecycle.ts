import type { ClusterKey } from "../net/tls/cluster-key.ts";
import { ClusterKeyError, parseClusterKey } from "../net/tls/cluster-key.ts";
import { identityUri } from "../protocol/identity.ts";
import { isIdentifier } from "../protocol/ids.ts";
import { authorityParty, newPrivateKey } from "./parties.ts";
import type { Validity } from "./validity.ts";
import { LIFETIME_DAYS, resolveValidity } from "./validity.ts";

/**
 * Creates a cluster key: the certificate and private key of the cluster's own CA. Whoever holds the
 * cluster key is the cluster's admin. The certificate is valid for 20 years by default.
 */
export async function createClusterKey(
  clusterId: string,
  validity: Validity = {},
): Promise<ClusterKey> {
  if (!isIdentifier(clusterId)) {
    throw new RangeError(`${JSON.stringify(clusterId)} is not a cluster id`);
  }
  const { signCertificate } = await import("./x509.ts");
  const authority = authorityParty(clusterId, newPrivateKey());
  const { certificate } = await signCertificate({
    ...resolveValidity(validity, LIFETIME_DAYS.authority),
    subject: authority,
    issuer: authority,
    usage: "root",
    uri: identityUri({ kind: "admin", clusterId, name: "" }),
  });
  return parseClusterKey(certificate + authority.privateKey);
}

/**
 * Rotates the cluster key by adding a new CA, which signs all certificates from now on. The old CA
 * cross-signs the new one, so peers that trust either CA accept the new certificates. The old CA
 * stays trusted, but its private key is dropped.
 *
 * @throws ClusterKeyError if the previous rotation has not been finished by
 * {@link retireClusterKey}.
 */
export async function rotateClusterKey(
  old: ClusterKey,
  validity: Validity = {},
): Promise<ClusterKey> {
  if (old.previous !== null) {
    throw new ClusterKeyError(`is already being rotated: retire CA ${old.previous.id} first`);
  }
  const { signCertificate } = await import("./x509.ts");
  const { clusterId } = old;
  const newKey = await createClusterKey(clusterId, validity);
  const { validFromMs, expiresAtMs } = newKey.signer;
  const authority = authorityParty(clusterId, newKey.key);
  const crossCertificate = await signCertificate({
    validFromMs,
    expiresAtMs,
    subject: authority,
    issuer: authorityParty(clusterId, old.key),
    usage: "cross",
    uri: null,
  });
  // Normally the admin uses the CA's self-signed certificate as its client certificate. During a
  // rotation, some nodes trust only the old CA, so the admin's chain must lead to the old CA
  // through the cross-signed certificate. But verification stops at a self-signed certificate, and
  // would never get that far. The admin therefore gets a separate leaf certificate.
  const adminCertificate = await signCertificate({
    validFromMs,
    expiresAtMs,
    subject: { ...authority, commonName: "admin" },
    issuer: authority,
    usage: "client",
    uri: identityUri({ kind: "admin", clusterId, name: "" }),
  });
  const certificates = [adminCertificate, crossCertificate, newKey.signer, old.signer].map(
    (each) => each.certificate,
  );
  return parseClusterKey(certificates.join("") + newKey.key);
}

/** Finishes a rotation: returns the key without its previous CA, if it has one. */
export function retireClusterKey(key: ClusterKey): ClusterKey {
  return parseClusterKey(key.signer.certificate + key.key);
}

/**
 * Returns the text of the cluster key file. The admin's certificate chain comes first, where other
 * TLS programs expect it. The private key comes last, so that any truncation makes the file
 * invalid.
 */
export function serializeClusterKey(key: ClusterKey): string {
  const { clusterId, signer, previous } = key;
  const previousCaNotice =
    previous === null ? "" : ` CA ${previous.id} is trusted until it is retired.`;
  return [
    `# The key of Quorate cluster ${clusterId}. Keep it secret: its holder is the admin.\n`,
    `# CA ${signer.id} signs.${previousCaNotice}\n`,
    key.cert,
    ...(previous === null ? [] : key.ca),
    key.key,
  ].join("");
}
