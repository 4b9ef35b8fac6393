/*
 * Lets a node issue its own TLS certificate. This needs the cluster key, a file that holds the
 * cluster's CA and its private key.
 */
import { domainToASCII } from "node:url";
import type { ClusterKey } from "@quorate/wire/net";
import { ClusterKeyError, parseAddress, parseClusterKey } from "@quorate/wire/net";
import { type EtcdConfig, advertisedEtcdHost } from "../config/etcd-config.ts";
import { isCertificateHost } from "../config/security-config.ts";
import type { ExpiringCredential } from "./expiry.ts";
import { formatTime } from "./expiry.ts";
import { issueOnThread } from "./issue-on-thread.ts";
import type { TlsFile } from "./tls-files.ts";
import { fileError } from "./tls-files.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/** A new certificate's validity starts this far in the past, to allow for clock skew. */
const BACKDATED_MS = 3_600_000;
const LIFETIME_MS = 30 * 86_400_000;

/** The node that a certificate is for. */
export interface CertificateHolder extends EtcdConfig {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly advertiseAddress: string;
}

/**
 * Parses and validates a cluster key file.
 * @throws ConfigError if the key is malformed, belongs to another cluster, or has expired.
 */
export function checkClusterKey(file: TlsFile, clusterId: string, nowMs: number): ClusterKey {
  let key: ClusterKey;
  try {
    key = parseClusterKey(file.text);
  } catch (error) {
    if (!(error instanceof ClusterKeyError)) throw error;
    throw fileError(file, error.message, "copy the cluster's key there again");
  }
  if (key.clusterId !== clusterId) {
    const problem = `is the key of cluster ${key.clusterId}, but cluster-id is ${clusterId}`;
    throw fileError(file, problem, `the key of cluster ${clusterId}, or correct cluster-id`);
  }
  if (key.signer.expiresAtMs <= nowMs) {
    const problem = `expired on ${formatTime(key.signer.expiresAtMs)}`;
    throw fileError(file, problem, "correct the clock, or run quorate key rotate");
  }
  return key;
}

/**
 * Issues this node's certificate, signed by the CA in the cluster key file. `holder.names` lists
 * additional host names to include.
 * @throws ConfigError if {@link checkClusterKey} rejects the file.
 */
export async function issueOwnCertificate(
  file: TlsFile,
  holder: CertificateHolder & { readonly names: readonly string[] },
  nowMs: number,
): Promise<TlsIdentity> {
  const clusterKey = checkClusterKey(file, holder.clusterId, nowMs);
  const { ca, signer, previous } = clusterKey;
  const { cert, key, record } = await issueOnThread({
    clusterKey: file.text,
    options: {
      name: holder.nodeId,
      hosts: [...new Set([...certificateHosts(holder), ...holder.names])],
      validFromMs: nowMs - BACKDATED_MS,
      expiresAtMs: nowMs + LIFETIME_MS,
    },
  });
  return {
    credentials: { ca: [...ca], cert, key },
    facts: {
      signerId: signer.id,
      trustedIds: previous === null ? [signer.id] : [signer.id, previous.id],
      certificateExpiresAtMs: record.expiresAtMs,
      caExpiresAtMs: signer.expiresAtMs,
      crlExpiresAtMs: null,
    },
    expiring: [clusterKeyExpiry(clusterKey)],
  };
}

/** Describes when the cluster key's CA expires and how to renew it, for expiry warnings. */
export function clusterKeyExpiry({
  signer: { id, validFromMs, expiresAtMs },
}: ClusterKey): ExpiringCredential {
  const subject = `CA ${id} of the cluster key`;
  return { kind: "ca", subject, remedy: "run quorate key rotate", validFromMs, expiresAtMs };
}

/**
 * The hosts to list in the certificate. If the node serves the etcd API, the loopback names are
 * included: etcd clients verify the host name, and clients on the same machine usually connect
 * through loopback.
 */
function certificateHosts(holder: CertificateHolder): string[] {
  const etcdHost = advertisedEtcdHost(holder);
  const etcdHosts = etcdHost === null ? [] : [etcdHost, "localhost", "127.0.0.1", "::1"];
  return [parseAddress(holder.advertiseAddress)?.host ?? "", ...etcdHosts].flatMap(normalizeHost);
}

/**
 * Converts a host to the form that certificates use: ASCII, without a final dot or an IPv6 zone.
 * Returns a one-element list, or an empty list if a certificate cannot name the host.
 */
function normalizeHost(given: string): string[] {
  const host = given.replace(/%.*|\.$/u, "");
  return [host, domainToASCII(host)].filter(isCertificateHost).slice(0, 1);
}
