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

/**
 * Copies the file's variables over those of `environment`, and returns the archive's location.
 * `environment` is changed in place, because Amazon's SDK reads only `process.env`.
 * @param wantedNames Other variables are left out.
 * @throws CommandError
 */
export function loadArchiverEnv(
  path: string,
  environment: Environment,
  wantedNames: RegExp = /./u,
): string {
  const variables = readVariables(path);
  const target = environmentValue({ ...environment, ...variables }, "ARCHIVE_TARGET", String);
  if (target === null) {
    throw new CommandError("usage", `${path} does not set ARCHIVE_TARGET`, {
      try: ["add a line such as ARCHIVE_TARGET=s3://backups/quorate"],
    });
  }
  const authorities = environmentValue(variables, CA_VARIABLE, String);
  if (authorities !== null && authorities !== environment[CA_VARIABLE]) trust(authorities);
  // A session token is valid only with the keys that it came with.
  if ("AWS_ACCESS_KEY_ID" in variables) variables["AWS_SESSION_TOKEN"] ??= "";
  const wanted = Object.entries(variables).filter(([name]) => wantedNames.test(name));
  Object.assign(environment, Object.fromEntries(wanted));
  return target;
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
  if (typeof tls.setDefaultCACertificates !== "function") {
    throw new CommandError("usage", `${CA_VARIABLE} in a file needs Node.js 24.5 or newer`, {
      try: ["set it in the environment too"],
    });
  }
  const certificates = readText(path).match(/-----BEGIN CERTIFICATE-----[^-]+-----END [^\r\n]+/gu);
  if (certificates === null) {
    throw new CommandError("usage", `${CA_VARIABLE}: ${path} has no certificate in PEM form`);
  }
  tls.setDefaultCACertificates([...tls.getCACertificates(), ...certificates]);
}
