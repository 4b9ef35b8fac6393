import { accessSync, constants, existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { formatBytes } from "@quorate/wire/text";

import type { CommandContext } from "../../input/context.ts";
import { createStreamClient } from "../../dash-state/stream.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { toFsPath, expandTilde } from "../../input/input-file.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { relayEndpoint } from "../../cluster/health/node-health.ts";
import { requireMonitorPermission } from "../../cluster/observation/require-monitor.ts";
import { Recorder } from "../../recording/recorder.ts";
import { observeTarget } from "../../target/observed-cluster.ts";

/**
 * Records the cluster's activity to the file `path` for `durationMs`, or until Ctrl-C if that is
 * null. The recording includes each node's trace, a stream of its Raft events. In the result,
 * `gaps` counts the places where part of a trace is missing.
 */
export async function recordTo(
  context: CommandContext,
  path: string,
  durationMs: number | null,
): Promise<Record<"tookMs" | "bytes" | "events" | "gaps", number>> {
  const { target, report } = await observeTarget(context);
  await requireMonitorPermission(target, "record");
  await using client = createStreamClient(target.endpoints);
  using recorder = new Recorder(client, path);
  const beganMs = performance.now();
  const timeout = new AbortController();
  const timer = durationMs === null ? undefined : setTimeout(() => timeout.abort(), durationMs);
  const stopSignal = AbortSignal.any([context.interrupts.enableGracefulStop(), timeout.signal]);
  const progress = new ProgressLine(context.stderr, context.options.quiet);
  progress.show(
    () =>
      `recording: ${formatDuration(performance.now() - beganMs)}, ${recorder.events} events, ${formatBytes(recorder.bytes, "decimal")}; Ctrl-C to stop`,
  );
  try {
    await recorder.run(target.cluster?.name ?? target.endpoints.join(","), stopSignal);
  } finally {
    clearTimeout(timer);
    progress.end();
  }
  for (const [id, why] of recorder.traceRefusals) context.printer.note(`No trace of ${id}: ${why}`);
  for (const { id } of report.nodes.filter((node) => relayEndpoint(node) !== null)) {
    context.printer.note(`No trace of ${id}: it needs a direct connection`);
  }
  const { bytes, events, traceGapCount } = recorder;
  return { tookMs: Math.round(performance.now() - beganMs), bytes, events, gaps: traceGapCount };
}

/** Runs `work` with a temporary path for a recording, which is kept only if `work` fails. */
export async function withTemporaryRecordingPath(
  { printer }: CommandContext,
  work: (path: string) => Promise<void>,
): Promise<void> {
  const folder = withFileErrors(tmpdir(), "written", () =>
    mkdtempSync(join(tmpdir(), "quorate-record-")),
  );
  const path = join(folder, "run.jsonl");
  try {
    await work(path);
    rmSync(path, { force: true });
  } finally {
    if (existsSync(path)) printer.note(`The recording is kept, for --from: ${path}`);
    else rmSync(folder, { recursive: true });
  }
}

/**
 * Validates output paths. An existing file may be a recording that cannot be made again, so it is
 * overwritten only with `force`. The file `inputPath` is never overwritten.
 */
export function checkOutputPaths(
  paths: readonly string[],
  force: boolean,
  inputPath: string | undefined,
): void {
  const resolvedPaths = [...paths, ...(inputPath === undefined ? [] : [inputPath])].map((path) =>
    resolve(expandTilde(path)),
  );
  if (new Set(resolvedPaths).size < resolvedPaths.length) {
    throw new CommandError("usage", "the same file is named twice");
  }
  for (const path of paths) {
    withFileErrors(path, "written", () => accessSync(toFsPath(dirname(path)), constants.W_OK));
  }
  const existingPath = paths.find(
    (path) =>
      withFileErrors(path, "written", () =>
        statSync(toFsPath(path), { throwIfNoEntry: false }),
      )?.isFile() === true,
  );
  if (existingPath === undefined || force) return;
  throw new CommandError("localConflict", `${existingPath} already exists`, {
    try: ["choose another name", "--force overwrites it"],
  });
}
