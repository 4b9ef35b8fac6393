import type { Hello, NodeId } from "@quorate/wire";

import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import type { PatienceLimits } from "../cluster/patience.ts";
import { Patience } from "../cluster/patience.ts";
import type { GreetingTarget } from "./greeting.ts";
import { greetUntilReady } from "./greeting.ts";
import type { LocalNodeReport } from "./local-cluster.ts";
import { startProgressOf } from "./start-progress.ts";

/** How to wait for a node that was started. */
export interface StartWait extends PatienceLimits {
  /** If the node reports a long start, this stops waiting and leaves it running. */
  readonly leavesSlow: boolean;
  readonly signal: AbortSignal;
}

/** The node runs but does not answer yet. It was left running. */
export class UnfinishedStart extends CommandError {}

interface Starting {
  readonly target: GreetingTarget & { readonly nodeId: NodeId };
  /** Rejects when the process ends. */
  readonly exited: Promise<never>;
  readonly observe: () => LocalNodeReport;
}

/**
 * Waits until a node that was started answers, for as long as it gets any further; null: it was left
 * to its work.
 *
 * @throws UnfinishedStart when it stands still, or the time is over. The process goes on.
 * @throws CommandError when the process ends.
 */
export async function awaitReady(starting: Starting, wait: StartWait): Promise<Hello | null> {
  const { target, exited, observe } = starting;
  const patience = new Patience(wait);
  const over = new AbortController();
  let end: UnfinishedStart | null = null;
  const mayGoOn = (): boolean => {
    const node = observe();
    const progress = startProgressOf(node);
    if (wait.leavesSlow && progress !== null) return false;
    const verdict = patience.judge(progress === null ? "" : String(progress.moves));
    if (verdict === "wait") return true;
    end = verdict === "late" ? lateStart(node, wait) : stillStart(node, wait);
    return false;
  };
  const ready = greetUntilReady(target, mayGoOn, AbortSignal.any([wait.signal, over.signal]));
  try {
    const hello = await Promise.race([ready, exited]);
    if (hello === null && end !== null) throw end as UnfinishedStart;
    return hello;
  } catch (error) {
    if (error instanceof CommandError || wait.signal.aborted) throw error;
    const { id, pid } = observe();
    throw new CommandError("failed", `${id} (pid ${pid ?? "-"}) does not let this command in`, {
      why: [error instanceof Error ? error.message : String(error)],
      try: [`quorate logs ${id}`],
      cause: error,
    });
  } finally {
    over.abort();
    // Nobody waits for this any more.
    ready.catch(() => undefined);
  }
}

/** `: it is at 43 %`, or nothing where it has not said. */
function placeOf(node: LocalNodeReport): string {
  const progress = startProgressOf(node);
  return progress === null ? "" : `: it is at ${progress.percent} %`;
}

function lateStart(node: LocalNodeReport, { longestMs }: StartWait): UnfinishedStart {
  const waited = formatDuration(longestMs ?? 0);
  const what = `${node.id} does not answer after ${waited}${placeOf(node)}`;
  return new UnfinishedStart("checkFailed", what, {
    why: [`it goes on (pid ${node.pid ?? "-"})`],
    try: ["quorate status", "quorate up"],
  });
}

function stillStart(node: LocalNodeReport, { stillMs }: StartWait): UnfinishedStart {
  const { id, pid, state } = node;
  const forHowLong = `nothing has moved for ${formatDuration(stillMs)}`;
  const isPaused = state === "paused";
  const reason = isPaused
    ? "its process is paused"
    : "its disk may hang, or the machine is too busy";
  return new UnfinishedStart("failed", `${id} stands still while it starts${placeOf(node)}`, {
    why: [`${forHowLong}: ${reason}`, `it was not ended (pid ${pid ?? "-"})`],
    try: [isPaused ? `quorate resume ${id}` : `quorate logs ${id}`, `quorate stop ${id}`],
  });
}
