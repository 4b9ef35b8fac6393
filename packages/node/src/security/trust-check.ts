import crypto from "node:crypto";
import type { X509Certificate } from "node:crypto";
import { crlSerials } from "./crl-period.ts";
import type { TlsCredentials } from "./tls-identity.ts";

type Trust = Pick<TlsCredentials, "ca" | "crl">;

/** Whether a certificate that `before` accepted may be refused by `after`. */
export function losesTrust(before: Trust, after: Trust): boolean {
  const isNewList = (list: string): boolean => before.crl?.includes(list) !== true;
  return before.ca.some((ca) => !after.ca.includes(ca)) || after.crl?.some(isNewList) === true;
}

/**
 * Checks a chain that TLS once accepted against newer CAs and revocation lists. It only ever closes
 * connections, so it may err on that side: the next handshake decides.
 */
export class TrustCheck {
  readonly #authorities: readonly X509Certificate[];
  readonly #revoked: ReadonlySet<bigint>;

  constructor({ ca, crl = [] }: Trust) {
    this.#authorities = ca.map((pem) => new crypto.X509Certificate(pem));
    this.#revoked = new Set(crl.flatMap((list) => crlSerials(list)));
  }

  /** `chain` is DER, from the leaf upwards. The other side chose it, so every link is verified. */
  accepts(chain: readonly Uint8Array[]): boolean {
    const links = chain.map((der) => new crypto.X509Certificate(der));
    if (links.some((link) => this.#isRevoked(link))) return false;
    for (const [index, link] of links.entries()) {
      if (this.#authorities.some((authority) => hasIssued(authority, link))) return true;
      const issuer = links[index + 1];
      if (issuer === undefined || !hasIssued(issuer, link)) return false;
    }
    return false;
  }

  #isRevoked({ serialNumber }: X509Certificate): boolean {
    return this.#revoked.has(BigInt(`0x${serialNumber.replace("-", "")}`));
  }
}

function hasIssued(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
