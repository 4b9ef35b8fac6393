import { isIP } from "node:net";
import type { ConfigFault } from "./config-error.ts";
import type { Parsed } from "./parsed.ts";
import { show } from "./parsed.ts";

/**
 * Where a node's certificate comes from. With `clusterKey`, the node issues its own certificate
 * from the cluster key: a file with the cluster's CA certificate and private key. All paths are
 * absolute.
 */
export type TlsSource =
  | {
      readonly kind: "clusterKey";
      readonly path: string;
      /** Host names and IP addresses for the certificate, besides the advertised host. */
      readonly names: readonly string[];
    }
  /** A certificate issued by the operator's own CA. */
  | {
      readonly kind: "external";
      readonly cert: string;
      readonly key: string;
      readonly ca: string;
      readonly crl: string | null;
    };

/** A node's TLS settings. They hold paths, and no secrets. */
export interface SecurityConfig {
  readonly source: TlsSource;
  /**
   * The value of the `secure` setting. If true, this node requires TLS and authentication even if
   * they are turned off in the cluster's replicated settings.
   */
  readonly isSecure: boolean;
}

/** The validated value of each TLS setting. */
export interface SecurityValues {
  readonly clusterKey: string;
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  readonly crl: string;
  readonly names: readonly string[];
  readonly isSecure: boolean;
}

const REQUIRED_EXTERNAL_CA_SETTINGS = ["tls-cert", "tls-key", "tls-ca"] as const;
const EXTERNAL_CA_SETTINGS = [...REQUIRED_EXTERNAL_CA_SETTINGS, "tls-crl"] as const;

/**
 * The settings whose values are file paths. A relative path in a configuration file is resolved
 * against the directory of that configuration file.
 */
export const TLS_FILE_SETTINGS: readonly string[] = ["cluster-key", ...EXTERNAL_CA_SETTINGS];

/** Whether a certificate can hold `name`: an IP address, or an ASCII host name such as `*.example`. */
export function isCertificateHost(name: string): boolean {
  if (isIP(name) !== 0) return !name.includes("%");
  return name.length <= 253 && /^(?:\*\.)?[\w-]{1,63}(?:\.[\w-]{1,63})*$/u.test(name);
}

/** Parses `tls-names`: an array, or a comma-separated string. */
export function parseTlsNames(raw: unknown): Parsed<readonly string[]> {
  const listed: unknown = typeof raw === "string" ? raw.split(",") : raw;
  const names = (Array.isArray(listed) ? (listed as unknown[]) : [raw])
    .map((name) => (typeof name === "string" ? name.trim() : name))
    .filter((name) => name !== "");
  const invalidIndex = names.findIndex(
    (name) => typeof name !== "string" || !isCertificateHost(name),
  );
  if (invalidIndex === -1) return { kind: "value", value: names as string[] };
  return {
    kind: "fault",
    problem: `${show(names[invalidIndex])} is not a host name or an IP address`,
    remedy: "names without ports, such as db.example,10.0.0.5",
  };
}

/** Reports invalid combinations of TLS settings. `raw` has every setting, valid or not. */
export function findTlsSettingProblems(raw: Readonly<Record<string, unknown>>): ConfigFault[] {
  const has = (key: string): boolean => Object.hasOwn(raw, key);
  const givenExternalCaSettings = EXTERNAL_CA_SETTINGS.filter(has);
  if (has("cluster-key")) {
    const remedy = "either cluster-key, or tls-cert, tls-key and tls-ca";
    return givenExternalCaSettings.map((key) => ({
      key,
      problem: "cannot be set with cluster-key",
      remedy,
    }));
  }
  const faults: ConfigFault[] = [];
  if (has("tls-names")) {
    const remedy = "remove it; with tls-cert, the names are in your certificate";
    faults.push({ key: "tls-names", problem: "has no effect without cluster-key", remedy });
  }
  if (givenExternalCaSettings.length > 0) {
    const problem = `is required with ${givenExternalCaSettings.join(" and ")}`;
    const missing = REQUIRED_EXTERNAL_CA_SETTINGS.filter((key) => !has(key));
    faults.push(...missing.map((key) => ({ key, problem, remedy: `--${key} FILE` })));
  } else if (raw["secure"] === true) {
    faults.push({
      key: "secure",
      problem: "needs cluster-key, or tls-cert, tls-key and tls-ca",
      remedy: "--cluster-key FILE; quorate key create writes one",
    });
  }
  return faults;
}

/** Returns `{ security }`, to be spread into a node's configuration, or `{}` for a node without TLS. */
export function buildSecurityConfig(values: Partial<SecurityValues>): {
  security?: SecurityConfig;
} {
  const source = selectTlsSource(values);
  return source === null ? {} : { security: { source, isSecure: values.isSecure ?? false } };
}

function selectTlsSource(values: Partial<SecurityValues>): TlsSource | null {
  const { clusterKey: path, names = [], cert, key, ca, crl = null } = values;
  if (path !== undefined) return { kind: "clusterKey", path, names };
  if (cert === undefined || key === undefined || ca === undefined) return null;
  return { kind: "external", cert, key, ca, crl };
}

/**
 * Whether `value` is a valid {@link SecurityConfig}. This checks a configuration that was built in
 * code instead of parsed from settings.
 */
export function isSecurityConfig(value: unknown): boolean {
  const { source, isSecure } = Object(value) as Readonly<Record<string, unknown>>;
  const { kind, path, names, cert, key, ca, crl } = Object(source) as Record<string, unknown>;
  const isPath = (given: unknown): boolean => typeof given === "string" && given !== "";
  if (typeof isSecure !== "boolean") return false;
  return kind === "clusterKey"
    ? isPath(path) && Array.isArray(names) && parseTlsNames(names).kind === "value"
    : kind === "external" && [cert, key, ca].every(isPath) && (crl === null || isPath(crl));
}
