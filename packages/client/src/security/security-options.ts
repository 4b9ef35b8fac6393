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
   * A credentials file or a cluster key file, given as a path or as the file's contents. If the
   * file is replaced, it is read again for the next connection. Pass `false` to use no credentials.
   * Default: the environment variable QUORATE_CREDENTIALS, unless `tls` is given.
   */
  readonly credentials?: string | Uint8Array | Credentials | false;
  /** Your own certificates, as an alternative to `credentials`. */
  readonly tls?: TlsOptions;
  /** The user name that goes with `password`. Default: the one in `credentials`. */
  readonly user?: string;
  /**
   * Authenticates the client instead of a client certificate. The password is sent to a node only
   * after the node's certificate has been verified against the CA in `credentials` or `tls`.
   */
  readonly password?: string;
}
