import type { ConfigError } from "../config/config-error.ts";
import type { ExpiringCredential } from "./expiry.ts";

/** What a node presents and trusts, in PEM. They are options of `tls.createSecureContext`. */
export interface TlsCredentials {
  readonly ca: string[];
  /** The node's certificate, followed by any intermediate CAs. */
  readonly cert: string;
  readonly key: string;
  /** One revocation list per string, because Node.js reads only the first list in a string. */
  readonly crl?: string[];
}

/** What a node reports about its certificate. Times are in ms since 1970. */
export interface TlsInfo {
  /** The id of the CA that signed the node's certificate. */
  readonly signerId: string;
  /** The ids of the trusted CAs. */
  readonly trustedIds: readonly string[];
  readonly certificateExpiresAtMs: number;
  /** The earliest expiry time of any CA in the certificate's chain. */
  readonly caExpiresAtMs: number;
  /** The earliest expiry time of any revocation list. Null if there are no lists. */
  readonly crlExpiresAtMs: number | null;
}

/** A usable certificate. */
export interface TlsIdentity {
  readonly credentials: TlsCredentials;
  readonly facts: TlsInfo;
  readonly expiring: readonly ExpiringCredential[];
  /** Set if the node's own revocation lists name its certificate. */
  readonly revoked?: ConfigError;
}
