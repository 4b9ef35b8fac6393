import { constants } from "node:fs";
import { open, stat } from "node:fs/promises";
import { decodeFile } from "@quorate/wire/text";
import type { ConfigFault } from "../config/config-error.ts";
import { ConfigError } from "../config/config-error.ts";
import type { TlsSource } from "../config/security-config.ts";

/** A key, certificate or revocation list file, read from the path in a TLS setting. */
export interface TlsFile {
  readonly setting: "cluster-key" | "tls-cert" | "tls-key" | "tls-ca" | "tls-crl";
  readonly path: string;
  readonly text: string;
  readonly isWorldReadable: boolean;
}

/** Enough for a long revocation list. */
const FILE_MAX_BYTES = 16 * 1024 * 1024;

/**
 * The error for a file that cannot be used. `problem` completes a sentence that starts with the
 * file's path, for example "does not exist".
 */
export function fileError(
  { setting, path }: Pick<TlsFile, "setting" | "path">,
  problem: string,
  remedy: string,
): ConfigError {
  return new ConfigError([{ key: setting, problem: `${path} ${problem}`, remedy }]);
}

/**
 * Reads the files that `source` names. The result is either just the cluster key, or these files in
 * order: the certificate, its private key, the CAs, and any revocation lists.
 * @throws ConfigError that lists every file that cannot be read.
 */
export async function readTlsFiles(source: TlsSource): Promise<[TlsFile, ...TlsFile[]]> {
  const files: TlsFile[] = [];
  const faults: ConfigFault[] = [];
  for (const file of filesOf(source)) {
    try {
      files.push(await readTlsFile(file));
    } catch (error) {
      faults.push(
        ...(error instanceof ConfigError ? error : unreadableFileError(file, error)).faults,
      );
    }
  }
  const [first, ...rest] = files;
  if (first === undefined || faults.length > 0) throw new ConfigError(faults);
  return [first, ...rest];
}

/** Returns a string that changes whenever one of the files is written, replaced or removed. */
export async function readFilesFingerprint(source: TlsSource): Promise<string> {
  const fingerprints = filesOf(source).map(({ path }) =>
    stat(path).then(
      ({ dev, ino, size, mtimeMs, ctimeMs }) => [dev, ino, size, mtimeMs, ctimeMs].join(),
      () => "unreadable",
    ),
  );
  return (await Promise.all(fingerprints)).join(";");
}

/** Warns about private keys that every user of the machine can read. */
export function worldReadableKeyWarnings(files: readonly TlsFile[]): string[] {
  return files
    .filter(({ setting, isWorldReadable }) => isWorldReadable && setting.endsWith("-key"))
    .map(
      ({ path }) =>
        `every user of this machine can read the private key in ${path}; run chmod o-r on it`,
    );
}

function filesOf(source: TlsSource): Pick<TlsFile, "setting" | "path">[] {
  if (source.kind === "clusterKey") return [{ setting: "cluster-key", path: source.path }];
  return [
    { setting: "tls-cert", path: source.cert },
    { setting: "tls-key", path: source.key },
    { setting: "tls-ca", path: source.ca },
    ...(source.crl === null ? [] : [{ setting: "tls-crl", path: source.crl } as const]),
  ];
}

async function readTlsFile(file: Pick<TlsFile, "setting" | "path">): Promise<TlsFile> {
  // Without O_NONBLOCK, this would hang if the path is a named pipe that has no writer.
  const handle = await open(file.path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await handle.stat();
    const remedy = "the path of a PEM file";
    if (!stats.isFile()) throw fileError(file, "is not a regular file", remedy);
    if (stats.size > FILE_MAX_BYTES) throw fileError(file, "is larger than 16 MiB", remedy);
    const text = decodeFile(await handle.readFile());
    if (text === null) throw fileError(file, "is not text", "convert it to PEM");
    return { ...file, text, isWorldReadable: (stats.mode & constants.S_IROTH) !== 0 };
  } finally {
    await handle.close();
  }
}

function unreadableFileError(file: Pick<TlsFile, "setting" | "path">, error: unknown): ConfigError {
  const { code = "unknown error" } = error as NodeJS.ErrnoException;
  if (code === "ENOENT") {
    const remedy =
      file.setting === "cluster-key"
        ? "copy the cluster's key there; for a new cluster, quorate key create writes one"
        : "the path of a PEM file";
    return fileError(file, "does not exist", remedy);
  }
  const remedy = `let the daemon's user (uid ${process.getuid?.() ?? "unknown"}) read it`;
  return fileError(file, `cannot be read (${code})`, remedy);
}
