/*
 * Parses a cluster key: the PEM file with a cluster's CA certificates and signing key
 * (docs/guides/certificates.md). This needs no X.509 library, so the client can use it.
 */
import type { KeyObject, X509Certificate } from "node:crypto";
import { identityUri, parseIdentityUri } from "../../protocol/identity.ts";

/** A certificate authority (CA) whose certificate is in the cluster key file. */
export interface Authority {
  /** Eight hexadecimal digits, derived from the public key. */
  readonly id: string;
  /** Self-signed, in PEM. */
  readonly certificate: string;
  /** In ms since 1970. */
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

/**
 * The contents of `cluster.key`. To connect as the admin, pass `ca`, `cert` and `key` to
 * `tls.connect`.
 */
export interface ClusterKey {
  readonly clusterId: string;
  /**
   * The certificates of the trusted CAs: first the signing CA, then the previous CA, if there is
   * one.
   */
  readonly ca: readonly string[];
  /**
   * The admin's client certificate, in PEM. During a CA rotation, the cross certificate in `chain`
   * is appended.
   */
  readonly cert: string;
  /**
   * The private key of the signing CA, which is also the key for `cert`. The property is not
   * enumerable, so that it cannot be logged by accident.
   */
  readonly key: string;
  /** The CA that signs new certificates. */
  readonly signer: Authority;
  /**
   * The old CA during a CA rotation, and null at other times. `quorate key rotate` starts a
   * rotation, and the old CA stays trusted until `quorate key retire`.
   */
  readonly previous: Authority | null;
  /**
   * The cross certificate during a CA rotation, and "" at other times. It holds the new CA's public
   * key, signed by the previous CA. It is sent after a leaf certificate, so that a peer can verify
   * the leaf even if it trusts only the previous CA.
   */
  readonly chain: string;
}

/**
 * Thrown for an invalid cluster key file. The caller puts the file's name before the message, as in
 * "cluster.key is cut short". The message never includes the file's contents, which are secret.
 */
export class ClusterKeyError extends Error {
  override readonly name = "ClusterKeyError";
  readonly code = "clusterKey";
}

/** Loaded on first use, because loading `node:crypto` takes longer than a typical request. */
function crypto(): typeof import("node:crypto") {
  return process.getBuiltinModule("node:crypto");
}

/**
 * Returns the PEM blocks in `text` that have a label ending in `label`. For example, "PRIVATE KEY"
 * also matches "EC PRIVATE KEY". Indentation and carriage returns are removed. Returns null if any
 * block is incomplete, as in a file that is still being written.
 */
export function pemBlocks(text: string, label: string): string[] | null {
  const blocks: string[] = [];
  // Split the text first, because one regular expression for a whole block would take quadratic
  // time on some texts.
  for (const part of text.split(/-----BEGIN/u).slice(1)) {
    const blockLabel = /^ ([A-Z\d ]+)-----/u.exec(part)?.[1] ?? null;
    const endMarker = `-----END ${blockLabel ?? ""}-----`;
    const end = part.indexOf(endMarker);
    if (blockLabel === null || end < 0) return null;
    if (!blockLabel.endsWith(label)) continue;
    const lines = `-----BEGIN${part.slice(0, end)}${endMarker}`.split(/\n/u);
    blocks.push(`${lines.map((line) => line.trim()).join("\n")}\n`);
  }
  return blocks;
}

/** The id of the CA that has this public key, given as DER (SubjectPublicKeyInfo). */
export function authorityId(publicKey: Uint8Array): string {
  return crypto().createHash("sha256").update(publicKey).digest("hex").slice(0, 8);
}

/**
 * Parses the text of a cluster key. The PEM blocks may be in any order, and may have any line
 * endings. Text between blocks is ignored. Does not check whether the CAs have expired.
 * @throws ClusterKeyError
 */
export function parseClusterKey(text: string): ClusterKey {
  const { certificates, privateKey } = readBlocks(text);
  const publicKey = toDer(crypto().createPublicKey(privateKey));
  const matchesPrivateKey = (certificate: X509Certificate): boolean =>
    toDer(certificate.publicKey).equals(publicKey);
  const roots = certificates.filter((each) => each.ca && each.subject === each.issuer);
  const signer = roots.find(matchesPrivateKey);
  if (signer === undefined) {
    throw new ClusterKeyError("is not a cluster key: its private key belongs to none of its CAs");
  }
  const clusterId = parseAdminClusterId(signer);
  if (clusterId === null) {
    throw new ClusterKeyError("is not a cluster key: its CA has no name quorate://CLUSTER/admin");
  }
  const previous = roots.find((each) => !matchesPrivateKey(each));
  const crossCertificate = certificates.find(
    (each) => each.ca && matchesPrivateKey(each) && !roots.includes(each),
  );
  const admin = certificates.find((each) => !each.ca && matchesPrivateKey(each));
  const isConsistent =
    isSignedBy(signer, signer) &&
    (previous === undefined
      ? certificates.length === 1
      : certificates.length === 4 &&
        [previous, admin].every(
          (each) => each !== undefined && parseAdminClusterId(each) === clusterId,
        ) &&
        isSignedBy(crossCertificate, previous) &&
        isSignedBy(admin, signer));
  if (!isConsistent) throw new ClusterKeyError("is damaged: its certificates do not fit together");
  const chain = crossCertificate?.toString() ?? "";
  const parsed = {
    clusterId,
    ca: [signer, previous].flatMap((each) => each?.toString() ?? []),
    cert: (admin ?? signer).toString() + chain,
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    signer: toAuthority(signer),
    previous: previous === undefined ? null : toAuthority(previous),
    chain,
  };
  return Object.defineProperty(parsed, "key", { enumerable: false });
}

function readBlocks(text: string): { certificates: X509Certificate[]; privateKey: KeyObject } {
  if (text.includes('"quorate-credentials"')) {
    throw new ClusterKeyError("is not a cluster key: it holds a user's credentials");
  }
  const certificates = pemBlocks(text, "CERTIFICATE");
  const keys = pemBlocks(text, "PRIVATE KEY");
  if (certificates === null || keys === null) throw new ClusterKeyError("is cut short");
  const [key] = keys;
  if (key === undefined || keys.length > 1) {
    const keyCountText = keys.length === 0 ? "no private key" : "several private keys";
    throw new ClusterKeyError(`is not a cluster key: it has ${keyCountText}`);
  }
  const { X509Certificate, createPrivateKey } = crypto();
  try {
    const decoded = certificates.map((block) => new X509Certificate(block));
    // Force the lazy decoding of each public key and name, so that a damaged one fails here.
    for (const certificate of decoded) {
      toDer(certificate.publicKey);
      parseAdminClusterId(certificate);
    }
    return { certificates: decoded, privateKey: createPrivateKey(key) };
  } catch (cause) {
    throw new ClusterKeyError("is damaged: one of its PEM blocks cannot be decoded", { cause });
  }
}

function toDer(publicKey: KeyObject): Buffer {
  return publicKey.export({ type: "spki", format: "der" });
}

function isSignedBy(certificate: X509Certificate | undefined, issuer: X509Certificate): boolean {
  return certificate?.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

/** The cluster id in an admin certificate. Null if the certificate is not an admin's. */
function parseAdminClusterId({ subjectAltName = "" }: X509Certificate): string | null {
  const clusterId = parseIdentityUri(subjectAltName.replace(/^URI:/u, ""))?.clusterId;
  if (clusterId === undefined) return null;
  const isAdmin = subjectAltName === `URI:${identityUri({ kind: "admin", clusterId, name: "" })}`;
  return isAdmin ? clusterId : null;
}

function toAuthority(certificate: X509Certificate): Authority {
  return {
    id: authorityId(toDer(certificate.publicKey)),
    certificate: certificate.toString(),
    validFromMs: Date.parse(certificate.validFrom),
    expiresAtMs: Date.parse(certificate.validTo),
  };
}
