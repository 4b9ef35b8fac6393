import type { Identity } from "../../protocol/identity.ts";

/**
 * Certificates and a private key, as PEM text. To change them, create a new object instead of
 * modifying this one.
 */
export interface TlsMaterial {
  /** The trusted CA certificates. */
  readonly ca: string;
  /** This side's certificate, followed by any intermediate ones. A client may have none. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Certificate revocation lists. */
  readonly crl?: string | undefined;
  /**
   * Whether the operator supplied the CA, instead of Quorate generating it. Quorate's own
   * certificates name their holder in a `quorate://` URI. With an external CA, a certificate
   * without that URI identifies the user given by its common name.
   */
  readonly isExternal?: boolean | undefined;
}

/** How the connections of a node or a client use TLS 1.3 (docs/reference/protocol.md#tls). */
export interface TlsSetup {
  /**
   * The cluster that the other side's certificate must name. Only outgoing connections may pass
   * null. The cluster id in the handshake's hello message is then used.
   */
  readonly clusterId: string | null;
  /** Called for each new connection. Connections that get the same object share one TLS context. */
  material(): TlsMaterial;
  /**
   * Whether plaintext is allowed. If so, a listener also accepts plaintext connections, and an
   * outgoing connection falls back to plaintext if the server has no TLS. Default: no.
   */
  allowsPlaintext?(): boolean;
  /** For a listener that speaks HTTP: picks one of the client's ALPN names, or refuses them all. */
  chooseProtocol?(offered: readonly string[]): string | undefined;
  /** For a listener whose clients may lack TLS 1.3: also accepts 1.2, with forward-secret AEAD ciphers. */
  readonly allowsTls12?: boolean;
}

/** Why a certificate is not accepted. */
export type CertificateFailure =
  | "untrusted"
  | "expired"
  | "notYetValid"
  | "revoked"
  | "otherCluster"
  /** The certificate has no valid identity, or names the wrong node. */
  | "wrongIdentity";

/** Why two sides could not establish TLS. */
export type TlsFailure =
  /** This side rejected the server's certificate. */
  | CertificateFailure
  | "serverIsPlaintext"
  /** This side connected in plaintext. */
  | "tlsRequired"
  | "ownCertificateRejected";

/** The certificate that the other side of a stream presented. */
export type RemoteCertificate =
  | {
      readonly identity: Identity;
      /**
       * The DER-encoded certificate chain. It starts with the presented certificate, and ends with
       * the trusted CA.
       */
      readonly chain: readonly Uint8Array[];
    }
  | {
      readonly identity: null;
      readonly failure: CertificateFailure;
      /**
       * Detail for the error message: the TLS library's code, or what is wrong with the names in
       * the certificate.
       */
      readonly detail: string;
    };
