import { formatAddress, parseAddress } from "@quorate/wire/net";
import { isIdentifier } from "@quorate/wire";
import { RequestError } from "../runtime/request-error.ts";

const FORMAT = "quorate-credentials";
const VERSION = 1;

/**
 * What a program needs to use a secure cluster: the contents of a file such as `shop.creds`, which
 * is this object as JSON. A password takes precedence over a certificate. A node is verified by the
 * name in its certificate, not by its address, so credentials work through TCP load balancers.
 */
export interface Credentials {
  readonly format: "quorate-credentials";
  readonly version: 1;
  /** Null accepts any cluster whose nodes have certificates from `ca`. */
  readonly clusterId: string | null;
  /** The `host:port` of some nodes. May be empty. */
  readonly endpoints: readonly string[];
  /** The PEM certificates of the authorities that sign the nodes' certificates. */
  readonly ca: string;
  /**
   * The user name that goes with `password`. With a certificate it is only a label: the certificate
   * names the user.
   */
  readonly user?: string;
  /** The client's PEM certificate, followed by any intermediate certificates. */
  readonly certificate?: string;
  /** The PEM private key of `certificate`. */
  readonly key?: string;
  readonly password?: string;
}

/** {@link Credentials} without the fields that never vary. */
export type CredentialsFields = Omit<Credentials, "format" | "version">;

export function createCredentials(fields: CredentialsFields): Credentials {
  return { format: FORMAT, version: VERSION, ...fields };
}

/**
 * The text of a credentials file. It holds secrets, so write it with mode 0600.
 *
 * @throws RequestError `invalid` if the result could not be read again.
 */
export function serializeCredentials(fields: CredentialsFields): string {
  return `${JSON.stringify(checkCredentials(createCredentials(fields), "the credentials"), null, 2)}\n`;
}

/** The error for unusable credentials. `problem` must not quote them, since any part may be secret. */
export function credentialsError(source: string, problem: string): RequestError {
  return new RequestError("invalid", "notApplied", { message: `${source}: ${problem}` });
}

/**
 * Validates and copies the JSON form. Fields of later versions are ignored.
 *
 * @param source names the credentials in errors.
 * @throws RequestError `invalid`.
 */
export function checkCredentials(value: unknown, source: string): Credentials {
  const fields = (typeof value === "object" ? (value ?? {}) : {}) as Record<string, unknown>;
  if (fields["format"] !== FORMAT) throw credentialsError(source, describeWrongFormat(fields));
  if (fields["version"] !== VERSION) {
    throw credentialsError(
      source,
      `this release reads only version ${VERSION} of credentials; upgrade it`,
    );
  }
  const readTextField = (name: string): string | undefined => {
    const field = fields[name] ?? undefined;
    if (field === undefined || (typeof field === "string" && field !== "")) return field;
    throw credentialsError(source, `"${name}" must be text that is not empty`);
  };
  const [clusterId = null, ca] = [readTextField("clusterId"), readTextField("ca")];
  if (clusterId !== null && !isIdentifier(clusterId)) {
    throw credentialsError(source, '"clusterId" is not a cluster id');
  }
  if (ca === undefined) {
    throw credentialsError(source, '"ca" is missing, so no node could be verified');
  }
  const endpoints = parseEndpoints(fields["endpoints"] ?? [], source);
  return createCredentials({ clusterId, endpoints, ca, ...parseIdentity(readTextField, source) });
}

function parseIdentity(
  readTextField: (name: string) => string | undefined,
  source: string,
): Pick<Credentials, "user" | "certificate" | "key" | "password"> {
  const [user, password] = [readTextField("user"), readTextField("password")];
  const [certificate, key] = [readTextField("certificate"), readTextField("key")];
  if ((certificate === undefined) !== (key === undefined)) {
    throw credentialsError(source, '"certificate" and "key" belong together, and one is missing');
  }
  if (password !== undefined && user === undefined) {
    throw credentialsError(source, '"password" needs a "user"');
  }
  return {
    ...(user === undefined ? {} : { user }),
    ...(certificate === undefined || key === undefined ? {} : { certificate, key }),
    ...(password === undefined ? {} : { password }),
  };
}

function describeWrongFormat(fields: Record<string, unknown>): string {
  if ("rootCertificate" in fields) return "for your own certificates, pass tls: { ca, cert, key }";
  const isConfiguration = "initial-cluster" in fields || "cluster-id" in fields;
  return isConfiguration
    ? "this is a node's configuration, not credentials; the quorate command takes it as --config"
    : `not Quorate credentials ("format" is not "${FORMAT}"); make some with quorate user add NAME --out FILE`;
}

function parseEndpoints(list: unknown, source: string): string[] {
  const invalidListError = (): RequestError =>
    credentialsError(source, '"endpoints" must be a list of host:port');
  if (!Array.isArray(list)) throw invalidListError();
  return list.map((endpoint: unknown) => {
    const address = typeof endpoint === "string" ? parseAddress(endpoint.trim()) : null;
    if (address === null) throw invalidListError();
    return formatAddress(address);
  });
}
