import crypto from "node:crypto";
import type { X509Certificate } from "node:crypto";
import { RevocationList } from "./revocation-list.ts";
import type { TlsCredentials } from "./tls-identity.ts";

type Trust = Pick<TlsCredentials, "ca" | "crl">;

/** Whether a certificate that `before` accepted may be refused by `after`. */
export function losesTrust(before: Trust, after: Trust): boolean {
  const isNewList = (list: string): boolean => before.crl?.includes(list) !== true;
  return before.ca.some((ca) => !after.ca.includes(ca)) || after.crl?.some(isNewList) === true;
}

/**
 * Checks a chain outside a handshake: that of an open connection after the CAs or the revocation lists
 * have changed, or that of a token. It must agree with TLS, or it closes connections that TLS accepts.
 */
export class TrustCheck {
  readonly #authorities: readonly X509Certificate[];
  readonly #lists: readonly RevocationList[];
  readonly #isInForce = new Map<X509Certificate, boolean>();

  constructor({ ca, crl = [] }: Trust) {
    this.#authorities = ca.map((pem) => new crypto.X509Certificate(pem));
    this.#lists = crl.map((pem) => new RevocationList(pem));
  }

  /** `chain` is DER, from the leaf upwards. The other side chose it, so every link is verified. */
  accepts(chain: readonly Uint8Array[]): boolean {
    return this.#acceptsLinks(chain.map((der) => new crypto.X509Certificate(der)));
  }

  /** Checks from the top, so that the lists are only ever compared with trusted CAs. */
  #acceptsLinks([link, ...above]: readonly X509Certificate[]): boolean {
    if (link === undefined) return false;
    const vouches = (ca: X509Certificate): boolean =>
      hasIssued(ca, link) && this.#trusts(ca) && !this.#isRevoked(link, ca);
    if (this.#authorities.some(vouches)) return true;
    const [issuer] = above;
    if (issuer === undefined || !hasIssued(issuer, link)) return false;
    return this.#acceptsLinks(above) && !this.#isRevoked(link, issuer);
  }

  /** `tls-ca` may also hold intermediate CAs, which their own issuers can revoke. */
  #trusts(authority: X509Certificate): boolean {
    if (this.#lists.length === 0) return true;
    const known = this.#isInForce.get(authority);
    if (known !== undefined) return known;
    // This ends the recursion at a root, and at CAs that have signed each other.
    this.#isInForce.set(authority, true);
    const issuers = this.#authorities.filter((ca) => hasIssued(ca, authority));
    const isInForce =
      issuers.length === 0 ||
      issuers.some((ca) => this.#trusts(ca) && !this.#isRevoked(authority, ca));
    this.#isInForce.set(authority, isInForce);
    return isInForce;
  }

  /**
   * A CA's list has its name and its signature, because two CAs may share a name or a key. If no list
   * has both, either one counts, so that a revocation is never missed.
   */
  #isRevoked(certificate: X509Certificate, issuer: X509Certificate): boolean {
    const hasSerial = (list: RevocationList): boolean => list.hasSerialOf(certificate);
    if (!this.#lists.some(hasSerial)) return false;
    const named = this.#lists.filter((list) => list.hasIssuerNameOf(certificate));
    const signed = this.#lists.filter((list) => list.isSignedBy(issuer));
    const own = named.filter((list) => signed.includes(list));
    return (own.length > 0 ? own : [...named, ...signed]).some(hasSerial);
  }
}

function hasIssued(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
