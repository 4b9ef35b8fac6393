import type { KeyObject, X509Certificate } from "node:crypto";

import {
  ClusterKeyError,
  isAuthority,
  isValidAt,
  parseClusterKey,
  pemBlocks,
} from "@quorate/wire/net";
import { parseIdentityUri } from "@quorate/wire";
import { type Credentials, createCredentials, credentialsError } from "./credentials.ts";

/**
 * Loads `node:crypto` on first use. The module is slow to load, and a client without TLS does not
 * need it.
 */
const crypto = (): typeof import("node:crypto") => process.getBuiltinModule("node:crypto");

function requirePemBlocks(text: string, label: string, source: string): string[] {
  const blocks = pemBlocks(text, label);
  if (blocks === null) throw credentialsError(source, "it is cut short; copy it again");
  return blocks;
}

/** @throws RequestError `invalid` unless `text` has at least one certificate, and all are intact. */
export function parsePemCertificates(text: string, source: string): X509Certificate[] {
  const blocks = requirePemBlocks(text, "CERTIFICATE", source);
  if (blocks.length === 0) throw credentialsError(source, "it contains no PEM certificate");
  return decode(source, () => blocks.map((block) => new (crypto().X509Certificate)(block)));
}

/** Also needed for a certificate's names, which Node.js decodes only when they are read. */
function decode<Value>(source: string, read: () => Value): Value {
  try {
    return read();
  } catch {
    throw credentialsError(source, "a certificate in it is damaged; copy it again");
  }
}

function parsePrivateKeys(text: string, source: string): { pem: string; key: KeyObject }[] {
  return requirePemBlocks(text, "PRIVATE KEY", source).map((pem) => {
    if (pem.includes("ENCRYPTED")) {
      throw credentialsError(source, "its private key is encrypted; decrypt it with openssl pkey");
    }
    try {
      return { pem, key: crypto().createPrivateKey(pem) };
    } catch {
      throw credentialsError(source, "its private key is damaged; copy it again");
    }
  });
}

/**
 * Parses the certificate's `quorate://` URI, which names a cluster and the certificate's holder.
 * Returns null if there is no such URI. The certificate is not verified.
 */
function claimedIdentity({ subjectAltName }: X509Certificate): ReturnType<typeof parseIdentityUri> {
  const uri = /(?:^|, )URI:(quorate:\/\/[^,]*)/u.exec(subjectAltName ?? "")?.[1];
  return uri === undefined ? null : parseIdentityUri(uri);
}

/**
 * Reads a PEM file as credentials. The file may hold:
 * - a cluster key, which is the cluster's CA with its private key, and grants admin access;
 * - CA certificates alone;
 * - CA certificates with a client's certificate and key.
 * @throws RequestError `invalid`.
 */
export function parsePemCredentials(text: string, source: string): Credentials {
  const certificates = parsePemCertificates(text, source);
  const caCertificates = certificates.filter((each) => isAuthority(each));
  if (caCertificates.length === 0) {
    throw credentialsError(source, "it has no CA certificate to verify the nodes with; append one");
  }
  const claimedIdentities = decode(source, () => certificates.map(claimedIdentity));
  const caOnlyFields = {
    clusterId: claimedIdentities.find((claim) => claim !== null)?.clusterId ?? null,
    endpoints: [],
    ca: caCertificates.join(""),
  };
  const [firstKey] = parsePrivateKeys(text, source);
  if (firstKey === undefined) return createCredentials(caOnlyFields);
  if (caCertificates.some((each) => each.checkPrivateKey(firstKey.key))) {
    return parseAdminCredentials(text, source);
  }
  const leaf = certificates.find((each) => each.checkPrivateKey(firstKey.key));
  if (leaf === undefined) {
    throw credentialsError(source, "its private key matches none of its certificates");
  }
  const intermediateCas = caCertificates.filter(({ issuer, subject }) => issuer !== subject);
  // An intermediate CA may have several certificates, such as an expired certificate and its
  // renewal. A node remembers only the first of these that the client sends, and later rechecks
  // that certificate's validity. So put the currently valid certificates first.
  intermediateCas.sort(
    (a, b) => Number(isValidAt(b, Date.now())) - Number(isValidAt(a, Date.now())),
  );
  return createCredentials({
    ...caOnlyFields,
    certificate: [leaf, ...intermediateCas].join(""),
    key: firstKey.pem,
  });
}

function parseAdminCredentials(text: string, source: string): Credentials {
  try {
    const { clusterId, ca, cert, key } = parseClusterKey(text);
    return createCredentials({ clusterId, endpoints: [], ca: ca.join(""), certificate: cert, key });
  } catch (error) {
    throw error instanceof ClusterKeyError
      ? credentialsError(source, `it ${error.message}`)
      : error;
  }
}

/**
 * Whether the credentials come from a cluster key, which is the case if their private key belongs
 * to one of their CA certificates.
 */
export function isClusterKey({ ca, key = "" }: Credentials): boolean {
  const [firstKey] = parsePrivateKeys(key, "the key");
  return (
    firstKey !== undefined &&
    parsePemCertificates(ca, "the CA").some((each) => each.checkPrivateKey(firstKey.key))
  );
}

/**
 * Checks that the certificates and the private key can be parsed, and that the key matches the
 * client's certificate. Otherwise these mistakes would show up as obscure TLS errors, or only at
 * the first connection.
 *
 * @throws RequestError `invalid`.
 */
export function validatePemCredentials(
  { ca, certificate, key }: Credentials,
  source: string,
): void {
  parsePemCertificates(ca, `${source}, ca`);
  if (certificate === undefined || key === undefined) return;
  const [leaf] = parsePemCertificates(certificate, `${source}, certificate`);
  const [firstKey] = parsePrivateKeys(key, source);
  if (firstKey === undefined) throw credentialsError(source, "its key is not a PEM private key");
  if (leaf?.checkPrivateKey(firstKey.key) !== true) {
    throw credentialsError(source, "its private key does not belong to its certificate");
  }
}
