import type { CommandContext } from "../../input/context.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { describeStartingNodes } from "../../local-cluster/processes/start-progress.ts";
import { ProgressLine } from "../../output/progress-line.ts";

/** Without a terminal, the first progress line is printed after this time. */
const FIRST_NOTE_MS = 5_000;
const NOTE_INTERVAL_MS = 30_000;

/** The progress line for a terminal; empty while no node reports progress. */
export function progressLine(progress: string, isNewCluster: boolean): string {
  const onInterrupt = isNewCluster ? "cancels and deletes the new cluster" : "stops waiting";
  return progress === "" ? "" : `  ${progress}   Ctrl-C ${onInterrupt}`;
}

/**
 * Shows the progress of starting nodes while `work` waits for them: one updating line on a
 * terminal, otherwise an occasional plain line. Quick starts show nothing. `work` must not print.
 *
 * @param isNewCluster - whether Ctrl-C deletes the cluster, as it does while `up` creates one
 */
export async function withStartProgress<Result>(
  context: CommandContext,
  cluster: LocalCluster,
  work: () => Promise<Result>,
  isNewCluster = false,
): Promise<Result> {
  const text = (): string => describeStartingNodes(cluster.nodes());
  const line = new ProgressLine(context.stderr, context.options.quiet);
  const note = (): void => {
    const progress = text();
    if (progress !== "") context.printer.note(progress);
    timer = setTimeout(note, NOTE_INTERVAL_MS);
  };
  let timer = setTimeout(note, FIRST_NOTE_MS);
  if (context.stderr.isTTY === true) clearTimeout(timer);
  line.show(() => progressLine(text(), isNewCluster));
  try {
    return await work();
  } finally {
    clearTimeout(timer);
    line.end();
  }
}
