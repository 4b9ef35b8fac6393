import type { DiskReading } from "@quorate/node/playback";
import type { NodeId } from "@quorate/wire";
import type { StartProgress } from "../local-cluster/processes/start-progress.ts";
import type { KnownProcess } from "../cluster/observation/node-answer.ts";

/** The state of a node's process. `paused` means stopped by SIGSTOP. */
export type LocalProcessState = "running" | "paused" | "stopped";

/** A node whose process this machine started and may signal. */
export interface LocalNode {
  readonly id: NodeId;
  readonly clusterId?: string;
  /** `host:port` of its listener, kept while it is stopped. */
  readonly address: string;
  readonly state: LocalProcessState;
  /** Null while it is stopped. */
  readonly pid: number | null;
  /**
   * How far a starting node has got in loading its data, before it accepts connections. Absent if
   * it has reported no progress.
   */
  readonly starting?: StartProgress;
  /**
   * Identifies the node's most recently started process, so that the dashboard can check that a
   * reply comes from that process. If absent or null, a reply from any process at the node's
   * address is accepted.
   */
  readonly run?: KnownProcess["latestRun"];
  /**
   * The time at which a command or a dashboard killed the node's latest process with SIGKILL.
   * Absent if the process was not killed that way.
   */
  readonly killedAtMs?: number;
  /** Whether the node has run before, and its data has since been deleted. */
  readonly dataLost?: boolean;
}

/** The result of a signal or a start. A refusal has a reason and possibly a remedy. */
export type LocalActionResult =
  | { readonly kind: "done"; readonly pid: number | null }
  | { readonly kind: "refused"; readonly why: string; readonly remedy: string | null };

/**
 * Kills, pauses and starts the nodes on this machine, for the dashboard's keyboard shortcuts. Every
 * call verifies the process id and its start time before it signals, so a reused process id is
 * never signalled. {@link list} omits nodes that were not started here.
 */
export interface LocalActions {
  /** The nodes of this cluster that were started here, running or not. */
  list(): Promise<readonly LocalNode[]>;
  /** Reads a stopped node's disk without changing or locking it. Never rejects. */
  readDisk(this: void, id: NodeId, signal: AbortSignal): Promise<DiskReading>;
  /** SIGKILL; resolves when the process is gone. */
  kill(id: NodeId): Promise<LocalActionResult>;
  /** Starts a stopped node with its old data and ports; resolves when it listens. */
  start(id: NodeId): Promise<LocalActionResult>;
  /** Stops the node (SIGTERM, later SIGKILL) and starts it again. */
  restart(id: NodeId): Promise<LocalActionResult>;
  /** SIGSTOP: the process keeps its connections open but does not reply. */
  pause(id: NodeId): Promise<LocalActionResult>;
  /** SIGCONT. */
  resume(id: NodeId): Promise<LocalActionResult>;
}
