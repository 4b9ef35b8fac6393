import type { ClusterKey } from "../net/tls/cluster-key.ts";
import type { UserCertificate } from "../protocol/access.ts";
import { identityUri, parseIdentityUri } from "../protocol/identity.ts";
import { authorityParty, newPrivateKey } from "./parties.ts";
import type { Validity } from "./validity.ts";
import { LIFETIME_DAYS, resolveValidity } from "./validity.ts";

/** A new key and its certificate. `ca`, `cert` and `key` are options of `tls.connect`, in PEM. */
export interface IssuedCertificate {
  /**
   * The certificate of the CA that signed `cert`. A client needs to trust only this CA. If a key
   * rotation is in progress, this is the new CA, so it stays valid after `quorate key retire`
   * removes the old CA.
   */
  readonly ca: string;
  /**
   * The certificate. During a key rotation it is followed by the cross certificate, in which the
   * old CA certifies the new one.
   */
  readonly cert: string;
  readonly key: string;
  /** What the cluster records about a user's certificate. */
  readonly record: UserCertificate;
}

export interface NodeCertificateOptions extends Validity {
  readonly name: string;
  /** Host names and IP addresses, for programs that check them. Quorate does not. */
  readonly hosts?: readonly string[];
}

/** Issues a node's certificate, valid for 30 days by default. */
export function issueNodeCertificate(
  key: ClusterKey,
  options: NodeCertificateOptions,
): Promise<IssuedCertificate> {
  return issue(key, "node", options);
}

/** Issues a user's certificate, valid for 5 years by default. */
export function issueUserCertificate(
  key: ClusterKey,
  options: Validity & { readonly name: string },
): Promise<IssuedCertificate> {
  return issue(key, "user", options);
}

async function issue(
  { clusterId, signer, chain, key: signingKey }: ClusterKey,
  kind: "node" | "user",
  options: NodeCertificateOptions,
): Promise<IssuedCertificate> {
  const { name, hosts = [] } = options;
  const uri = identityUri({ kind, clusterId, name });
  if (parseIdentityUri(uri) === null) {
    throw new RangeError(`${JSON.stringify(name)} is not the name of a ${kind}`);
  }
  const { signCertificate } = await import("./x509.ts");
  const key = newPrivateKey();
  const period = resolveValidity(options, LIFETIME_DAYS[kind], signer.expiresAtMs);
  const { certificate, serial } = await signCertificate({
    ...period,
    subject: { clusterId, commonName: name, privateKey: key },
    issuer: authorityParty(clusterId, signingKey),
    usage: kind === "node" ? "server" : "client",
    uri,
    hosts,
  });
  const record = { serial, expiresAtMs: period.expiresAtMs, issuer: signer.id };
  return { ca: signer.certificate, cert: certificate + chain, key, record };
}
