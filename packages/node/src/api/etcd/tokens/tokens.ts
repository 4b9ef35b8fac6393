import { hash, X509Certificate } from "node:crypto";
import type { NodeId, OriginId, Principal } from "@quorate/wire";
import { nameOfMember, parseIdentityUri } from "@quorate/wire";
import type { NodeTls } from "../../../security/port-security.ts";
import type { TlsCredentials } from "../../../security/tls-identity.ts";
import { CertificateChainVerifier } from "../../../security/certificate-chain-verifier.ts";
import type { Claims } from "./token-format.ts";
import { parseToken, signToken } from "./token-format.ts";

/**
 * A token lasts two hours, so that it is still usable on a member whose clock is an hour ahead of
 * the issuer's.
 */
export const TOKEN_LIFETIME_MS: number = 2 * 3_600_000;
/**
 * A node keeps accepting an expired token as long as the token is used on that node at least this
 * often, as in etcd. This is needed because some clients never log in again.
 */
export const TOKEN_IDLE_MS = 300_000;
/**
 * The cache stores each token's digest instead of its text, so a full cache takes about 2 MiB
 * regardless of token length.
 */
const CACHED_TOKENS_MAX = 4096;

export interface TokensOptions {
  readonly clusterId: string;
  readonly tls: Pick<NodeTls, "current">;
  readonly members: () => readonly NodeId[];
  /** The unique id that the cluster got at its creation. A restore or recovery changes it. */
  readonly origin: () => OriginId | null;
  /** Returns the wall-clock time, in milliseconds since the Unix epoch. */
  readonly wallMs: () => number;
}

interface VerifiedToken extends Claims {
  readonly principal: Principal;
  /** The name of the node that signed the token. */
  readonly issuer: string;
  /** The earliest expiry time among the certificates in the token's chain. */
  readonly chainExpiresAtMs: number;
  /**
   * The TLS credentials that the token was verified against. When the node loads new credentials,
   * the token is verified again, since the CAs or revocation lists may have changed.
   */
  readonly verifiedWithCredentials: TlsCredentials;
  /**
   * The next time at which a trusted CA certificate becomes valid or expires. After that time, the
   * token must be verified again.
   */
  readonly recheckAtMs: number;
  lastUsedAtMs: number;
}

/**
 * Issues and verifies the auth tokens of etcd's API. A token proves only that its holder once knew
 * the user's password. The access policy checks at every request that the password has not changed
 * since.
 */
export class Tokens {
  readonly #options: TokensOptions;
  /**
   * Verified tokens, keyed by their SHA-256 digest. Ordered roughly from least to most recently
   * used.
   */
  readonly #cache = new Map<string, VerifiedToken>();
  readonly #chainVerifiers = new WeakMap<TlsCredentials, CertificateChainVerifier>();
  /** Caches the latest digest, because each RPC looks up its token several times in a row. */
  #lastDigest = { token: "", digest: "" };

  constructor(options: TokensOptions) {
    this.#options = options;
  }

  issue(user: string, passwordVersion: number): string {
    const { tls, origin, wallMs } = this.#options;
    const expiresAtMs = Math.round(wallMs() + TOKEN_LIFETIME_MS);
    return signToken(
      { user, passwordVersion: passwordVersion, origin: origin(), expiresAtMs },
      tls.current,
    );
  }

  /** Whether {@link principalOf} can resolve the token without verifying its signature. */
  isCached(token: string): boolean {
    return this.#isVerificationCurrent(
      this.#cache.get(this.#digestOf(token)),
      this.#options.wallMs(),
    );
  }

  /**
   * Returns the token's user, or null if the token is invalid. A valid token has not expired, and
   * was issued by a current member after the cluster's last restore or recovery.
   */
  principalOf(token: string): Principal | null {
    const { members, origin, wallMs } = this.#options;
    const nowMs = wallMs();
    const digest = this.#digestOf(token);
    const cached = this.#cache.get(digest);
    const verified =
      cached !== undefined && this.#isVerificationCurrent(cached, nowMs)
        ? cached
        : this.#verify(token, nowMs);
    const isInUse = cached !== undefined && nowMs - cached.lastUsedAtMs < TOKEN_IDLE_MS;
    const isValid =
      verified !== null &&
      (nowMs < verified.expiresAtMs || isInUse) &&
      nowMs < verified.chainExpiresAtMs &&
      verified.origin === origin() &&
      members().some((id) => id === verified.issuer || nameOfMember(id) === verified.issuer);
    if (!isValid) {
      this.#cache.delete(digest);
      return null;
    }
    if (verified !== cached || nowMs - verified.lastUsedAtMs > 1000) {
      this.#cacheAsJustUsed(digest, verified, nowMs);
    }
    return verified.principal;
  }

  #isVerificationCurrent(cached: VerifiedToken | undefined, nowMs: number): boolean {
    return (
      cached?.verifiedWithCredentials === this.#options.tls.current && nowMs < cached.recheckAtMs
    );
  }

  #digestOf(token: string): string {
    if (token !== this.#lastDigest.token) {
      this.#lastDigest = { token, digest: hash("sha256", token, "base64") };
    }
    return this.#lastDigest.digest;
  }

  #cacheAsJustUsed(digest: string, verified: VerifiedToken, nowMs: number): void {
    verified.lastUsedAtMs = nowMs;
    this.#cache.delete(digest);
    this.#cache.set(digest, verified);
    if (this.#cache.size <= CACHED_TOKENS_MAX) return;
    const [oldest = ""] = this.#cache.keys();
    this.#cache.delete(oldest);
  }

  #verify(token: string, nowMs: number): VerifiedToken | null {
    const { tls, clusterId } = this.#options;
    const parsed = parseToken(token);
    if (parsed === null) return null;
    const verifiedWithCredentials = tls.current;
    try {
      const certificates = parsed.certificateChain.map((der) => new X509Certificate(der));
      const [leaf] = certificates;
      const issuer = leaf === undefined ? null : nodeNameInCertificate(leaf, clusterId);
      if (leaf === undefined || issuer === null) return null;
      if (certificates.some(({ validFrom }) => nowMs < Date.parse(validFrom))) return null;
      const chainVerifier = this.#chainVerifierFor(verifiedWithCredentials);
      if (!chainVerifier.accepts(parsed.certificateChain, nowMs)) return null;
      const claims = parsed.verifyClaims(leaf.publicKey);
      if (claims === null) return null;
      const credential = { kind: "password", version: claims.passwordVersion } as const;
      const principal = { kind: "user", name: claims.user, credential } as const;
      const chainExpiresAtMs = Math.min(...certificates.map(({ validTo }) => Date.parse(validTo)));
      const times = {
        chainExpiresAtMs,
        recheckAtMs: chainVerifier.nextValidityChangeMs(nowMs),
        lastUsedAtMs: nowMs,
      };
      return { ...claims, principal, issuer, verifiedWithCredentials, ...times };
    } catch {
      // OpenSSL throws on a malformed certificate or signature. Any client can send one, so treat
      // it as an invalid token.
      return null;
    }
  }

  #chainVerifierFor(credentials: TlsCredentials): CertificateChainVerifier {
    const chainVerifier =
      this.#chainVerifiers.get(credentials) ?? new CertificateChainVerifier(credentials);
    this.#chainVerifiers.set(credentials, chainVerifier);
    return chainVerifier;
  }
}

/**
 * The name of the node that a certificate identifies, or null if it is not a node of this cluster.
 * As in a TLS handshake, the certificate must have exactly one `quorate://` name.
 */
function nodeNameInCertificate(
  { subjectAltName = "" }: X509Certificate,
  clusterId: string,
): string | null {
  const uris = subjectAltName.split(", ").filter((name) => /^URI:"?quorate:/iu.test(name));
  const identity = uris.length === 1 ? parseIdentityUri(uris[0]?.slice(4) ?? "") : null;
  return identity?.kind === "node" && identity.clusterId === clusterId ? identity.name : null;
}
