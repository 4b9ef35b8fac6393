import { clientHello } from "@quorate/wire";
import type { RestoreOptions, RestoreResult, UploadProgress } from "@quorate/wire/founding";
import { restoreCluster } from "@quorate/wire/founding";
import { systemStack } from "@quorate/wire/net";
import { formatBytes } from "@quorate/wire/text";
import { dialer } from "../connection/connect.ts";
import { ProgressLine } from "../output/progress-line.ts";
import type { CommandContext } from "../input/context.ts";

export interface RestoreJob extends Omit<
  RestoreOptions,
  "dialer" | "stack" | "hello" | "wallMs" | "onProgress"
> {
  /** The cluster id that the nodes must have, or null to accept any. */
  readonly clusterId: string | null;
}

/**
 * Restores a backup to the cluster that the command addresses, using the command's credentials, and
 * shows the progress.
 *
 * @throws InitError or BackupError.
 */
export async function runRestore(context: CommandContext, job: RestoreJob): Promise<RestoreResult> {
  const hello = { ...clientHello("quorate-init", String(process.pid)), clusterId: job.clusterId };
  using line = new ProgressLine(context.stderr, context.options.quiet);
  const nodes = new Map<string, UploadProgress>();
  line.show(() => `  ${describeProgress([...nodes.values()], job.backup.sizeBytes)}`);
  return await restoreCluster({
    ...job,
    dialer,
    stack: systemStack,
    hello,
    wallMs: Date.now(),
    onProgress: (progress) => nodes.set(progress.node, progress),
  });
}

/** Describes the progress of the slowest node. */
export function describeProgress(nodes: readonly UploadProgress[], sizeBytes: number): string {
  if (nodes.length === 0) return "reserving the nodes";
  const unfinished = nodes.filter(({ stateHash }) => stateHash === null);
  if (unfinished.length === 0) return "starting the cluster";
  const received = Math.min(...unfinished.map(({ receivedBytes }) => receivedBytes));
  const written = Math.min(...unfinished.map(({ writtenBytes }) => writtenBytes));
  return received < sizeBytes
    ? `uploading the backup: ${Math.floor((100 * received) / sizeBytes)} % of ${formatBytes(sizeBytes, "decimal")}`
    : `writing the nodes' data: ${formatBytes(written, "decimal")}`;
}
