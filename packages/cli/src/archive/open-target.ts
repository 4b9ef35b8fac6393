import type { Environment } from "../shell/environment.ts";
import { DirectoryTarget } from "./directory-target.ts";
import { readS3Settings } from "./s3-settings.ts";
import type { ArchiveTarget } from "./target.ts";

export interface TargetOptions {
  /** Has the `AWS_*` variables. */
  readonly environment: Environment;
  /** Ends the calls in flight, and fails later ones. */
  readonly signal?: AbortSignal;
}

/** Whether the text names a target by a URL such as `s3://bucket/prefix`, and not by a path. */
export function isTargetUrl(text: string): boolean {
  return /^[a-z][a-z\d+.-]*:\/\//iu.test(text);
}

/**
 * Reads and creates nothing yet.
 *
 * @throws CommandError `usage`
 */
export async function openTarget(text: string, options: TargetOptions): Promise<ArchiveTarget> {
  if (text !== "" && !isTargetUrl(text)) return new DirectoryTarget(text, options.signal);
  const settings = readS3Settings(text, options.environment);
  const { S3Target } = await import("./s3-target.ts");
  return new S3Target(settings, options.signal);
}
