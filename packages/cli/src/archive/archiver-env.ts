/*
 * Reads `archiver.env`, which names an archive and says how to reach it. Quorate reads the file
 * itself, because systemd and a shell disagree about comments, quotes and line ends.
 */
import { readFileSync } from "node:fs";
import * as tls from "node:tls";

import { decodeFile } from "@quorate/wire/text";

import { expandTilde } from "../input/input-file.ts";
import { type Environment, environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";
import { withFileErrors } from "../shell/file-failure.ts";
import { decodeVariables } from "../transfer/env-file.ts";

const CA_VARIABLE = "NODE_EXTRA_CA_CERTS";
const KNOWN_VARIABLES = ["TARGET", "RETENTION", "HTTP_LISTEN", "SSE"].map(
  (end) => `ARCHIVE_${end}`,
);

/** If the file sets a variable on the left, it removes those on the right from the environment. */
const RIVALS: readonly (readonly [inFile: RegExp, inEnvironment: RegExp])[] = [
  [/^AWS_ENDPOINT_URL$/u, /^AWS_ENDPOINT_URL_/u],
  [/^AWS_DEFAULT_REGION$/u, /^AWS_REGION$/u],
  [
    /^AWS_(?:ACCESS_KEY_ID|PROFILE|SHARED_CREDENTIALS_FILE|ROLE_ARN|CONTAINER_CREDENTIALS_\w+)$/u,
    /^AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|PROFILE)$/u,
  ],
];

/**
 * Copies the file's variables over those of `environment`, and returns the archive's location.
 * `environment` is changed in place, because Amazon's SDK reads only `process.env`.
 * @param wantedNames What a reader takes. The archiver takes all, and so refuses unknown ones.
 * @throws CommandError
 */
export function loadArchiverEnv(
  path: string,
  environment: Environment,
  wantedNames?: RegExp,
): string {
  const variables = readVariables(path);
  if (wantedNames === undefined) refuseUnknownVariables(variables, path);
  const target = environmentValue({ ...environment, ...variables }, "ARCHIVE_TARGET", String);
  if (target === null) {
    throw new CommandError("usage", `${path} does not set ARCHIVE_TARGET`, {
      try: ["add a line such as ARCHIVE_TARGET=s3://backups/quorate"],
    });
  }
  const authorities = environmentValue(variables, CA_VARIABLE, String);
  if (authorities !== null && authorities !== environment[CA_VARIABLE]) trust(authorities);
  const wanted = Object.entries(variables).filter(([name]) => wantedNames?.test(name) ?? true);
  for (const name of Object.keys(environment)) {
    if (wanted.some((variable) => displaces(variable, name))) {
      Reflect.deleteProperty(environment, name);
    }
  }
  Object.assign(environment, Object.fromEntries(wanted));
  return target;
}

/** Whether a variable of the file would otherwise lose to `rival`, or be mixed with it. */
function displaces([name, value]: readonly [string, string], rival: string): boolean {
  if (/_proxy$/iu.test(name)) return name.toLowerCase() === rival.toLowerCase();
  return value !== "" && RIVALS.some(([own, other]) => own.test(name) && other.test(rival));
}

/**
 * A misspelt retention would let the archive expire early.
 * @throws CommandError `usage`
 */
export function refuseUnknownVariables(
  variables: Environment,
  place: string,
  otherRemedies: readonly string[] = [],
): void {
  const unknown = Object.keys(variables).find(
    (name) =>
      /^(?:quorate_)?(?:archiver?_|retention)/iu.test(name) &&
      !KNOWN_VARIABLES.includes(name) &&
      environmentValue(variables, name, String) !== null,
  );
  if (unknown === undefined) return;
  throw new CommandError("usage", `${unknown} in ${place} is not a variable of the archiver`, {
    why: [`it knows ${KNOWN_VARIABLES.join(", ")}`],
    try: ["correct its name, or remove it", ...otherRemedies],
  });
}

function readText(path: string): string {
  const text = decodeFile(withFileErrors(path, "read", () => readFileSync(expandTilde(path))));
  if (text !== null) return text;
  throw new CommandError("usage", `${path} is not UTF-8 text`, { try: ["save it as UTF-8"] });
}

function readVariables(path: string): Record<string, string> {
  const lines = readText(path).split(/\r\n?|\n/u);
  try {
    return decodeVariables(lines);
  } catch (cause) {
    if (!(cause instanceof CommandError)) throw cause;
    throw new CommandError("usage", `${path}: ${cause.message}`, { try: cause.remedies, cause });
  }
}

/** Node.js reads the variable only as it starts, which is too early for this file. */
function trust(path: string): void {
  const certificates = readText(path).match(/-----BEGIN CERTIFICATE-----[^-]+-----END [^\r\n]+/gu);
  if (certificates === null) {
    throw new CommandError("usage", `${CA_VARIABLE}: ${path} has no certificate in PEM form`);
  }
  tls.setDefaultCACertificates([...tls.getCACertificates(), ...certificates]);
}
