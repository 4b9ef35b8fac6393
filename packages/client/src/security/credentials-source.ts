import { existsSync, readFileSync, statSync } from "node:fs";

import { decodeFile, expandHome, parseShallowJson, visibleText } from "@quorate/wire/text";
import { RequestError } from "../runtime/request-error.ts";
import {
  checkCredentials,
  type Credentials,
  createCredentials,
  credentialsError,
} from "./credentials.ts";
import { validatePemCredentials, parsePemCredentials } from "./pem-credentials.ts";

const FILE_MAX_BYTES: number = 1024 * 1024;
const PATH_MAX_LENGTH = 400;
/**
 * Matches text that looks like a file path: it starts with `/`, `.`, `~` or a drive letter, or ends
 * with a file extension. Other text may be a secret, such as a base64-encoded private key.
 */
const PATH_PATTERN = /^(?:[/.~]|[a-z]:\\)|\.[a-z]{2,5}\s*$/iu;

const FILE_PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  ENOTDIR: "there is no such file",
  EACCES: "this user may not read it; check its owner and mode",
  EISDIR: "it is a directory; name the file in it, such as shop.creds or cluster.key",
};

/**
 * Credentials that are reloaded when their files change, so that renewed certificates need no
 * restart.
 */
export class CredentialsSource {
  readonly #read: () => Credentials;
  readonly #paths: readonly string[];
  #fingerprint: string | null;
  #current: Credentials;

  /** @throws RequestError `invalid` if `read` throws that error. */
  constructor(read: () => Credentials, paths: readonly string[] = []) {
    this.#read = read;
    this.#paths = paths;
    this.#fingerprint = filesFingerprint(paths);
    this.#current = read();
  }

  /**
   * Returns the credentials, and reloads them first if a file has changed. Without a change, it
   * returns the same object each time. While a file is missing or half-written, the last good
   * credentials stay in use.
   */
  current(): Credentials {
    const fingerprint = filesFingerprint(this.#paths);
    if (fingerprint === null || fingerprint === this.#fingerprint) return this.#current;
    this.#fingerprint = fingerprint;
    try {
      this.#current = this.#read();
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
    }
    return this.#current;
  }
}

/**
 * A string that changes whenever one of the files does. Null if a file is missing, or is a pipe,
 * which can be read only once.
 */
function filesFingerprint(paths: readonly string[]): string | null {
  try {
    const fileStats = paths.map((path) => statSync(path, { bigint: true }));
    if (!fileStats.every((stats) => stats.isFile())) return null;
    return fileStats
      .map(({ ino, size, mtimeNs, ctimeNs }) => [ino, size, mtimeNs, ctimeNs])
      .join(" ");
  } catch {
    return null;
  }
}

/** Resolves the path now, so that the file is still found if the working directory changes later. */
function toAbsolutePath(path: string): string {
  return process.getBuiltinModule("node:path").resolve(expandTilde(path));
}

/**
 * Creates a `CredentialsSource` from the client's `credentials` option. @throws RequestError
 * `invalid`.
 */
export function createCredentialsSource(optionValue: unknown): CredentialsSource {
  if (typeof optionValue === "object" && optionValue !== null && "href" in optionValue) {
    throw credentialsError("credentials", "expected a path, not a URL; pass fileURLToPath(url)");
  }
  if (typeof optionValue === "string" && !isFileContents(optionValue)) {
    if (optionValue.trim() === "") throw credentialsError("credentials", "the path is empty");
    const path = toAbsolutePath(optionValue.trim());
    // `optionValue` may be a secret that was passed by mistake, so error messages hide any value
    // that does not look like a path. But a secret that has been made absolute does look like a
    // path, and would be printed. So pass the absolute `path` only if the file exists or
    // `optionValue` already looks like a path.
    return new CredentialsSource(
      () =>
        readCredentials(existsSync(path) || PATH_PATTERN.test(optionValue) ? path : optionValue),
      [path],
    );
  }
  return new CredentialsSource(() => {
    if (typeof optionValue === "string") return readCredentials(optionValue);
    if (ArrayBuffer.isView(optionValue)) {
      return readCredentials(decodePem(optionValue, "credentials"));
    }
    const credentials = checkCredentials(optionValue, "credentials");
    validatePemCredentials(credentials, "credentials");
    return credentials;
  });
}

function decodePem(
  { buffer, byteOffset, byteLength }: ArrayBufferView,
  errorLabel: string,
): string {
  const text = decodeFile(new Uint8Array(buffer, byteOffset, byteLength));
  if (text !== null && isFileContents(text)) return text;
  throw credentialsError(errorLabel, "it is not PEM text");
}

const TLS_FIELDS = ["ca", "cert", "key"];

/** Creates a `CredentialsSource` from the client's `tls` option. @throws RequestError `invalid`. */
export function createTlsSource(optionValue: unknown): CredentialsSource {
  const fields = (typeof optionValue === "object" ? { ...optionValue } : {}) as Record<
    string,
    unknown
  >;
  const unknownField = Object.keys(fields).find((name) => !TLS_FIELDS.includes(name));
  if (unknownField !== undefined) {
    const why = "a node is always verified, by the name in its certificate";
    throw credentialsError(
      "tls",
      `only ca, cert and key have an effect, not ${visibleText(unknownField)}; ${why}`,
    );
  }
  const paths: string[] = [];
  const [ca = null, certificate = null, key = null] = TLS_FIELDS.map((name) => {
    const parts = [fields[name] ?? []]
      .flat()
      .map((part) => createPemReader(part, `tls.${name}`, paths));
    return parts.length === 0 ? null : (): string => parts.map((read) => read()).join("\n");
  });
  if (ca === null) {
    throw credentialsError(
      "tls",
      "ca is missing, so no node could be verified; pass { ca, cert, key }",
    );
  }
  if ((certificate === null) !== (key === null)) {
    throw credentialsError("tls", "cert and key belong together");
  }
  return new CredentialsSource(() => {
    const identity =
      certificate !== null && key !== null ? { certificate: certificate(), key: key() } : {};
    const credentials = createCredentials({
      clusterId: null,
      endpoints: [],
      ca: ca(),
      ...identity,
    });
    validatePemCredentials(credentials, "tls");
    return credentials;
  }, paths);
}

/**
 * Returns a function that reads `part` as PEM text. `part` may be the text, its bytes, or a file's
 * path. A path is also appended to `paths`.
 */
function createPemReader(part: unknown, name: string, paths: string[]): () => string {
  if (typeof part === "string" && !isFileContents(part)) {
    const path = toAbsolutePath(part);
    const errorLabel = `${name}: ${describePath(part)}`;
    paths.push(path);
    return () => decodePem(readSecretFile(path, errorLabel), errorLabel);
  }
  if (typeof part === "string") return () => part;
  if (!ArrayBuffer.isView(part)) {
    throw credentialsError(name, "expected PEM text, its bytes, or a path");
  }
  const text = decodePem(part, name);
  return () => text;
}

/**
 * Parses a credentials file, a cluster key (the certificate and private key of the cluster's CA),
 * or a PEM file with CA certificates and optionally a client's certificate and key.
 *
 * @param source What error messages call the credentials, such as a file name. Error messages never
 * quote the contents.
 * @throws RequestError `invalid`.
 */
export function parseCredentials(
  contents: string | Uint8Array,
  source: string = "the credentials",
): Credentials {
  const text = (typeof contents === "string" ? contents : decodeFile(contents))?.trim();
  if (text === undefined) {
    throw credentialsError(source, "it is not text; credentials are JSON or PEM");
  }
  if (text === "") throw credentialsError(source, "it is empty");
  if (/^["']/u.test(text)) throw credentialsError(source, "it is wrapped in quotes; remove them");
  const isPem = !text.startsWith("{") && text.includes("-----BEGIN ");
  const credentials = isPem
    ? parsePemCredentials(text, source)
    : checkCredentials(parseCredentialsJson(text, source), source);
  validatePemCredentials(credentials, source);
  return credentials;
}

function parseCredentialsJson(text: string, errorLabel: string): unknown {
  try {
    return parseShallowJson(text);
  } catch {
    // Discard the parser's message, because it quotes the secret text.
    if (!text.startsWith("{")) return null;
    throw credentialsError(
      errorLabel,
      "it is damaged or cut short (not valid JSON); copy it again",
    );
  }
}

/**
 * Whether the text is a file's contents (JSON or PEM). Secret stores often put the contents in a
 * variable where a path was expected.
 */
export function isFileContents(pathOrContents: string): boolean {
  return /^\s*\{|-----BEGIN /u.test(pathOrContents);
}

/**
 * Names a file in errors. Text that does not look like a path may be an encoded key or a password,
 * and is not shown.
 */
function describePath(path: string): string {
  const isPath = path.length <= PATH_MAX_LENGTH && PATH_PATTERN.test(path) && !/\n./u.test(path);
  return isPath || existsSync(path)
    ? visibleText(path)
    : "the given path (not shown, in case it is a secret)";
}

/** Replaces a leading `~` with the home directory, for paths that did not pass through a shell. */
function expandTilde(path: string): string {
  return expandHome(path, () => process.getBuiltinModule("node:os").homedir(), existsSync);
}

/** @throws RequestError `invalid`. */
function readSecretFile(path: string, errorLabel: string): Buffer {
  let problem = "it is too large to be credentials";
  try {
    const stats = statSync(path);
    if (stats.isCharacterDevice()) problem = "it is a device, not a file";
    else if (stats.size <= FILE_MAX_BYTES) return readFileSync(path);
  } catch (error) {
    const { code = "", name } = error as NodeJS.ErrnoException;
    problem = FILE_PROBLEMS[code] ?? `it cannot be read (${code === "" ? name : code})`;
  }
  throw credentialsError(errorLabel, problem);
}

/**
 * Reads a file that {@link parseCredentials} accepts.
 *
 * @throws RequestError `invalid`.
 */
export function readCredentials(path: string): Credentials {
  if (isFileContents(path)) return parseCredentials(path);
  const errorLabel = describePath(path);
  if (path.length > PATH_MAX_LENGTH && isFileContents(Buffer.from(path, "base64").toString())) {
    throw credentialsError(
      errorLabel,
      "it is encoded in base64; decode it, or pass the path of the file",
    );
  }
  return parseCredentials(readSecretFile(expandTilde(path), errorLabel), errorLabel);
}
