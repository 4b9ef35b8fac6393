import type { NodeId } from "./ids.ts";

/**
 * What a verified certificate says about the other side of a connection (SECURITY.md). It comes from
 * one URI name: `quorate://CLUSTER/node/NAME`, `quorate://CLUSTER/user/NAME` or
 * `quorate://CLUSTER/admin`.
 */
export interface Identity {
  /** `admin` is the holder of the cluster key, who has every permission and is not a user. */
  readonly kind: "node" | "user" | "admin";
  readonly clusterId: string;
  /** Empty for `admin`. */
  readonly name: string;
  /** The certificate's serial number: lower-case hexadecimal digits without leading zeros. */
  readonly serial: string;
  /** The end of the certificate's validity, in ms since 1970. */
  readonly expiresAtMs: number;
}

/** The URI name that gives a certificate this identity. */
export function identityUri({
  kind,
  clusterId,
  name,
}: Pick<Identity, "kind" | "clusterId" | "name">): string {
  return `quorate://${clusterId}/${kind === "admin" ? kind : `${kind}/${name}`}`;
}

const URI = /^quorate:\/\/([\w.-]{1,64})\/(?:admin|(node|user)\/([\w.@-]{1,64}))$/u;

/** The inverse of {@link identityUri}. Null for any other URI. */
export function parseIdentityUri(
  uri: string,
): Pick<Identity, "kind" | "clusterId" | "name"> | null {
  const [, clusterId, kind, name = ""] = URI.exec(uri) ?? [];
  if (clusterId === undefined) return null;
  return { kind: kind === "node" || kind === "user" ? kind : "admin", clusterId, name };
}

/**
 * The configured name of a member. A node that joins by itself appends a dot and six hexadecimal
 * digits to its name, because a member id is never reused.
 */
export function nameOfMember(id: NodeId): string {
  return id.replace(/\.[\da-f]{6}$/u, "");
}
