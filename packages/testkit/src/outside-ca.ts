/**
 * Issues certificates for tests independently of Quorate, to imitate an operator's own CA or an
 * unauthorized signer.
 */
import "reflect-metadata";
import { createPrivateKey, createPublicKey, sign as signBytes, webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { elementsOf } from "@quorate/wire/net";
import { newPrivateKey } from "../../wire/src/pki/parties.ts";
import type {} from "../../wire/src/pki/web-crypto.ts";

/** A certificate and its private key, both in PEM. */
export interface CertificateAndKey {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateOptions {
  readonly name: string;
  /** Default: the certificate is self-signed. */
  readonly issuer?: CertificateAndKey;
  readonly isCa?: boolean;
  /**
   * Omits the basicConstraints extension, as some older root CAs do. The value says what the
   * certificate has instead: nothing, a key usage, Netscape's CA extension, or the X.509 version 1
   * format.
   */
  readonly insteadOfBasicConstraints?:
    | "nothing"
    | "keyCertSign"
    | "digitalSignature"
    | "netscapeCa"
    | "version1";
  /** In hexadecimal. Default: random. */
  readonly serial?: string;
  /** The certificate's private key in PEM. Default: a newly generated key. */
  readonly key?: string;
  readonly uris?: readonly string[];
  readonly usages?: readonly ("serverAuth" | "clientAuth")[];
  /** The validity period, in days from now. Default: from yesterday, for ten years. */
  readonly validityDays?: readonly [from: number, to: number];
}

export const DAY_MS = 86_400_000;

/**
 * The real current time, because OpenSSL validates certificates against it. Truncated to whole
 * seconds, like the dates in a certificate.
 */
export const REAL_NOW_MS: number = new Date().setMilliseconds(0);

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

type Algorithm = webcrypto.Algorithm & { readonly hash?: string; readonly saltLength?: number };

const daysFromNow = (days: number): Date => new Date(REAL_NOW_MS + days * DAY_MS);

function importSigningKey(
  key: string,
  algorithm: Algorithm = ALGORITHM,
): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
  return webcrypto.subtle.importKey("pkcs8", der, algorithm, false, ["sign"]);
}

export async function issueTestCertificate(
  options: CertificateOptions,
): Promise<CertificateAndKey> {
  const { name, issuer, isCa = false, uris = [], usages = [], validityDays = [-1, 3650] } = options;
  const { key = newPrivateKey(), serial } = options;
  const subjectAltNames = uris.map((value) => ({ type: "url", value }) as const);
  const purposes = usages.map((usage) => x509.ExtendedKeyUsage[usage]);
  const certificate = await x509.X509CertificateGenerator.create({
    ...(serial === undefined ? {} : { serialNumber: serial }),
    subject: `CN=${name}`,
    issuer: issuer === undefined ? `CN=${name}` : new x509.X509Certificate(issuer.cert).subjectName,
    notBefore: daysFromNow(validityDays[0]),
    notAfter: daysFromNow(validityDays[1]),
    publicKey: createPublicKey(key).export({ type: "spki", format: "der" }),
    signingKey: await importSigningKey(issuer?.key ?? key),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...constraintExtensions(isCa, options.insteadOfBasicConstraints),
      ...(subjectAltNames.length === 0
        ? []
        : [new x509.SubjectAlternativeNameExtension(subjectAltNames)]),
      ...(purposes.length === 0 ? [] : [new x509.ExtendedKeyUsageExtension(purposes)]),
    ],
  });
  const der = Buffer.from(certificate.rawData);
  const signed =
    options.insteadOfBasicConstraints === "version1" ? asVersion1(der, issuer?.key ?? key) : der;
  return { cert: `${x509.PemConverter.encode(new Uint8Array(signed), "CERTIFICATE")}\n`, key };
}

function constraintExtensions(
  isCa: boolean,
  insteadOfBasicConstraints: CertificateOptions["insteadOfBasicConstraints"],
): x509.Extension[] {
  if (insteadOfBasicConstraints === undefined) {
    return [new x509.BasicConstraintsExtension(isCa, undefined, true)];
  }
  if (insteadOfBasicConstraints === "nothing" || insteadOfBasicConstraints === "version1") {
    return [];
  }
  if (insteadOfBasicConstraints !== "netscapeCa") {
    return [new x509.KeyUsagesExtension(x509.KeyUsageFlags[insteadOfBasicConstraints])];
  }
  return [new x509.Extension("2.16.840.1.113730.1.1", false, Uint8Array.of(3, 2, 2, 4))];
}

/**
 * Rewrites a certificate as X.509 version 1, which the x509 library cannot issue: removes the
 * version field and the extensions, and signs it again.
 */
function asVersion1(der: Buffer, key: string): Buffer {
  const encodeDerElement = (tag: number, ...parts: Buffer[]): Buffer => {
    const size = Buffer.concat(parts).length;
    const length = size < 128 ? [size] : size < 256 ? [0x81, size] : [0x82, size >> 8, size & 255];
    return Buffer.concat([Buffer.of(tag, ...length), ...parts]);
  };
  const [signedBody, algorithm] = elementsOf(elementsOf(der)[0]?.content);
  const fields = elementsOf(signedBody?.content).filter(({ tag }) => tag < 0xa0);
  const body = encodeDerElement(0x30, ...fields.map(({ encoded }) => encoded));
  const signature = encodeDerElement(0x03, Buffer.of(0), signBytes("sha256", body, key));
  return encodeDerElement(0x30, body, algorithm?.encoded ?? Buffer.alloc(0), signature);
}

/**
 * Creates a certificate revocation list in PEM. `validityDays` is its validity period, in days from
 * now.
 */
export async function revocationList(
  issuer: CertificateAndKey,
  revoked: readonly CertificateAndKey[],
  validityDays: readonly [from: number, to: number] = [-1, 60],
  algorithm: Algorithm = ALGORITHM,
): Promise<string> {
  const list = await x509.X509CrlGenerator.create({
    issuer: new x509.X509Certificate(issuer.cert).subjectName,
    thisUpdate: daysFromNow(validityDays[0]),
    nextUpdate: daysFromNow(validityDays[1]),
    entries: revoked.map(({ cert }) => ({
      serialNumber: new x509.X509Certificate(cert).serialNumber,
      revocationDate: daysFromNow(validityDays[0]),
    })),
    signingKey: await importSigningKey(issuer.key, algorithm),
    signingAlgorithm: algorithm,
  });
  return `${x509.PemConverter.encode(list.rawData, "X509 CRL")}\n`;
}
