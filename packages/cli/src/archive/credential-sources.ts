/*
 * Finds the credentials for S3 when the variables have no keys. The order is that of Amazon's SDK,
 * but only the first source that is configured is asked. The SDK's chain would pass over a broken
 * one, and sign with the machine's role instead.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { readFileSync } from "node:fs";

import { expandTilde } from "../input/input-file.ts";
import { type Environment, environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";
import { withFileErrorsOrNull } from "../shell/file-failure.ts";
import { defaultProvider, fromHttp, fromIni } from "./aws-sdk.ts";
import {
  failureText,
  RenewedCredentials,
  type S3Credentials,
  type S3Keys,
} from "./s3-credentials.ts";
import { tokenServiceHandler } from "./token-service.ts";

interface Source {
  readonly name: string;
  /** Each call makes a new provider, because a provider caches its keys. */
  readonly fetch: () => Promise<S3Keys>;
}

interface Timing {
  /** How long a request to a token service may make no progress. */
  readonly idleTimeoutMs: number;
  /** The limit on one attempt to get keys, which also covers a profile's `credential_process`. */
  readonly deadlineMs: number;
}

const DEFAULT_TIMING: Timing = { idleTimeoutMs: 10_000, deadlineMs: 30_000 };
const INSTANCE_ROLE = "the instance's role";
const PROFILE_FILES = {
  AWS_CONFIG_FILE: "~/.aws/config",
  AWS_SHARED_CREDENTIALS_FILE: "~/.aws/credentials",
};
const DEFAULT_SECTION = /^\s*\[(?:profile\s+)?default\]/u;
const IDENTITY_SETTING =
  /^[ \t]*(aws_access_key_id|aws_secret_access_key|role_arn|web_identity_token_file)[ \t]*=[ \t]*\S/imu;

/**
 * The SDK reads `process.env`, so `environment` must agree with it.
 * @throws CommandError if the source gives no keys now.
 */
export async function findCredentials(
  region: string,
  environment: Environment,
  { idleTimeoutMs, deadlineMs }: Timing = DEFAULT_TIMING,
): Promise<S3Credentials> {
  requireReadableProfiles(environment);
  const requestHandler = tokenServiceHandler(environment, idleTimeoutMs);
  // A web identity in a profile reads only the parent's settings, and single sign-on only the
  // client's. A region among the latter would override the profile's `sso_region`.
  const options = {
    clientConfig: { requestHandler },
    parentClientConfig: { region, requestHandler },
    ignoreCache: true,
  };
  const open = async ({ name, fetch }: Source): Promise<S3Credentials> => {
    const fetchInTime = (): Promise<S3Keys> => withDeadline(fetch, deadlineMs);
    const keys = await fetchInTime().catch((cause: Error) => {
      throw sourceError(name, cause, environment);
    });
    return new RenewedCredentials(name, keys, fetchInTime);
  };
  const namedProfile = environmentValue(environment, "AWS_PROFILE", String);
  const profile = namedProfile ?? "default";
  try {
    return await open({
      name: `the profile "${profile}"${namedProfile === null ? "" : " (AWS_PROFILE)"}`,
      fetch: () => fromIni({ ...options, profile })(),
    });
  } catch (error) {
    if (!isProfileAbsent((error as Error).cause, profile)) throw error;
    if (namedProfile !== null) throw absentProfileError(namedProfile);
  }
  refuseIncompleteDefaultProfile(environment);
  return open(roleSource(environment, () => defaultProvider(options)()));
}

/** The SDK takes an unreadable file for an empty one, which would lead on to the machine's role. */
function requireReadableProfiles(environment: Environment): void {
  for (const variable of Object.keys(PROFILE_FILES)) {
    const path = environmentValue(environment, variable, expandTilde);
    if (path !== null) withFileErrorsOrNull(path, "read", () => readFileSync(path));
  }
}

/** The SDK reports half of a pair of settings as it does no profile at all. */
function refuseIncompleteDefaultProfile(environment: Environment): void {
  for (const [variable, usualPath] of Object.entries(PROFILE_FILES)) {
    const path = environmentValue(environment, variable, expandTilde) ?? expandTilde(usualPath);
    const setting = readIfPossible(path)
      .split(/^(?=[ \t]*\[)/mu)
      .filter((section) => DEFAULT_SECTION.test(section))
      .map((section) => IDENTITY_SETTING.exec(section)?.[1])
      .find((name) => name !== undefined);
    if (setting === undefined) continue;
    throw new CommandError("usage", 'the profile "default" is incomplete', {
      why: [
        `it has ${setting} in ${path}, so no other source is tried`,
        "keys need aws_access_key_id and aws_secret_access_key, and role_arn needs source_profile, credential_source or web_identity_token_file",
      ],
      try: [`complete the profile, or remove ${setting} from it`],
    });
  }
}

/** The generated unit hides home directories. */
function readIfPossible(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** `fetchByChain` is the SDK's chain, which by now has passed over the variables and the profile. */
function roleSource(environment: Environment, fetchByChain: Source["fetch"]): Source {
  const isSet = (variable: string): boolean =>
    environmentValue(environment, variable, String) !== null;
  if (isSet("AWS_ROLE_ARN") !== isSet("AWS_WEB_IDENTITY_TOKEN_FILE")) {
    throw new CommandError("usage", "AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE go together", {
      try: ["set both for a web identity, or neither"],
    });
  }
  if (isSet("AWS_ROLE_ARN")) {
    const name = "the web identity (AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE)";
    return { name, fetch: fetchByChain };
  }
  const containerVariable = [
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
  ].find(isSet);
  if (containerVariable === undefined) return { name: INSTANCE_ROLE, fetch: fetchByChain };
  // The chain would replace this source's error by a general one.
  return { name: `the container's role (${containerVariable})`, fetch: async () => fromHttp()() };
}

/** The SDK has no code for this case. A test holds its sentence. */
function isProfileAbsent(cause: unknown, profile: string): boolean {
  const sentence = `Could not resolve credentials using profile: [${profile}]`;
  return cause instanceof Error && cause.message.startsWith(sentence);
}

function absentProfileError(profile: string): CommandError {
  return new CommandError("usage", `the profile "${profile}" is missing, or has no credentials`, {
    why: [
      "AWS_PROFILE names it, so no other source is tried",
      "profiles are in ~/.aws/config and ~/.aws/credentials, or in AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE",
    ],
    try: ["aws configure list-profiles", "unset AWS_PROFILE"],
  });
}

function sourceError(source: string, cause: Error, environment: Environment): CommandError {
  if (cause instanceof CommandError) return cause;
  if (source !== INSTANCE_ROLE) {
    return new CommandError("denied", `${source} gave no credentials for S3`, {
      why: [failureText(cause)],
      try: ["repair that source, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"],
      cause,
    });
  }
  const isDisabled = !["", "false"].includes(environment["AWS_EC2_METADATA_DISABLED"] ?? "");
  return new CommandError("denied", "there are no credentials for S3", {
    why: [
      "no keys, profile, web identity or container's role is configured",
      isDisabled
        ? `AWS_EC2_METADATA_DISABLED rules out ${source}`
        : `the metadata service did not give ${source}: ${failureText(cause)}`,
    ],
    try: ["set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or attach a role"],
    cause,
  });
}

/** The processes of one attempt. The SDK gives no handle to the `credential_process` that it starts. */
const attemptProcesses = new AsyncLocalStorage<ChildProcess[]>();
subscribe("child_process", (message) => {
  attemptProcesses.getStore()?.push((message as { process: ChildProcess }).process);
});

function withDeadline(fetch: Source["fetch"], deadlineMs: number): Promise<S3Keys> {
  const { promise, resolve, reject } = Promise.withResolvers<S3Keys>();
  const children: ChildProcess[] = [];
  const timer = setTimeout(() => {
    reject(new Error(`it did not reply within ${deadlineMs / 1000} s`));
    // The process or its pipes would keep a failed command from exiting, and so from a restart.
    for (const child of children) {
      child.kill("SIGKILL");
      for (const pipe of child.stdio) pipe?.destroy();
    }
  }, deadlineMs);
  attemptProcesses.run(children, fetch).then(resolve, reject);
  return promise.finally(() => clearTimeout(timer));
}
