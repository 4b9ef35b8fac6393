/* TLS on the operating system's sockets. */
import { isIP, Socket } from "node:net";
import type {
  DetailedPeerCertificate,
  SecureContext,
  SecureContextOptions,
  Server,
  TlsOptions,
  TLSSocket,
} from "node:tls";

import { isAccessName } from "../../protocol/access.ts";
import { parseIdentityUri, plainSerial } from "../../protocol/identity.ts";
import type { Address } from "../address.ts";
import type { SecureDial } from "../network-stack.ts";
import {
  certificateProblemFromCode,
  plaintextServerError,
  serverCertificateError,
  unusableCertificateError,
} from "./tls-refusals.ts";
import type { RemoteCertificate, TlsMaterial, TlsSetup } from "./tls-setup.ts";

/** Loaded on first use, because loading `node:tls` takes as long as a whole short CLI command. */
export const tlsModule = (): typeof import("node:tls") => process.getBuiltinModule("node:tls");

/** OpenSSL's SSL_OP_NO_TICKET. Without tickets or a session cache, no session can be resumed. */
const NO_TICKET = 0x4000;

/**
 * OpenSSL's SSL_OP_NO_RENEGOTIATION. It stops a client from switching certificates after its
 * connection was accepted.
 */
const NO_RENEGOTIATION = 0x4000_0000;

/**
 * Restricts TLS 1.2 to what TLS 1.3 guarantees: forward secrecy, AEAD and no renegotiation. The
 * cipher list does not affect TLS 1.3.
 */
const TLS_12_OPTIONS: SecureContextOptions = {
  minVersion: "TLSv1.2",
  ciphers: "ECDHE+AESGCM:ECDHE+CHACHA20",
  secureOptions: NO_TICKET | NO_RENEGOTIATION,
};

/** Matches the errors that the TLS library reports when the server replies in plaintext. */
const PLAINTEXT_REPLY_ERROR_PATTERN =
  /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|InvalidContentType/iu;

/**
 * Error codes for a certificate chain that cannot be verified. Deno reports them only in
 * `error.code`, not in `authorizationError`.
 */
const UNVERIFIED_CHAIN_CODE_PATTERN =
  /^(?:CERT_|DEPTH_ZERO_|SELF_SIGNED_|UNABLE_TO_|INVALID_PURPOSE$)/u;

const CHAIN_LENGTH_MAX = 10;

/**
 * TLS contexts are cached, because creating one parses every certificate, which costs as much as a
 * handshake.
 */
const contexts = new WeakMap<TlsMaterial, SecureContext>();

function toContextOptions({ ca, cert, key, crl }: TlsMaterial): SecureContextOptions {
  // Split the revocation lists, because Node.js reads only the first one in a string.
  const revocationLists =
    crl?.match(/-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/gu) ?? crl;
  // Wrap `ca` in an array. If it were passed as a plain string and were empty, Node.js would trust
  // the public CAs.
  return { ca: [ca], cert, key, crl: revocationLists, minVersion: "TLSv1.3" };
}

/**
 * Opens a TLS connection. Writes to the socket are buffered until the server's certificate has been
 * accepted.
 */
export function connectSecurely({ host, port }: Address, dial: SecureDial): Socket {
  const { material, address } = dial;
  const options = toContextOptions(material);
  let secureContext = contexts.get(material);
  try {
    secureContext ??= tlsModule().createSecureContext(options);
  } catch (error) {
    return new Socket().destroy(unusableCertificateError(address, error));
  }
  contexts.set(material, secureContext);
  const socket = tlsModule().connect({
    ...options,
    host,
    port,
    servername: isIP(dial.hostName) === 0 ? dial.hostName : "",
    secureContext,
    rejectUnauthorized: true,
    // Skip the host name check. `dial.verify` below checks the node identity in the certificate
    // instead.
    checkServerIdentity: () => undefined,
  });
  socket.cork();
  socket.once("secureConnect", () => {
    const remoteCertificate = readPeerCertificate(socket, null);
    const error = dial.verify(remoteCertificate);
    Object.assign(socket, { remoteCertificate });
    if (error === null) socket.uncork();
    else socket.destroy(error);
  });
  socket.once("error", (error: NodeJS.ErrnoException) => {
    // Node.js sets `authorizationError` to a string code, although its declared type is Error.
    const code: unknown = UNVERIFIED_CHAIN_CODE_PATTERN.test(error.code ?? "")
      ? error.code
      : socket.authorizationError;
    if (typeof code === "string") {
      dial.onFailed(serverCertificateError(address, certificateProblemFromCode(code)));
    } else if (
      PLAINTEXT_REPLY_ERROR_PATTERN.test(`${error.code} ${error.message.replaceAll(" ", "_")}`)
    ) {
      dial.onFailed(plaintextServerError(address));
    }
  });
  return socket;
}

/** Runs the server's side of TLS handshakes, on sockets that a plain server has accepted. */
export class TlsAcceptor {
  readonly #setup: TlsSetup;
  readonly #server: Server;
  #material: TlsMaterial;

  constructor(
    setup: TlsSetup,
    onStream: (stream: TLSSocket) => void,
    onFailed: (error: Error, stream: TLSSocket) => void,
  ) {
    this.#setup = setup;
    this.#material = setup.material();
    // Let the TLS handshake succeed without a valid client certificate, and check the certificate
    // afterwards. A client that logs in with a password has no certificate. A client with a bad
    // certificate should get a `HelloRefused` message that says what is wrong, instead of a bare
    // TLS error.
    const options: TlsOptions = {
      ...this.#contextOptions(),
      requestCert: true,
      rejectUnauthorized: false,
    };
    if (setup.chooseProtocol !== undefined) {
      options.ALPNCallback = ({ protocols }) => setup.chooseProtocol?.(protocols);
    }
    this.#server = tlsModule().createServer(options, (stream) => {
      const clusterId = this.#material.isExternal === true ? setup.clusterId : null;
      onStream(
        Object.assign(stream, { remoteCertificate: readPeerCertificate(stream, clusterId) }),
      );
    });
    this.#server.on("tlsClientError", onFailed);
  }

  /** Starts the handshake, with the current certificates and key, which may have been reloaded. */
  accept(socket: Socket): void {
    const material = this.#setup.material();
    if (material !== this.#material) {
      this.#material = material;
      this.#server.setSecureContext(this.#contextOptions());
    }
    this.#server.emit("connection", socket);
  }

  #contextOptions(): SecureContextOptions {
    const options = { ...toContextOptions(this.#material), secureOptions: NO_TICKET };
    return this.#setup.allowsTls12 === true ? { ...options, ...TLS_12_OPTIONS } : options;
  }
}

/**
 * Reads the other side's identity from its certificate. The identity is normally a `quorate://` URI
 * among the subject alternative names. A certificate from an external CA may have no such URI. Its
 * common name is then taken as the name of a user in the cluster `fallbackClusterId`, unless that
 * argument is null.
 */
function readPeerCertificate(
  socket: TLSSocket,
  fallbackClusterId: string | null,
): RemoteCertificate | undefined {
  const certificate = socket.getPeerCertificate(true) as Partial<DetailedPeerCertificate> | null;
  if (certificate?.raw === undefined) return undefined;
  // Check `authorized` first, because Node.js also returns the names in a certificate that it could
  // not verify.
  if (!socket.authorized) {
    return { identity: null, ...certificateProblemFromCode(String(socket.authorizationError)) };
  }
  const { subjectaltname = "", subject, serialNumber = "", valid_to: validTo = "" } = certificate;
  // Splitting is safe: Node.js quotes and escapes a name that contains a comma, so one name cannot
  // pose as two.
  const uris = subjectaltname.split(", ").filter((name) => /^URI:"?quorate:/iu.test(name));
  const [uri] = uris;
  const holder =
    uri === undefined
      ? userFromCommonName(subject?.CN, fallbackClusterId)
      : parseIdentityUri(uri.slice(4));
  if (holder === null || uris.length > 1) {
    const detail = "it needs exactly one valid quorate:// URI name";
    return { identity: null, failure: "wrongIdentity", detail };
  }
  const serial = plainSerial(serialNumber) ?? "";
  const validFromMs = Date.parse(certificate.valid_from ?? "");
  const identity = { ...holder, serial, validFromMs, expiresAtMs: Date.parse(validTo) };
  return { identity, chain: readChain(certificate) };
}

function userFromCommonName(
  name: unknown,
  clusterId: string | null,
): ReturnType<typeof parseIdentityUri> {
  const isUser = clusterId !== null && typeof name === "string" && isAccessName(name);
  return isUser ? { kind: "user", clusterId, name } : null;
}

function readChain(leafCertificate: Partial<DetailedPeerCertificate>): Uint8Array[] {
  const chain: Uint8Array[] = [];
  let certificate: Partial<DetailedPeerCertificate> | undefined = leafCertificate;
  while (certificate?.raw !== undefined && chain.length < CHAIN_LENGTH_MAX) {
    chain.push(certificate.raw);
    // The chain ends at the root CA, which is its own issuer.
    certificate =
      certificate.issuerCertificate === certificate ? undefined : certificate.issuerCertificate;
  }
  return chain;
}
