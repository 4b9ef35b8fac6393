import type { NodeId, NodeStatus } from "@quorate/wire";
import { RequestError } from "@quorate/wire/client";
import { ConnectionError } from "@quorate/wire/net";

import type { LocalNodeState } from "../local-cluster/local-cluster.ts";
import type { RunFile } from "../local-cluster/run-file.ts";
import type { StartProgress } from "../local-cluster/start-progress.ts";
import { startOfRefusing } from "../local-cluster/start-progress.ts";
import type { NodeAnswer, NodeObservation } from "./node-health.ts";

/** What this machine knows of the process of a node. */
export interface KnownProcess {
  readonly state: LocalNodeState;
  /** Null while it is down. */
  readonly pid: number | null;
  /** The process that was started last; null: nobody noted it. */
  readonly run: Pick<RunFile, "pid" | "bootId"> | null;
  readonly dataLost: boolean;
}

/** A node that was asked, or listened to. */
export interface AskedNode {
  readonly id: NodeId;
  readonly address: string;
  /** Null: not a process of a local cluster. */
  readonly local: KnownProcess | null;
}

function connectionErrorIn(error: unknown): ConnectionError | null {
  if (error instanceof ConnectionError) return error;
  if (!(error instanceof RequestError)) return null;
  for (const attempt of error.attempts) {
    if (attempt.error instanceof ConnectionError) return attempt.error;
  }
  return error.cause instanceof ConnectionError ? error.cause : null;
}

/** What a failed request for a status, or the end of a stream, tells about the node. */
export function answerOfFailure(error: unknown): Exclude<NodeAnswer, { kind: "answered" }> {
  const failure = connectionErrorIn(error);
  if (failure === null) {
    const isTimeout = error instanceof RequestError && error.code === "timeout";
    if (isTimeout) return { kind: "silent" };
    return { kind: "unreachable", detail: error instanceof Error ? error.message : String(error) };
  }
  switch (failure.kind) {
    case "refused":
      return { kind: "refused" };
    case "silent":
      return { kind: "silent" };
    case "timeout":
      return failure.accepted
        ? { kind: "silent" }
        : { kind: "unreachable", detail: "no answer in time" };
    case "unresolved":
      return { kind: "unreachable", detail: "the address does not resolve" };
    case "reset":
    case "closed":
    case "overflow":
      return { kind: "unreachable", detail: "the connection was cut" };
    case "helloRefused":
    case "protocol":
      return { kind: "unreachable", detail: failure.refusal?.message ?? failure.message };
  }
}

/**
 * Combines what was heard of a node with what this machine knows of its process. `told` is the
 * progress of its start, from its own file.
 */
export function observeNode(
  { id, address, local }: AskedNode,
  heard: NodeAnswer,
  told: StartProgress | null,
): NodeObservation {
  // A process that was killed or paused since is not described by what it said before.
  const isMute = local?.state === "down" || local?.state === "paused";
  const answer =
    heard.kind === "answered" && local !== null ? checkAnswer(id, local, heard.status) : heard;
  // A process that accepts a connection and stays silent listens already.
  const isRefusing = answer.kind === "refused" && local !== null;
  return {
    id,
    address,
    answer: isMute ? { kind: "silent" } : answer,
    localState: local?.state ?? null,
    dataLost: local?.dataLost === true,
    starting: isRefusing ? startOfRefusing(local, told) : told,
  };
}

/**
 * Whether the answer comes from the process that is noted in `run.json`. Another process on its
 * port must not decide which process is signalled.
 */
function checkAnswer(id: NodeId, { run }: KnownProcess, status: NodeStatus): NodeAnswer {
  if (run === null) return { kind: "answered", status };
  const isSameProcess = run.bootId === null ? status.pid === run.pid : status.bootId === run.bootId;
  if (status.nodeId === id && isSameProcess) return { kind: "answered", status };
  const other = `node ${status.nodeId} of cluster ${status.clusterId}, pid ${status.pid}`;
  return { kind: "unreachable", detail: `another process answers on its port: ${other}` };
}
