import type { Credentials } from "./credentials.ts";

/** PEM text, its bytes, or the path of a PEM file, which is read again when it changes. */
export type PemSource = string | Uint8Array;

/** Certificates from your own certificate authority. */
export interface TlsOptions {
  /** The authorities that sign the nodes' certificates. */
  readonly ca: PemSource | readonly PemSource[];
  /** The client's certificate, followed by any intermediates. Not needed with a password. */
  readonly cert?: PemSource;
  /** The private key of `cert`. */
  readonly key?: PemSource;
}

/** How a client verifies the nodes and identifies itself. Without these it uses plaintext. */
export interface SecurityOptions {
  /**
   * The path of a credentials file or of a cluster key, or its contents. A file that was replaced
   * is read again for the next connection. False: none. Default: QUORATE_CREDENTIALS, unless `tls`
   * is given.
   */
  readonly credentials?: string | Uint8Array | Credentials | false;
  /** Instead of `credentials`. */
  readonly tls?: TlsOptions;
  /** The user name that goes with `password`. Default: the one in `credentials`. */
  readonly user?: string;
  /**
   * Used instead of a certificate. It is sent only to nodes that the CA in `credentials` or `tls`
   * verifies.
   */
  readonly password?: string;
}
