import { isAccessName } from "@quorate/wire";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import type { PassedOptions } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { type Credentials, createCredentials, credentialsError } from "./credentials.ts";
import {
  type CredentialsSource,
  createCredentialsSource,
  createTlsSource,
} from "./credentials-source.ts";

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
export function resolveCredentials(
  passed: PassedOptions,
  platform: Pick<ClientPlatform, "defaultCredentials">,
): CurrentCredentials | null {
  const source = selectSource(passed, platform);
  if (source === null) {
    if (!passed.isEnabled("password")) return null;
    const remedy = "also pass credentials, or tls: { ca }";
    throw credentialsError(
      "password",
      `it is sent only to a node that is verified by TLS; ${remedy}`,
    );
  }
  const login = parseLogin(passed, source.current());
  if (login === null) return () => source.current();
  let cached: { readonly loaded: Credentials; readonly withLogin: Credentials } | null = null;
  return () => {
    const loaded = source.current();
    // With a password, the client should be identified by that password alone. So leave out the
    // client certificate, which might belong to another user, such as the admin.
    const { clusterId, endpoints, ca } = loaded;
    if (cached?.loaded !== loaded) {
      cached = { loaded, withLogin: createCredentials({ clusterId, endpoints, ca, ...login }) };
    }
    return cached.withLogin;
  };
}

function selectSource(
  passed: PassedOptions,
  { defaultCredentials }: Pick<ClientPlatform, "defaultCredentials">,
): CredentialsSource | null {
  const credentialsOption = isForAnotherLibrary(passed.get("credentials"))
    ? null
    : passed.get("credentials");
  if (passed.isEnabled("tls")) {
    if (credentialsOption !== null && credentialsOption !== false) {
      throw credentialsError("options", "pass credentials or tls, not both");
    }
    return createTlsSource(passed.get("tls"));
  }
  if (credentialsOption !== null) {
    return credentialsOption === false ? null : createCredentialsSource(credentialsOption);
  }
  const path = defaultCredentials?.()?.trim() ?? "";
  try {
    return path === "" ? null : createCredentialsSource(path);
  } catch (error) {
    throw error instanceof RequestError
      ? credentialsError("QUORATE_CREDENTIALS", error.message)
      : error;
  }
}

/**
 * Whether the `credentials` option is not meant for Quorate. An application may pass its whole
 * configuration, where that field belongs to CORS or a cloud SDK.
 */
function isForAnotherLibrary(credentialsOption: unknown): boolean {
  if (typeof credentialsOption !== "object" || credentialsOption === null) {
    return credentialsOption === true;
  }
  const isPlainObject =
    !ArrayBuffer.isView(credentialsOption) &&
    !("then" in credentialsOption) &&
    !("href" in credentialsOption);
  return isPlainObject && !CREDENTIALS_FIELDS.some((name) => name in credentialsOption);
}

/**
 * Returns the user and password to log in with, or null if no password was passed and the
 * credentials alone identify the client.
 */
function parseLogin(passed: PassedOptions, credentials: Credentials): Login | null {
  const [user, password] = [passed.get("user") ?? credentials.user, passed.get("password")];
  if (password === null) {
    if (user === credentials.user) return null;
    throw credentialsError("user", "it needs a password; a certificate names its user itself");
  }
  if (typeof password !== "string" || password === "" || !password.isWellFormed()) {
    throw credentialsError("password", "expected valid Unicode text that is not empty");
  }
  if (typeof user === "string" && isAccessName(user)) return { user, password };
  // The message does not quote `user`, which might contain the password: the caller may have passed
  // "name:password", or swapped the two options.
  throw credentialsError(
    "user",
    "a password needs the option user, a name: 1 to 64 of A-Z a-z 0-9 . _ - @",
  );
}
