import type { SecurityStatus } from "@quorate/wire";
import { identityUri, isIdentifier } from "@quorate/wire";
import type { Connection, NetworkStack, StackTimer } from "@quorate/wire/net";
import type { Log } from "../reports/log.ts";
import type { TlsCredentials } from "./tls-identity.ts";
import type { TlsMaterial } from "./tls-material.ts";
import {
  mayInvalidateCertificates,
  CertificateChainVerifier,
} from "./certificate-chain-verifier.ts";

/**
 * Interval between checks for expired certificates. Expiry depends on the wall clock, which may
 * jump, so it is polled.
 */
const EXPIRY_CHECK_INTERVAL_MS = 1000;
/** Certificate chains verified per event loop iteration. Each takes up to a millisecond. */
const TRUST_CHECK_BATCH_SIZE = 8;
/** A generous upper bound on how long a handshake can take. Every handshake times out much sooner. */
const HANDSHAKE_MAX_MS = 60_000;
const LISTED_CLIENTS_MAX = 16;

/** A connection of the node's own protocol, or of etcd's API. */
export type TrackedConnection = Pick<
  Connection,
  "isEncrypted" | "remoteAddress" | "remoteIdentity" | "remoteChain" | "onceClosed" | "close"
> & { readonly remoteHello: Pick<Connection["remoteHello"], "role" | "from"> };

export interface OpenConnectionsOptions {
  readonly tls: Pick<TlsMaterial, "current" | "onChange"> | null;
  readonly stack: NetworkStack;
  readonly log: Log;
  readonly wallMs: () => number;
}

type PlaintextStatus = Pick<
  SecurityStatus,
  "plaintextPeers" | "plaintextClients" | "plaintextClientCount"
>;

/**
 * Tracks a node's incoming and outgoing connections. TLS checks a certificate only during the
 * handshake. This class closes a connection if its certificate later expires or is no longer
 * trusted.
 */
export class OpenConnections {
  readonly #options: OpenConnectionsOptions;
  readonly #plaintext = new Set<TrackedConnection>();
  readonly #withCertificate = new Set<TrackedConnection>();
  /**
   * The connections whose certificates still have to be checked against the current CAs and
   * revocation lists.
   */
  #awaitingTrustCheck = new Set<TrackedConnection>();
  /**
   * The check that verifies open connections against the current CAs and revocation lists, and the
   * time at which those were loaded. Null until a CA is removed or a revocation list changes. Until
   * then, the check during the TLS handshake is enough.
   */
  #trust: { readonly check: CertificateChainVerifier; readonly sinceMs: number } | null = null;
  /**
   * The next time at which a CA certificate becomes valid or expires. All connections are rechecked
   * then. For example, a CA may have two certificates, A and B, of which B is revoked. Once A
   * expires, a connection's chain can only go through B, so it is no longer trusted.
   */
  #recheckAtMs = Infinity;
  readonly #unsubscribe: (() => void) | undefined;
  #expiryTimer: StackTimer | null = null;
  #nextBatchTimer: StackTimer | null = null;

  constructor(options: OpenConnectionsOptions) {
    const { tls } = options;
    this.#options = options;
    if (tls === null) return;
    let before = tls.current;
    this.#unsubscribe = tls.onChange(() => {
      this.#onCredentialsChanged(before, tls.current);
      before = tls.current;
    });
  }

  add(connection: TrackedConnection): void {
    if (connection.isEncrypted && connection.remoteIdentity === null) return;
    const group = connection.isEncrypted ? this.#withCertificate : this.#plaintext;
    group.add(connection);
    connection.onceClosed(() => {
      group.delete(connection);
      this.#awaitingTrustCheck.delete(connection);
    });
    if (!connection.isEncrypted) return;
    this.#scheduleExpiryCheck();
    // Check a new connection too if the trusted CAs or revocation lists changed recently: its
    // handshake may have used the old ones.
    const trustChangedAtMs = this.#trust?.sinceMs ?? -Infinity;
    if (this.#options.stack.nowMs() - trustChangedAtMs < HANDSHAKE_MAX_MS) {
      this.#checkTrust(connection);
    }
  }

  /** Closes all plaintext connections, and returns their number. */
  closePlaintext(): number {
    const { size } = this.#plaintext;
    for (const connection of this.#plaintext) connection.close();
    this.#plaintext.clear();
    return size;
  }

  /** Lists the plaintext connections for the node's status. Reports none if `shouldList` is false. */
  plaintextStatus(shouldList: boolean): PlaintextStatus {
    const connections = shouldList ? [...this.#plaintext] : [];
    const peers = connections.filter(({ remoteHello }) => remoteHello.role === "peer");
    const clients = connections.filter(({ remoteHello }) => remoteHello.role === "client");
    const ids = new Set(peers.map(({ remoteHello }) => remoteHello.from));
    return {
      plaintextPeers: [...ids].filter((id) => isIdentifier(id)).sort(),
      plaintextClients: clients
        .slice(0, LISTED_CLIENTS_MAX)
        .map(({ remoteHello, remoteAddress }) => ({
          name: remoteHello.from,
          address: remoteAddress,
        })),
      plaintextClientCount: clients.length,
    };
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#withCertificate.clear();
    this.#expiryTimer?.cancel();
    this.#nextBatchTimer?.cancel();
  }

  #scheduleExpiryCheck(): void {
    if (this.#expiryTimer !== null || this.#withCertificate.size === 0) return;
    this.#expiryTimer = this.#options.stack.after(EXPIRY_CHECK_INTERVAL_MS, () => {
      const nowMs = this.#options.wallMs();
      for (const connection of this.#withCertificate) {
        if (nowMs > (connection.remoteIdentity?.expiresAtMs ?? 0)) {
          this.#close(connection, "has expired");
        }
      }
      if (nowMs >= this.#recheckAtMs) this.#recheckTrustOfAll();
      this.#expiryTimer = null;
      this.#scheduleExpiryCheck();
    });
    this.#expiryTimer.unref();
  }

  #onCredentialsChanged(before: TlsCredentials, after: TlsCredentials): void {
    if (this.#trust === null && !mayInvalidateCertificates(before, after)) return;
    // Update the check even if a CA was only added. For `HANDSHAKE_MAX_MS` after a change, new
    // connections are checked too, and the old check would reject certificates from the new CA.
    this.#trust = {
      check: new CertificateChainVerifier(after),
      sinceMs: this.#options.stack.nowMs(),
    };
    const nextCaChangeMs = this.#trust.check.nextValidityChangeMs(this.#options.wallMs());
    this.#recheckAtMs = Math.min(this.#recheckAtMs, nextCaChangeMs);
    if (mayInvalidateCertificates(before, after)) this.#recheckTrustOfAll();
  }

  #recheckTrustOfAll(): void {
    this.#recheckAtMs = this.#trust?.check.nextValidityChangeMs(this.#options.wallMs()) ?? Infinity;
    this.#awaitingTrustCheck = new Set(this.#withCertificate);
    this.#nextBatchTimer?.cancel();
    this.#checkNextBatch();
  }

  #checkNextBatch(): void {
    for (const connection of [...this.#awaitingTrustCheck].slice(0, TRUST_CHECK_BATCH_SIZE)) {
      this.#awaitingTrustCheck.delete(connection);
      this.#checkTrust(connection);
    }
    if (this.#awaitingTrustCheck.size > 0) {
      this.#nextBatchTimer = this.#options.stack.soon(() => this.#checkNextBatch());
    }
  }

  #checkTrust(connection: TrackedConnection): void {
    if (this.#trust?.check.accepts(connection.remoteChain, this.#options.wallMs()) === false) {
      this.#close(connection, "is no longer trusted");
    }
  }

  #close(connection: TrackedConnection, why: string): void {
    const { remoteIdentity: identity, remoteAddress: address } = connection;
    if (identity === null || !this.#withCertificate.delete(connection)) return;
    connection.close();
    this.#options.log.info(
      { address, serial: identity.serial },
      `closed a connection: the certificate of ${identityUri(identity)} ${why}`,
    );
  }
}
