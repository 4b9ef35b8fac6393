import { existsSync, readFileSync, statSync } from "node:fs";

import { decodeFile, expandHome, parseShallowJson, visibleText } from "@quorate/wire/text";
import { checkCredentials, type Credentials, unusable } from "./credentials.ts";
import { checkPem, credentialsInPem } from "./pem-credentials.ts";

const FILE_MAX_BYTES: number = 1024 * 1024;
const PATH_MAX_UNITS = 400;

const FILE_PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  ENOTDIR: "there is no such file",
  EACCES: "this user may not read it; check its owner and mode",
  EISDIR: "it is a directory; name the file in it, such as shop.creds or cluster.key",
};

/**
 * Parses a credentials file, a cluster key, or a PEM file with CA certificates and optionally a
 * client's certificate and key.
 *
 * @param source names the credentials in errors, which never quote their contents.
 * @throws RequestError `invalid`.
 */
export function parseCredentials(
  contents: string | Uint8Array,
  source: string = "the credentials",
): Credentials {
  const text = (typeof contents === "string" ? contents : decodeFile(contents))?.trim();
  if (text === undefined) throw unusable(source, "it is not text; credentials are JSON or PEM");
  if (text === "") throw unusable(source, "it is empty");
  if (/^["']/u.test(text)) throw unusable(source, "it is wrapped in quotes; remove them");
  const isPem = !text.startsWith("{") && text.includes("-----BEGIN ");
  const credentials = isPem
    ? credentialsInPem(text, source)
    : checkCredentials(jsonIn(text, source), source);
  checkPem(credentials, source);
  return credentials;
}

function jsonIn(text: string, source: string): unknown {
  try {
    return parseShallowJson(text);
  } catch {
    // The parser's message quotes the text.
    if (!text.startsWith("{")) return null;
    throw unusable(source, "it is damaged or cut short (not valid JSON); copy it again");
  }
}

/** Secret stores often put a file's contents in a variable, where its path was expected. */
export function isContents(pathOrContents: string): boolean {
  return /^\s*\{|-----BEGIN /u.test(pathOrContents);
}

/** How errors name a file. A very long "path" is probably an encoded secret, and is not shown. */
export function nameOfFile(path: string): string {
  return path.length > PATH_MAX_UNITS ? "the credentials file" : visibleText(path);
}

/** Expands a `~` that no shell has expanded. */
export function withHome(path: string): string {
  return expandHome(path, () => process.getBuiltinModule("node:os").homedir(), existsSync);
}

/** @throws RequestError `invalid`. */
export function readSecretFile(path: string, source: string): Buffer {
  let problem = "it is too large to be credentials";
  try {
    const stats = statSync(path);
    if (stats.isCharacterDevice()) problem = "it is a device, not a file";
    else if (stats.size <= FILE_MAX_BYTES) return readFileSync(path);
  } catch (error) {
    const { code = "", name } = error as NodeJS.ErrnoException;
    problem = FILE_PROBLEMS[code] ?? `it cannot be read (${code === "" ? name : code})`;
  }
  throw unusable(source, problem);
}

/**
 * Reads a file that {@link parseCredentials} accepts.
 *
 * @throws RequestError `invalid`.
 */
export function readCredentials(path: string): Credentials {
  if (isContents(path)) return parseCredentials(path);
  const source = nameOfFile(path);
  if (path.length > PATH_MAX_UNITS && isContents(Buffer.from(path, "base64").toString())) {
    throw unusable(source, "it is encoded in base64; decode it, or pass the path of the file");
  }
  return parseCredentials(readSecretFile(withHome(path), source), source);
}
