/** What Amazon's SDK finds when the variables have no keys. Its rules are taken as they are. */
import { type Environment, environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";
import { passwdHome } from "../shell/passwd-home.ts";
import { defaultProvider, fromIni, loadSharedConfigFiles } from "./aws-sdk.ts";
import {
  failureText,
  RenewedCredentials,
  type S3Credentials,
  type S3Keys,
} from "./s3-credentials.ts";
import { tokenServiceHandler } from "./token-service.ts";

// The SDK throws for a user who has neither HOME nor a passwd entry, as under the generated unit.
// It looks at this variable next, which nothing else reads.
process.env["USERPROFILE"] ??= passwdHome();

/** The limit on one attempt to get keys, which also covers a profile's `credential_process`. */
const DEADLINE_MS = 30_000;

/** The SDK marks keys with each step that led to them. An instance's role has no mark. */
const SOURCE_BY_MARK: readonly (readonly [RegExp, string])[] = [
  [/PROFILE|PROCESS|SSO|LOGIN/u, 'the profile "default"'],
  [/WEB_ID/u, "the web identity (AWS_ROLE_ARN)"],
  [/HTTP/u, "the container's role"],
];

/** The settings of the profile in use. Those for S3 alone begin with `s3.`. */
export async function loadProfile(environment: Environment): Promise<Environment> {
  const name = environmentValue(environment, "AWS_PROFILE", String) ?? "default";
  const { configFile, credentialsFile } = await loadSharedConfigFiles({ ignoreCache: true });
  const profile = { ...configFile[name], ...credentialsFile[name] };
  return { ...profile, ...configFile[`services.${profile["services"]}`] };
}

/**
 * The SDK reads `process.env`, so `environment` must agree with it.
 * @throws CommandError `denied` if no source gives keys now.
 */
export async function findCredentials(
  region: string,
  environment: Environment,
  deadlineMs: number = DEADLINE_MS,
): Promise<S3Credentials> {
  const requestHandler = tokenServiceHandler(environment, deadlineMs);
  // A web identity in a profile reads only the parent's settings, and single sign-on only the
  // client's. A region among the latter would override the profile's `sso_region`.
  const options = {
    clientConfig: { requestHandler },
    parentClientConfig: { region, requestHandler },
    ignoreCache: true,
  };
  const profile = environmentValue(environment, "AWS_PROFILE", String);
  const namedSource = profile === null ? null : `the profile "${profile}" (AWS_PROFILE)`;
  const fetch = async (): Promise<S3Keys> => {
    // A provider caches its keys, so each attempt makes a new one. The chain would pass over a
    // named profile that fails.
    const provider = profile === null ? defaultProvider(options) : fromIni({ ...options, profile });
    const keys = await withDeadline(provider(), deadlineMs);
    return { ...keys, source: namedSource ?? sourceInChain(keys) };
  };
  const firstKeys = await fetch().catch((cause: Error) => {
    if (cause instanceof CommandError) throw cause;
    const asked = namedSource ?? "the default profile, a web identity and the machine's role";
    throw new CommandError("denied", "there are no credentials for S3", {
      why: [`${asked} gave none: ${failureText(cause)}`],
      try: ["repair that source, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"],
      cause,
    });
  });
  return new RenewedCredentials(firstKeys, fetch);
}

function sourceInChain(keys: object): string {
  const marks = Object.keys((keys as { $source?: object }).$source ?? {}).join();
  return SOURCE_BY_MARK.find(([mark]) => mark.test(marks))?.[1] ?? "the machine's role";
}

function withDeadline<T>(work: Promise<T>, deadlineMs: number): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const timer = setTimeout(
    () => reject(new Error(`no reply came within ${deadlineMs / 1000} s`)),
    deadlineMs,
  );
  work.then(resolve, reject);
  return promise.finally(() => clearTimeout(timer));
}
