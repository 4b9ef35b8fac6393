import { isAccessName } from "@quorate/wire";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import type { PassedOptions } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { type Credentials, credentialsOf, unusable } from "./credentials.ts";
import { type CredentialsSource, sourceOfCredentials, sourceOfTls } from "./credentials-source.ts";

/** Returns the credentials for the next connection: the same object until they change. */
export type CurrentCredentials = () => Credentials;

const CREDENTIALS_FIELDS = ["format", "ca", "cert", "certificate", "rootCertificate"];

interface Login {
  readonly user: string;
  readonly password: string;
}

/**
 * Combines the options `credentials`, `tls`, `user` and `password`. Null: the client uses plaintext.
 *
 * @throws RequestError `invalid`.
 */
export function securityOf(
  passed: PassedOptions,
  platform: Pick<ClientPlatform, "defaultCredentials">,
): CurrentCredentials | null {
  const source = sourceOf(passed, platform);
  if (source === null) {
    if (!passed.isChosen("password")) return null;
    const remedy = "also pass credentials, or tls: { ca }";
    throw unusable("password", `it is sent only to a node that is verified by TLS; ${remedy}`);
  }
  const login = loginOf(passed, source.current());
  if (login === null) return () => source.current();
  let last: { readonly read: Credentials; readonly used: Credentials } | null = null;
  return () => {
    const read = source.current();
    // Without the certificate, which might be the admin's.
    const { clusterId, endpoints, ca } = read;
    if (last?.read !== read) {
      last = { read, used: credentialsOf({ clusterId, endpoints, ca, ...login }) };
    }
    return last.used;
  };
}

function sourceOf(
  passed: PassedOptions,
  { defaultCredentials }: Pick<ClientPlatform, "defaultCredentials">,
): CredentialsSource | null {
  const given = isUnrelated(passed.get("credentials")) ? null : passed.get("credentials");
  if (passed.isChosen("tls")) {
    if (given !== null && given !== false) {
      throw unusable("options", "pass credentials or tls, not both");
    }
    return sourceOfTls(passed.get("tls"));
  }
  if (given !== null) return given === false ? null : sourceOfCredentials(given);
  const path = defaultCredentials?.()?.trim() ?? "";
  try {
    return path === "" ? null : sourceOfCredentials(path);
  } catch (error) {
    throw error instanceof RequestError ? unusable("QUORATE_CREDENTIALS", error.message) : error;
  }
}

/** An application may pass its whole configuration, with the `credentials` of CORS or of a cloud. */
function isUnrelated(given: unknown): boolean {
  if (typeof given !== "object" || given === null) return given === true;
  const isPlain = !ArrayBuffer.isView(given) && !("then" in given) && !("href" in given);
  return isPlain && !CREDENTIALS_FIELDS.some((name) => name in given);
}

/** Null: the credentials alone identify the client. */
function loginOf(passed: PassedOptions, credentials: Credentials): Login | null {
  const [user, password] = [passed.get("user") ?? credentials.user, passed.get("password")];
  if (password === null) {
    if (user === credentials.user) return null;
    throw unusable("user", "it needs a password; a certificate names its user itself");
  }
  if (typeof password !== "string" || password === "" || !password.isWellFormed()) {
    throw unusable("password", "expected valid Unicode text that is not empty");
  }
  if (typeof user === "string" && isAccessName(user)) return { user, password };
  // The value is not shown: it may be name:password, or the two may be swapped.
  throw unusable(
    "user",
    "a password needs the option user, a name: 1 to 64 of A-Z a-z 0-9 . _ - @",
  );
}
