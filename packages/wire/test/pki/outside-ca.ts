/** A CA that is not Quorate's: an operator's own, or someone who signs with a key that should not. */
import "reflect-metadata";
import { createPrivateKey, createPublicKey, webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { newPrivateKey } from "../../src/pki/parties.ts";
import type {} from "../../src/pki/web-crypto.ts";

/** In PEM. */
export interface Signed {
  readonly cert: string;
  readonly key: string;
}

export interface Wanted {
  readonly name: string;
  /** Default: it signs itself. */
  readonly issuer?: Signed;
  readonly isCa?: boolean;
  /** In hexadecimal. Default: random. */
  readonly serial?: string;
  /** Its private key in PEM. Default: a new one. */
  readonly key?: string;
  readonly uris?: readonly string[];
  readonly usages?: readonly ("serverAuth" | "clientAuth")[];
  /** In days from now. Default: from yesterday, for ten years. */
  readonly days?: readonly [from: number, to: number];
}

export const DAY_MS = 86_400_000;

/** OpenSSL judges certificates by the real date. Whole seconds, as in a certificate. */
export const TODAY_MS: number = new Date().setMilliseconds(0);

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

type Algorithm = webcrypto.Algorithm & { readonly hash?: string; readonly saltLength?: number };

const inDays = (days: number): Date => new Date(TODAY_MS + days * DAY_MS);

function signingKeyOf(key: string, algorithm: Algorithm = ALGORITHM): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
  return webcrypto.subtle.importKey("pkcs8", der, algorithm, false, ["sign"]);
}

export async function sign(wanted: Wanted): Promise<Signed> {
  const { name, issuer, isCa = false, uris = [], usages = [], days = [-1, 3650] } = wanted;
  const { key = newPrivateKey(), serial } = wanted;
  const names = uris.map((value) => ({ type: "url", value }) as const);
  const purposes = usages.map((usage) => x509.ExtendedKeyUsage[usage]);
  const certificate = await x509.X509CertificateGenerator.create({
    ...(serial === undefined ? {} : { serialNumber: serial }),
    subject: `CN=${name}`,
    issuer: issuer === undefined ? `CN=${name}` : new x509.X509Certificate(issuer.cert).subjectName,
    notBefore: inDays(days[0]),
    notAfter: inDays(days[1]),
    publicKey: createPublicKey(key).export({ type: "spki", format: "der" }),
    signingKey: await signingKeyOf(issuer?.key ?? key),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(isCa, undefined, true),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      ...(purposes.length === 0 ? [] : [new x509.ExtendedKeyUsageExtension(purposes)]),
    ],
  });
  return { cert: `${certificate.toString("pem")}\n`, key };
}

/** A revocation list in PEM, valid between these days from now. */
export async function revocationList(
  issuer: Signed,
  revoked: readonly Signed[],
  days: readonly [from: number, to: number] = [-1, 60],
  algorithm: Algorithm = ALGORITHM,
): Promise<string> {
  const list = await x509.X509CrlGenerator.create({
    issuer: new x509.X509Certificate(issuer.cert).subjectName,
    thisUpdate: inDays(days[0]),
    nextUpdate: inDays(days[1]),
    entries: revoked.map(({ cert }) => ({
      serialNumber: new x509.X509Certificate(cert).serialNumber,
      revocationDate: inDays(days[0]),
    })),
    signingKey: await signingKeyOf(issuer.key, algorithm),
    signingAlgorithm: algorithm,
  });
  return `${x509.PemConverter.encode(list.rawData, "X509 CRL")}\n`;
}
