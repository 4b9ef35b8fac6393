/**
 * An archive is a cluster's continuous backup. Its target is the directory or S3 bucket in which it
 * is stored, as named objects.
 */
import { CommandError } from "../shell/errors.ts";

/** An object or a folder directly inside the listed folder. */
export interface TargetEntry {
  /** The last part of its name, without a slash. */
  readonly name: string;
  readonly isFolder: boolean;
  /** 0 for a folder. */
  readonly sizeBytes: number;
}

/**
 * The storage that holds an archive: a directory or an S3 bucket. Object names are relative paths,
 * with `/` between their parts. No part is empty or starts with a dot. A folder normally exists
 * only through the objects in it, but a crash can leave an empty folder.
 * A write is atomic, and durable on return. A write that reports a failure may still take effect.
 * Methods report failures with a {@link TargetError}. A target is opened with an `AbortSignal`.
 * Once that signal aborts, methods fail with its reason instead.
 */
export interface ArchiveTarget {
  /** The target as the user would type it, without a final slash. */
  readonly location: string;
  /** Creates or replaces an object. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /**
   * Creates an object, or fails with `exists`. If the object already exists with identical
   * contents, the call succeeds, so it is safe to retry after a lost reply.
   */
  create(name: string, bytes: Uint8Array): Promise<void>;
  /**
   * Like `put`, from a local file and in bounded memory. Fails with `missing` if the file cannot be
   * opened.
   */
  upload(name: string, file: string): Promise<void>;
  get(name: string): Promise<Uint8Array>;
  /**
   * Reads a large object in bounded memory. Chunk buffers are not reused, so the caller may keep
   * them.
   */
  stream(name: string): AsyncIterable<Uint8Array>;
  /**
   * Lists a folder; `""` means the target's root. Entries are sorted as S3 sorts them: bytewise, as
   * if folder names ended with a slash. The whole listing is held in memory for sorting. A folder
   * that does not exist is listed as empty.
   */
  list(folder: string): AsyncIterable<TargetEntry>;
  /** Deletes an object. A missing object is not an error. */
  delete(name: string): Promise<void>;
}

/**
 * Why an operation on an archive's storage failed.
 * - `missing`: the target exists, but the object does not.
 * - `exists`: `create` hit an object with the same name but different contents.
 * - `denied`: the credentials, permissions, bucket or region are wrong, so an operator must act.
 * - `unreachable`: a possibly temporary failure, such as a network or server error, or a full or
 * unmounted disk.
 */
export type TargetFailure = "missing" | "exists" | "denied" | "unreachable";

const EXIT_REASON_BY_FAILURE = {
  missing: "notFound",
  exists: "localConflict",
  denied: "denied",
  unreachable: "failed",
} as const;

/** A failed operation on a target. It is a CommandError, so commands need not translate it. */
export class TargetError extends CommandError {
  readonly failure: TargetFailure;

  constructor(
    failure: TargetFailure,
    message: string,
    options?: ConstructorParameters<typeof CommandError>[2],
  ) {
    super(EXIT_REASON_BY_FAILURE[failure], message, options);
    this.failure = failure;
  }
}

export function isTargetFailure(error: unknown, failure: TargetFailure): boolean {
  return error instanceof TargetError && error.failure === failure;
}

/** Like `get`, but returns null if the object does not exist. */
export async function getIfExists(target: ArchiveTarget, name: string): Promise<Uint8Array | null> {
  try {
    return await target.get(name);
  } catch (error) {
    if (isTargetFailure(error, "missing")) return null;
    throw error;
  }
}

/**
 * For a `create` that found an existing object: succeeds if that object has the same bytes, and
 * otherwise throws `exists`.
 */
export async function requireSameBytes(
  target: ArchiveTarget,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  const existingBytes = await getIfExists(target, name);
  if (existingBytes !== null && Buffer.compare(existingBytes, bytes) === 0) return;
  throw new TargetError("exists", `${target.location}/${name} already exists`);
}

/** Fails an `upload` whose local file cannot be opened. */
export function throwLocalFileMissing(cause: unknown): never {
  const message = `the local copy is lost: ${(cause as Error).message}`;
  throw new TargetError("missing", message, { cause });
}

/** The order of {@link ArchiveTarget.list}. */
export function compareEntries(left: TargetEntry, right: TargetEntry): number {
  const keyOf = ({ name, isFolder }: TargetEntry): Buffer =>
    Buffer.from(name + (isFolder ? "/" : ""));
  return Buffer.compare(keyOf(left), keyOf(right));
}
