import { statSync } from "node:fs";

import { decodeFile } from "@quorate/wire/text";
import { RequestError } from "../runtime/request-error.ts";
import { checkCredentials, type Credentials, credentialsOf, unusable } from "./credentials.ts";
import {
  isContents,
  nameOfFile,
  readCredentials,
  readSecretFile,
  withHome,
} from "./credentials-file.ts";
import { checkPem } from "./pem-credentials.ts";

/** Credentials that follow their files, so that renewed certificates need no restart. */
export class CredentialsSource {
  readonly #read: () => Credentials;
  readonly #paths: readonly string[];
  #version: string | null;
  #current: Credentials;

  /** @throws RequestError `invalid` if `read` does. */
  constructor(read: () => Credentials, paths: readonly string[] = []) {
    this.#read = read;
    this.#paths = paths;
    this.#version = versionOf(paths);
    this.#current = read();
  }

  /**
   * The same object until a file changes. While a file is missing or half-written, the last good
   * credentials stay in use.
   */
  current(): Credentials {
    const version = versionOf(this.#paths);
    if (version === null || version === this.#version) return this.#current;
    this.#version = version;
    try {
      this.#current = this.#read();
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
    }
    return this.#current;
  }
}

/** Changes whenever one of the files does. Null: one is missing, or is a pipe, which is read once. */
function versionOf(paths: readonly string[]): string | null {
  try {
    const all = paths.map((path) => statSync(path, { bigint: true }));
    if (!all.every((stats) => stats.isFile())) return null;
    return all.map(({ ino, size, mtimeNs, ctimeNs }) => [ino, size, mtimeNs, ctimeNs]).join(" ");
  } catch {
    return null;
  }
}

/** A later change of the working directory must not lose the file. */
function absolute(path: string): string {
  return process.getBuiltinModule("node:path").resolve(withHome(path));
}

/** The source for the option `credentials`. @throws RequestError `invalid`. */
export function sourceOfCredentials(given: unknown): CredentialsSource {
  if (typeof given === "object" && given !== null && "href" in given) {
    throw unusable("credentials", "expected a path, not a URL; pass fileURLToPath(url)");
  }
  if (typeof given === "string" && !isContents(given)) {
    if (given.trim() === "") throw unusable("credentials", "the path is empty");
    const path = absolute(given.trim());
    return new CredentialsSource(() => readCredentials(path), [path]);
  }
  return new CredentialsSource(() => {
    if (typeof given === "string") return readCredentials(given);
    if (ArrayBuffer.isView(given)) return readCredentials(textOf(given, "credentials"));
    const credentials = checkCredentials(given, "credentials");
    checkPem(credentials, "credentials");
    return credentials;
  });
}

function textOf({ buffer, byteOffset, byteLength }: ArrayBufferView, source: string): string {
  const text = decodeFile(new Uint8Array(buffer, byteOffset, byteLength));
  if (text !== null && isContents(text)) return text;
  throw unusable(source, "it is not PEM text");
}

const TLS_FIELDS = ["ca", "cert", "key"];

/** The source for the option `tls`. @throws RequestError `invalid`. */
export function sourceOfTls(given: unknown): CredentialsSource {
  const fields = (typeof given === "object" ? { ...given } : {}) as Record<string, unknown>;
  const other = Object.keys(fields).find((name) => !TLS_FIELDS.includes(name));
  if (other !== undefined) {
    const why = "a node is always verified, by the name in its certificate";
    throw unusable("tls", `only ca, cert and key have an effect, not ${nameOfFile(other)}; ${why}`);
  }
  const paths: string[] = [];
  const [ca = null, certificate = null, key = null] = TLS_FIELDS.map((name) => {
    const parts = [fields[name] ?? []].flat().map((part) => readerOf(part, `tls.${name}`, paths));
    return parts.length === 0 ? null : (): string => parts.map((read) => read()).join("\n");
  });
  if (ca === null) {
    throw unusable("tls", "ca is missing, so no node could be verified; pass { ca, cert, key }");
  }
  if ((certificate === null) !== (key === null)) {
    throw unusable("tls", "cert and key belong together");
  }
  return new CredentialsSource(() => {
    const own =
      certificate !== null && key !== null ? { certificate: certificate(), key: key() } : {};
    const credentials = credentialsOf({ clusterId: null, endpoints: [], ca: ca(), ...own });
    checkPem(credentials, "tls");
    return credentials;
  }, paths);
}

/** `part` is PEM text, its bytes, or a path, which is added to `paths`. */
function readerOf(part: unknown, name: string, paths: string[]): () => string {
  if (typeof part === "string" && !isContents(part)) {
    const path = absolute(part);
    const source = `${name}: ${nameOfFile(part)}`;
    paths.push(path);
    return () => textOf(readSecretFile(path, source), source);
  }
  if (typeof part === "string") return () => part;
  if (!ArrayBuffer.isView(part)) throw unusable(name, "expected PEM text, its bytes, or a path");
  const text = textOf(part, name);
  return () => text;
}
