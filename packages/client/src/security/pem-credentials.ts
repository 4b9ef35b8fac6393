import type { KeyObject, X509Certificate } from "node:crypto";

import {
  ClusterKeyError,
  isAuthority,
  isValidAt,
  parseClusterKey,
  pemBlocks,
} from "@quorate/wire/net";
import { parseIdentityUri } from "@quorate/wire";
import { type Credentials, credentialsOf, unusable } from "./credentials.ts";

/** Loaded on first use: a plaintext client does not need it, and it loads slowly. */
const crypto = (): typeof import("node:crypto") => process.getBuiltinModule("node:crypto");

function blocksOf(text: string, label: string, source: string): string[] {
  const blocks = pemBlocks(text, label);
  if (blocks === null) throw unusable(source, "it is cut short; copy it again");
  return blocks;
}

/** @throws RequestError `invalid` unless `text` has at least one certificate, and all are intact. */
export function certificatesIn(text: string, source: string): X509Certificate[] {
  const blocks = blocksOf(text, "CERTIFICATE", source);
  if (blocks.length === 0) throw unusable(source, "it contains no PEM certificate");
  try {
    return blocks.map((block) => new (crypto().X509Certificate)(block));
  } catch {
    throw unusable(source, "a certificate in it is damaged; copy it again");
  }
}

function keysIn(text: string, source: string): { pem: string; key: KeyObject }[] {
  return blocksOf(text, "PRIVATE KEY", source).map((pem) => {
    if (pem.includes("ENCRYPTED")) {
      throw unusable(source, "its private key is encrypted; decrypt it with openssl pkey");
    }
    try {
      return { pem, key: crypto().createPrivateKey(pem) };
    } catch {
      throw unusable(source, "its private key is damaged; copy it again");
    }
  });
}

/** The cluster and the kind of identity that a certificate claims, if it claims one. */
function claimOf({ subjectAltName }: X509Certificate): ReturnType<typeof parseIdentityUri> {
  const uri = /(?:^|, )URI:(quorate:\/\/[^,]*)/u.exec(subjectAltName ?? "")?.[1];
  return uri === undefined ? null : parseIdentityUri(uri);
}

/**
 * Reads a PEM file as credentials: a cluster key, CA certificates alone, or CA certificates with a
 * client's certificate and key.
 *
 * @throws RequestError `invalid`.
 */
export function credentialsInPem(text: string, source: string): Credentials {
  const certificates = certificatesIn(text, source);
  const authorities = certificates.filter((each) => isAuthority(each));
  if (authorities.length === 0) {
    throw unusable(source, "it has no CA certificate to verify the nodes with; append one");
  }
  const claims = certificates.map(claimOf);
  const trust = {
    clusterId: claims.find((claim) => claim !== null)?.clusterId ?? null,
    endpoints: [],
    ca: authorities.join(""),
  };
  const [first] = keysIn(text, source);
  if (first === undefined) return credentialsOf(trust);
  if (authorities.some((each) => each.checkPrivateKey(first.key))) return adminOf(text, source);
  const own = certificates.find((each) => each.checkPrivateKey(first.key));
  if (own === undefined) throw unusable(source, "its private key matches none of its certificates");
  const chain = authorities.filter(({ issuer, subject }) => issuer !== subject);
  // Of a CA's certificates, a node remembers only the first, and checks it again later.
  chain.sort((a, b) => Number(isValidAt(b, Date.now())) - Number(isValidAt(a, Date.now())));
  return credentialsOf({ ...trust, certificate: [own, ...chain].join(""), key: first.pem });
}

function adminOf(text: string, source: string): Credentials {
  try {
    const { clusterId, ca, cert, key } = parseClusterKey(text);
    return credentialsOf({ clusterId, endpoints: [], ca: ca.join(""), certificate: cert, key });
  } catch (error) {
    throw error instanceof ClusterKeyError ? unusable(source, `it ${error.message}`) : error;
  }
}

/** Whether the credentials hold the key of their own CA, as those from a cluster key do. */
export function isClusterKey({ ca, key = "" }: Credentials): boolean {
  const [own] = keysIn(key, "the key");
  return (
    own !== undefined && certificatesIn(ca, "the CA").some((each) => each.checkPrivateKey(own.key))
  );
}

/**
 * Finds the mistakes that TLS would report obscurely, or only at the first connection.
 *
 * @throws RequestError `invalid`.
 */
export function checkPem({ ca, certificate, key }: Credentials, source: string): void {
  certificatesIn(ca, `${source}, ca`);
  if (certificate === undefined || key === undefined) return;
  const [own] = certificatesIn(certificate, `${source}, certificate`);
  const [first] = keysIn(key, source);
  if (first === undefined) throw unusable(source, "its key is not a PEM private key");
  if (own?.checkPrivateKey(first.key) !== true) {
    throw unusable(source, "its private key does not belong to its certificate");
  }
}
