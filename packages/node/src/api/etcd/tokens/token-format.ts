/*
 * The format of the auth tokens of the etcd API. A token consists of base64url
 * parts, joined by dots:
 *
 * claims . signature . the issuing node's certificate in DER [. intermediate CAs]
 *
 * The claims are a JSON array of the fields of `Claims`: `[user, passwordVersion, origin,
 * expiresAtMs]`. The node signs the claims with its own TLS key. So no signing secret is
 * replicated, and a stolen backup does not help to forge a token (decision 37 in
 * docs/internals/decisions).
 */
import type { KeyObject } from "node:crypto";
import { createPrivateKey, sign, verify } from "node:crypto";
import type { OriginId } from "@quorate/wire";
import { pemBlocks } from "@quorate/wire/net";
import type { TlsCredentials } from "../../../security/tls-identity.ts";

/**
 * Prepended to the claims before signing. The same key signs both tokens and TLS handshakes, and
 * the data signed in a handshake never begins with this prefix. So a signature made for one purpose
 * cannot be reused for the other.
 */
const SIGNED_PREFIX = "quorate etcd token 1\0";
const TOKEN_MAX_LENGTH = 12 * 1024;
const CHAIN_CERTIFICATES_MAX = 5;

export interface Claims {
  readonly user: string;
  /** The password's version: the auth revision at which it was set. */
  readonly passwordVersion: number;
  /**
   * The id of the cluster's latest restore or recovery. Either operation can roll back the auth
   * revision, so `passwordVersion` alone might later match a different password.
   */
  readonly origin: OriginId | null;
  /** In ms since 1970. */
  readonly expiresAtMs: number;
}

/** A well-formed token. Nothing in it is verified. */
export interface ParsedToken {
  /** The issuing node's certificate, followed by any intermediate CAs. All are in DER. */
  readonly certificateChain: readonly Buffer[];
  /** The claims, if the holder of `publicKey` has signed them. */
  verifyClaims(publicKey: KeyObject): Claims | null;
}

export function signToken(claims: Claims, { cert, key }: TlsCredentials): string {
  const { user, passwordVersion, origin, expiresAtMs } = claims;
  const claimsJson = Buffer.from(JSON.stringify([user, passwordVersion, origin, expiresAtMs]));
  const privateKey = createPrivateKey(key);
  const signature = sign(digestAlgorithmFor(privateKey), signedPayload(claimsJson), privateKey);
  const chain = (pemBlocks(cert, "CERTIFICATE") ?? []).map((pem) =>
    Buffer.from(pem.replaceAll(/-----[^-]+-----/gu, ""), "base64"),
  );
  return [claimsJson, signature, ...chain].map((part) => part.toString("base64url")).join(".");
}

export function parseToken(token: string): ParsedToken | null {
  if (token.length > TOKEN_MAX_LENGTH || !/^[\w.-]+$/u.test(token)) return null;
  const parts = token.split(".");
  if (parts.length < 3 || parts.length > 2 + CHAIN_CERTIFICATES_MAX) return null;
  const [claimsJson, signature, ...chain] = parts.map((part) => Buffer.from(part, "base64url"));
  if (claimsJson === undefined || signature === undefined) return null;
  const verifyClaims = (publicKey: KeyObject): Claims | null => {
    if (!verify(digestAlgorithmFor(publicKey), signedPayload(claimsJson), publicKey, signature)) {
      return null;
    }
    const [user, version, origin, expiresAtMs] = JSON.parse(claimsJson.toString()) as [
      string,
      number,
      OriginId | null,
      number,
    ];
    return { user, passwordVersion: version, origin, expiresAtMs };
  };
  return { certificateChain: chain, verifyClaims };
}

function signedPayload(claims: Buffer): Buffer {
  return Buffer.concat([Buffer.from(SIGNED_PREFIX), claims]);
}

/** The digest algorithm to sign with. Null for EdDSA, which has one built in. */
function digestAlgorithmFor({ asymmetricKeyType: type }: KeyObject): string | null {
  return type === "ec" || type === "rsa" || type === "rsa-pss" ? "sha256" : null;
}
