import type { X509Certificate } from "node:crypto";
import { elementsOf } from "./der.ts";

const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;
/** Object identifiers of X.509 extensions, DER-encoded in hexadecimal. */
const BASIC_CONSTRAINTS = "551d13";
const KEY_USAGE = "551d0f";
const NETSCAPE_TYPE = "6086480186f8420101";
const NETSCAPE_SSL_CA = 0x04;

/**
 * Whether OpenSSL would accept this certificate as a CA in its list of trusted certificates.
 * OpenSSL accepts any certificate that basicConstraints marks as a CA. It also accepts a
 * self-signed certificate without that extension, in three cases:
 * - The certificate is X.509 version 1.
 * - Its key usage allows signing certificates.
 * - Its Netscape certificate type is "SSL CA".
 * These three cases do not apply to a certificate that a peer presents. For such a certificate,
 * check `certificate.ca` instead of calling this function.
 */
export function isAuthority(certificate: X509Certificate): boolean {
  if (certificate.ca) return true;
  // Require a self-issued certificate. `checkIssued` also fails if the key usage lacks keyCertSign.
  if (!certificate.checkIssued(certificate)) return false;
  const [tbsCertificate] = elementsOf(elementsOf(certificate.raw)[0]?.content);
  const fields = elementsOf(tbsCertificate?.content);
  const [extensionList] = elementsOf(fields.find(({ tag }) => tag === EXTENSIONS_TAG)?.content);
  const extensions = new Map(
    elementsOf(extensionList?.content).map(({ content }) => {
      const parts = elementsOf(content);
      return [parts[0]?.content.toString("hex"), parts.at(-1)?.content];
    }),
  );
  if (extensions.has(BASIC_CONSTRAINTS)) return false;
  if (fields[0]?.tag !== VERSION_TAG || extensions.has(KEY_USAGE)) return true;
  // Skip byte 0: a DER bit string begins with the number of its unused bits.
  const types = elementsOf(extensions.get(NETSCAPE_TYPE))[0]?.content[1] ?? 0;
  return (types & NETSCAPE_SSL_CA) !== 0;
}

export function isValidAt({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs < Date.parse(validTo);
}
