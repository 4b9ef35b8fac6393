/* Checks a certificate from the operator's own CA (docs/guides/certificates.md). */
import type { KeyObject, X509Certificate } from "node:crypto";
import crypto from "node:crypto";
import { identityUri, nameOfMember } from "@quorate/wire";
import { authorityId, isAuthority, isValidAt, pemBlocks } from "@quorate/wire/net";
import { assert } from "../raft/index.ts";
import type { ExpiringCredential } from "./expiry.ts";
import { formatTime } from "./expiry.ts";
import type { CertificateHolder } from "./own-certificate.ts";
import { crlValidityPeriod } from "./revocation-list.ts";
import type { TlsFile } from "./tls-files.ts";
import { fileError } from "./tls-files.ts";
import type { TlsCredentials, TlsIdentity } from "./tls-identity.ts";
import { trialHandshake } from "./trial-handshake.ts";

/** OpenSSL's reasons for refusing a certificate: the file at fault, the problem and the remedy. */
const PROBLEMS_BY_OPENSSL_CODE: Readonly<
  Record<string, readonly [TlsFile["setting"], string, string]>
> = {
  INVALID_PURPOSE: [
    "tls-cert",
    "cannot be used by both a server and a client",
    "a certificate with the extended key usages serverAuth and clientAuth",
  ],
  UNABLE_TO_GET_CRL: [
    "tls-crl",
    "lacks the list of a CA in this node's chain",
    "one list for each CA, even if it is empty",
  ],
  CRL_HAS_EXPIRED: ["tls-crl", "has expired", "a current list from your CA"],
  CRL_NOT_YET_VALID: ["tls-crl", "is not valid yet", "correct the clock"],
  CRL_SIGNATURE_FAILURE: ["tls-crl", "has an invalid signature", "a current list from your CA"],
  ERR_CRYPTO_OPERATION_FAILED: ["tls-crl", "cannot be decoded", "a current list from your CA"],
};

/**
 * Loads and validates the node's certificate files. A revoked certificate does not throw, and is
 * reported in the result's `revoked`.
 *
 * @throws ConfigError if peers that trust the same CAs would reject this node for any other reason.
 */
export async function checkExternalCertificate(
  [certFile, keyFile, caFile, crlFile]: readonly TlsFile[],
  holder: CertificateHolder,
  nowMs: number,
): Promise<TlsIdentity> {
  assert(
    certFile !== undefined && keyFile !== undefined && caFile !== undefined,
    "a file is unread",
  );
  const presentedChain = parseCertificates(certFile);
  const trustedCas = parseCertificates(caFile);
  const [leaf] = presentedChain;
  const key = parsePrivateKey(keyFile);
  if (!leaf.checkPrivateKey(key)) {
    const problem = `is not the key of the first certificate in ${certFile.path}`;
    throw fileError(keyFile, problem, "a certificate and the key that it was issued for");
  }
  checkNodeIdentityUri(certFile, leaf, holder);
  const issuers = findIssuerChain(leaf, [...trustedCas, ...presentedChain.slice(1)], nowMs);
  const [signer] = issuers;
  if (signer === undefined || !issuers.some((each) => trustedCas.includes(each) && isRoot(each))) {
    const remedy = "put the root CA in tls-ca, and intermediate CAs after the node's certificate";
    throw fileError(certFile, `does not lead to a root CA in ${caFile.path}`, remedy);
  }
  const fileOf = (each: X509Certificate): TlsFile =>
    trustedCas.includes(each) ? caFile : certFile;
  for (const each of [leaf, ...issuers]) checkValidityPeriod(fileOf(each), each, nowMs);
  const credentials: TlsCredentials = {
    ca: trustedCas.map(String),
    // Put currently valid certificates first. If the chain has several certificates for the same
    // CA, a peer remembers only the first one. The peer uses the remembered certificate whenever it
    // rechecks that an open connection is still trusted.
    cert: presentedChain
      .filter(({ validTo }) => Date.parse(validTo) > nowMs)
      .toSorted((a, b) => Number(isValidAt(b, nowMs)) - Number(isValidAt(a, nowMs)))
      .join(""),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
    ...(crlFile === undefined ? {} : { crl: parsePemBlocks(crlFile, "X509 CRL") }),
  };
  const revocation = await checkHandshake(credentials, certFile, crlFile);
  const leafExpiry = expiryOf(certFile, leaf);
  const caExpiries = issuers.map((each) => expiryOf(fileOf(each), each));
  const crlExpiries = (credentials.crl ?? []).flatMap((list): ExpiringCredential[] => {
    const period = crlValidityPeriod(list);
    const subject = `a revocation list in ${crlFile?.path}`;
    const remedy = "replace it, because an expired list refuses every certificate";
    return period === null ? [] : [{ kind: "crl", subject, remedy, ...period }];
  });
  const idsAndExpiryTimes = {
    signerId: caIdOf(signer),
    trustedIds: decode(caFile, () => trustedCas.map(caIdOf)),
    certificateExpiresAtMs: leafExpiry.expiresAtMs,
    caExpiresAtMs: earliestExpiry(caExpiries),
    crlExpiresAtMs: crlExpiries.length === 0 ? null : earliestExpiry(crlExpiries),
  };
  return {
    credentials,
    facts: idsAndExpiryTimes,
    expiring: [leafExpiry, ...caExpiries, ...crlExpiries],
    ...revocation,
  };
}

/**
 * Tests the credentials in an in-memory TLS handshake of the node with itself. If the certificate
 * is revoked, returns the error in `revoked`. Throws for any other failure.
 */
async function checkHandshake(
  credentials: TlsCredentials,
  certFile: TlsFile,
  crlFile: TlsFile = certFile,
): Promise<Pick<TlsIdentity, "revoked">> {
  const opensslCode = await trialHandshake(credentials);
  if (opensslCode === null) return {};
  if (opensslCode === "CERT_REVOKED") {
    return { revoked: fileError(certFile, "is revoked by tls-crl", "a new certificate") };
  }
  const [setting, problem, remedy] = PROBLEMS_BY_OPENSSL_CODE[opensslCode] ?? [
    "tls-cert",
    `is refused in a TLS 1.3 handshake (${opensslCode})`,
    "see the requirements in docs/guides/certificates.md",
  ];
  throw fileError(setting === "tls-crl" ? crlFile : certFile, problem, remedy);
}

function expiryOf({ path }: TlsFile, certificate: X509Certificate): ExpiringCredential {
  return {
    kind: isAuthority(certificate) ? "ca" : "certificate",
    subject: `${isAuthority(certificate) ? `CA ${caIdOf(certificate)}` : "the certificate"} in ${path}`,
    remedy: "replace it",
    validFromMs: Date.parse(certificate.validFrom),
    expiresAtMs: Date.parse(certificate.validTo),
  };
}

function earliestExpiry(expiring: readonly ExpiringCredential[]): number {
  return Math.min(...expiring.map(({ expiresAtMs }) => expiresAtMs));
}

function parsePemBlocks(file: TlsFile, label: string): [string, ...string[]] {
  const blocks = pemBlocks(file.text, label);
  if (blocks === null) throw fileError(file, "is cut short", "copy it again");
  const [first, ...rest] = blocks;
  if (first === undefined) throw fileError(file, `has no ${label} block`, "the path of a PEM file");
  return [first, ...rest];
}

function parseCertificates(file: TlsFile): [X509Certificate, ...X509Certificate[]] {
  const [first, ...rest] = parsePemBlocks(file, "CERTIFICATE");
  const parse = (block: string): X509Certificate =>
    decode(file, () => new crypto.X509Certificate(block));
  return [parse(first), ...rest.map(parse)];
}

/** Also needed for a certificate's names and key, which Node.js decodes only when they are read. */
function decode<Value>(file: TlsFile, read: () => Value): Value {
  try {
    return read();
  } catch {
    throw damagedError(file);
  }
}

function damagedError(file: TlsFile): Error {
  return fileError(file, "has a certificate that cannot be decoded", "copy it again");
}

function parsePrivateKey(file: TlsFile): KeyObject {
  const [block] = parsePemBlocks(file, "PRIVATE KEY");
  if (block.includes("ENCRYPTED")) {
    throw fileError(file, "is encrypted", "remove its passphrase with openssl pkey");
  }
  try {
    return crypto.createPrivateKey(block);
  } catch {
    throw fileError(file, "has a key that cannot be decoded", "copy it again");
  }
}

function checkNodeIdentityUri(
  file: TlsFile,
  leaf: X509Certificate,
  { nodeId, clusterId }: CertificateHolder,
): void {
  const uriOf = (name: string): string => identityUri({ kind: "node", clusterId, name });
  const uris = decode(file, () => leaf.subjectAltName ?? "")
    .split(", ")
    .filter((name) => /^URI:"?quorate:/u.test(name))
    .map((name) => name.slice("URI:".length));
  const expectedUri = uriOf(nameOfMember(nodeId));
  if (uris.length === 1 && (uris[0] === expectedUri || uris[0] === uriOf(nodeId))) return;
  const problem = uris.length === 0 ? "has no quorate:// name" : `is for ${uris.join(" and ")}`;
  const remedy = `a certificate whose only quorate:// name is URI:${expectedUri} (subjectAltName)`;
  throw fileError(file, problem, remedy);
}

/**
 * Returns the certificate's issuer, that CA's issuer, and so on up to the root. If several
 * candidates match, prefers one that is valid now, as OpenSSL does.
 */
function findIssuerChain(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
  nowMs: number,
): X509Certificate[] {
  const issuers = candidates.filter(
    (each) => certificate.checkIssued(each) && certificate.verify(each.publicKey),
  );
  const issuer = issuers.find((each) => isValidAt(each, nowMs)) ?? issuers[0];
  if (issuer === undefined) return [];
  const remainingCandidates = candidates.filter((each) => each !== issuer);
  return isRoot(issuer)
    ? [issuer]
    : [issuer, ...findIssuerChain(issuer, remainingCandidates, nowMs)];
}

function isRoot(certificate: X509Certificate): boolean {
  return certificate.checkIssued(certificate);
}

function checkValidityPeriod(file: TlsFile, certificate: X509Certificate, nowMs: number): void {
  const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  if (fromMs <= nowMs && nowMs < toMs) return;
  if (Number.isNaN(fromMs + toMs)) throw damagedError(file);
  const certificateKind = isAuthority(certificate) ? "a CA" : "a certificate";
  const validityText =
    nowMs < fromMs ? `is valid only from ${formatTime(fromMs)}` : `expired on ${formatTime(toMs)}`;
  const problem = `has ${certificateKind} that ${validityText}`;
  throw fileError(file, problem, "a current certificate, or correct the clock");
}

function caIdOf({ publicKey }: X509Certificate): string {
  return authorityId(publicKey.export({ type: "spki", format: "der" }));
}
