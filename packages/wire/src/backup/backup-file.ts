import { randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import * as fs from "node:fs/promises";
import { dirname } from "node:path";
import type { BackupHeader } from "./backup-header.ts";
import { BackupDecoder } from "./backup-decoder.ts";
import { BackupEncoder } from "./backup-encoder.ts";
import { BackupError } from "./backup-error.ts";
import type { BackupSummary } from "./backup-format.ts";
import { syncFolderAsync } from "../files/index.ts";

const READ_CHUNK_BYTES = 1024 * 1024;
/**
 * Sync after this many bytes. One large sync at the end would stall the log writes of a node on the
 * same disk.
 */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

export interface ReadBackupOptions {
  /**
   * Receives the store's snapshot in chunks. A chunk's buffer is valid only during the call. If
   * reading or verifying the file fails later, discard everything received.
   */
  readonly onContent?: (chunk: Uint8Array) => void;
  /** `totalBytes` is 0 for a pipe. */
  readonly onProgress?: (bytes: number, totalBytes: number) => void;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Reads and verifies a whole backup file.
 *
 * @throws {BackupError}
 */
export async function readBackupFile(
  path: string,
  { onContent, onProgress, signal }: ReadBackupOptions = {},
): Promise<BackupSummary> {
  const handle = await wrapFileError(fs.open(path, "r"));
  try {
    const { size } = await wrapFileError(handle.stat());
    const decoder = new BackupDecoder(onContent);
    const buffer = Buffer.allocUnsafe(READ_CHUNK_BYTES);
    for (let totalReadBytes = 0; ;) {
      signal?.throwIfAborted();
      const { bytesRead } = await wrapFileError(handle.read(buffer, 0, READ_CHUNK_BYTES, null));
      if (bytesRead === 0) return decoder.finish();
      decoder.write(buffer.subarray(0, bytesRead));
      totalReadBytes += bytesRead;
      onProgress?.(totalReadBytes, size);
    }
  } finally {
    await handle.close();
  }
}

/** A snapshot of the store, and the header to write before it. */
export interface BackupSource {
  readonly header: BackupHeader;
  /**
   * The snapshot's bytes. If the iterator cannot deliver all of them, it must throw instead of just
   * ending. Each chunk is written before the next is requested.
   */
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/**
 * Adds the backup format's header and trailer to a snapshot, and writes the result with
 * {@link storeBackupFile}.
 */
export function writeBackupFile(
  path: string,
  source: BackupSource,
  verifyOptions: Omit<ReadBackupOptions, "onContent"> = {},
): Promise<BackupSummary> {
  return storeBackupFile(path, addHeaderAndTrailer(source), verifyOptions);
}

async function* addHeaderAndTrailer({ header, content }: BackupSource): AsyncGenerator<Uint8Array> {
  const encoder = new BackupEncoder(header);
  yield encoder.start;
  for await (const chunk of content) {
    encoder.add(chunk);
    yield chunk;
  }
  yield encoder.finish().trailer;
}

/**
 * Writes a backup file that only its owner can read. The data goes to a temporary file, which is
 * synced, verified, and then renamed to `path`, replacing any older file. A crash may leave the
 * temporary file `PATH.*.partial` behind, but never an incomplete file at `path`.
 *
 * @param chunks The file's bytes, including header and trailer. Iteration starts only after the
 * temporary file has been created.
 * @throws {BackupError}, or whatever iterating over `chunks` throws.
 */
export async function storeBackupFile(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  verifyOptions: Omit<ReadBackupOptions, "onContent"> = {},
): Promise<BackupSummary> {
  const target = await resolveTarget(path);
  const temporary = `${target}.${randomBytes(4).toString("hex")}.partial`;
  const handle = await wrapFileError(fs.open(temporary, "wx", 0o600));
  try {
    await writeAllAndSync(handle, chunks);
    const summary = await readBackupFile(temporary, verifyOptions);
    await wrapFileError(fs.rename(temporary, target));
    // Windows refuses to sync a folder. SQLite syncs none there either.
    if (process.platform !== "win32") await wrapFileError(syncFolderAsync(dirname(target)));
    return summary;
  } finally {
    await fs.rm(temporary, { force: true });
    await wrapFileError(handle.close());
  }
}

/**
 * Resolves symbolic links and rejects special files, because the final rename would otherwise
 * replace the link or the device itself.
 */
async function resolveTarget(path: string): Promise<string> {
  const existingStats = await fs.stat(path).catch(() => null);
  if (existingStats === null) return path;
  if (!existingStats.isFile()) throw new BackupError("file", "it exists and is not a regular file");
  return wrapFileError(fs.realpath(path));
}

async function writeAllAndSync(
  handle: FileHandle,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  let unsyncedBytes = 0;
  for await (const chunk of chunks) {
    await wrapFileError(handle.writeFile(chunk));
    unsyncedBytes += chunk.length;
    if (unsyncedBytes < SYNC_EVERY_BYTES) continue;
    await wrapFileError(handle.datasync());
    unsyncedBytes = 0;
  }
  await wrapFileError(handle.sync());
}

async function wrapFileError<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation;
  } catch (cause) {
    // Keep only the reason from a message like "ENOENT: no such file or directory, open '…'",
    // because its path may be the temporary file's.
    const { message } = cause as Error;
    throw new BackupError("file", /^E\w+: ([^,]+)/u.exec(message)?.[1] ?? message, { cause });
  }
}
