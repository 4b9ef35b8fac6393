import type { NodeId } from "./ids.ts";
import type { Configuration } from "./log-entry.ts";

/**
 * What a verified certificate says about the other side of a connection (SECURITY.md). The identity
 * comes from a URI in the certificate's Subject Alternative Name: `quorate://CLUSTER/node/NAME`,
 * `quorate://CLUSTER/user/NAME` or `quorate://CLUSTER/admin`.
 */
export interface Identity {
  /** `admin` is the holder of the cluster key, who has every permission and is not a user. */
  readonly kind: "node" | "user" | "admin";
  readonly clusterId: string;
  /** Empty for `admin`. */
  readonly name: string;
  /** The certificate's serial number: lower-case hexadecimal digits without leading zeros. */
  readonly serial: string;
  /** The start of the certificate's validity, in ms since 1970. */
  readonly validFromMs?: number;
  /** The end of the certificate's validity, in ms since 1970. */
  readonly expiresAtMs: number;
}

/** The Subject Alternative Name URI that gives a certificate this identity. */
export function identityUri({
  kind,
  clusterId,
  name,
}: Pick<Identity, "kind" | "clusterId" | "name">): string {
  return `quorate://${clusterId}/${kind === "admin" ? kind : `${kind}/${name}`}`;
}

const IDENTITY_URI_PATTERN =
  /^quorate:\/\/([\w.-]{1,64})\/(?:admin|(node|user)\/([\w.@-]{1,64}))$/u;

/** The inverse of {@link identityUri}. Null for any other URI. */
export function parseIdentityUri(
  uri: string,
): Pick<Identity, "kind" | "clusterId" | "name"> | null {
  const [, clusterId, kind, name = ""] = IDENTITY_URI_PATTERN.exec(uri) ?? [];
  if (clusterId === undefined) return null;
  return { kind: kind === "node" || kind === "user" ? kind : "admin", clusterId, name };
}

/**
 * The name that a member was configured with, such as `n1` for the id `n1.3fa9c2`. A member id is
 * never reused, so a node that adds itself to the cluster forms its id by appending a dot and six
 * hexadecimal digits to its name.
 */
export function nameOfMember(id: NodeId): string {
  return id.replace(/\.[\da-f]{6}$/u, "");
}

/**
 * Whether the member `id` is provisional: it replaced a member of the same name, and no operator
 * has confirmed the replacement.
 *
 * A replacement can be an accident. A host that boots without its data volume finds no data, joins
 * as a new member, and writes to its root disk instead. The mistake may go unnoticed until the
 * host's next reboot, so the provisional status never expires.
 */
export function isProvisional(id: NodeId, configuration: Configuration): boolean {
  const name = nameOfMember(id);
  if (name === id || configuration.confirmed?.includes(id) === true) return false;
  const { voters, votersOutgoing, learners, retired } = configuration;
  return [...voters, ...votersOutgoing, ...learners, ...retired].some(
    (other) => other !== id && nameOfMember(other) === name,
  );
}

/** A certificate's validity starts this long before its time of issue, to allow for clock skew. */
export const BACKDATED_MS = 3_600_000;

/**
 * Builds a serial number that contains the time of issue in ms, because X.509 dates have only whole
 * seconds. The leading 5 keeps the number positive, and distinguishes it from the random serials of
 * release 0.2, which start with 4.
 */
export function timedSerial(issuedAtMs: number, randomHex: string): string {
  return `5${Math.floor(issuedAtMs).toString(16).padStart(12, "0")}${randomHex.slice(0, 19)}`;
}

/**
 * Converts a serial number from OpenSSL's format to that of {@link Identity.serial}. A negative one
 * is written in two's complement, as other tools print it. Null if `text` is not a serial number.
 */
export function plainSerial(text: string): string | null {
  const [, sign, digits] = /^(-?)([\da-f]+)$/iu.exec(text.replaceAll(":", "")) ?? [];
  if (digits === undefined) return null;
  const value = BigInt(`0x${digits}`);
  if (sign === "" || value === 0n) return value.toString(16);
  const byteCount = Math.floor((value - 1n).toString(2).length / 8) + 1;
  return BigInt.asUintN(byteCount * 8, -value).toString(16);
}

/**
 * The time at which the cluster's built-in CA issued a certificate. The time is read from the
 * serial, or else derived from `validFromMs`. Null if neither is possible.
 */
export function issueTimeOf(serial: string, validFromMs?: number): number | null {
  const digits = /^5([\da-f]{12})[\da-f]{19}$/u.exec(serial)?.[1];
  if (digits !== undefined) return Number.parseInt(digits, 16);
  return validFromMs === undefined ? null : validFromMs + BACKDATED_MS;
}
