import type { NodeStatus } from "@quorate/wire";
import { pacedMs, isSlow } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { HttpReply } from "./http-port.ts";
import type { MonitoredNode, NodePhase } from "./monitored-node.ts";

/**
 * How long the `linearizable_read` check waits. The HTTP client that calls `/readyz` should use a
 * longer timeout.
 */
export const READ_DEADLINE_MS = 2000;

export const PROBE_PATH: RegExp = /^\/(?<probe>livez|readyz)(?:\/(?<check>[^/]+))?\/?$/u;

/** Why a check fails, or null. */
type Failure = string | null;
type Check = (phase: NodePhase, status: NodeStatus | null) => Failure | Promise<Failure>;

const NOT_SERVING_REASONS = {
  waiting: "the node has no data: it is waiting for quorate init, or to join its cluster",
  loading: "the node is loading its data",
  stopping: "the node is stopping",
} as const;

/** Serves `/livez` and `/readyz`, with the same checks, parameters and output as etcd. */
export class Probes {
  readonly #clock: Clock;
  readonly #phase: () => NodePhase;
  /** Callbacks of the probes that are waiting. All of them share one linearizable read. */
  readonly #waitingProbes = new Set<(failure: Failure) => void>();
  #isReading = false;
  readonly #checks: Readonly<Record<"livez" | "readyz", Readonly<Record<string, Check>>>> = {
    // This check always passes: `run` has already read the node's status, so the process responds.
    // A failed liveness probe would get the node restarted, and a restart does not help a node that
    // is waiting for data or has lost its quorum.
    livez: { serializable_read: () => null },
    readyz: {
      data_corruption: (_phase, status) => (status === null ? null : checkCorruption(status)),
      serializable_read: ({ kind }) => (kind === "serving" ? null : NOT_SERVING_REASONS[kind]),
      linearizable_read: (phase, status) =>
        phase.kind === "serving"
          ? this.#checkLinearizableRead(phase.node, isSlow(status ?? {}))
          : NOT_SERVING_REASONS[phase.kind],
      non_learner: (_phase, status) => (status === null ? null : checkIsVoter(status)),
    },
  };

  constructor(clock: Clock, phase: () => NodePhase) {
    this.#clock = clock;
    this.#phase = phase;
  }

  /** Runs all checks of `probe`, or just `onlyCheck` if that is given. */
  async run(
    probe: "livez" | "readyz",
    onlyCheck: string | undefined,
    query: URLSearchParams,
  ): Promise<HttpReply> {
    const checks = Object.entries(this.#checks[probe]);
    const names = checks.map(([name]) => name);
    const usage = `the checks of /${probe} are ${names.join(", ")}\n`;
    if (onlyCheck !== undefined && !names.includes(onlyCheck)) return { status: 404, text: usage };
    const excluded = query.getAll("exclude").flatMap((list) => list.split(","));
    const phase = this.#phase();
    const status = "node" in phase ? phase.node.status() : null;
    const lines: string[] = [];
    let isFailed = false;
    for (const [name, check] of checks) {
      if (excluded.includes(name) || (onlyCheck ?? name) !== name) continue;
      const failure = await check(phase, status);
      lines.push(failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`);
      isFailed ||= failure !== null;
    }
    // Not an error, so that a probe written for etcd or a later version still works.
    if (excluded.some((name) => !names.includes(name))) {
      lines.push(`warn: unknown exclude; ${usage}`);
    }
    if (isFailed) return { status: 503, text: lines.join("") };
    return { status: 200, text: `${query.has("verbose") ? lines.join("") : ""}ok\n` };
  }

  /**
   * Runs a linearizable read. Concurrent probes share one read, so that reads cannot pile up on a
   * lagging node. The deadline is longer if the node has the setting `slow`, which deliberately
   * delays Raft messages.
   */
  #checkLinearizableRead(node: MonitoredNode, isSlowMotion: boolean): Promise<Failure> {
    const waitMs = pacedMs(READ_DEADLINE_MS, isSlowMotion);
    return new Promise((resolve) => {
      const finish = (failure: Failure): void => {
        deadline.cancel();
        this.#waitingProbes.delete(finish);
        resolve(failure);
      };
      const timeoutMessage = `the node has not caught up with a leader in ${Math.round(waitMs)} ms`;
      const deadline = this.#clock.after(waitMs, () => finish(timeoutMessage));
      this.#waitingProbes.add(finish);
      if (this.#isReading) return;
      this.#isReading = true;
      node.readIndex((outcome) => {
        this.#isReading = false;
        const failure = outcome.kind === "ready" ? null : (outcome.message ?? outcome.code);
        for (const finishProbe of this.#waitingProbes) finishProbe(failure);
      });
    });
  }
}

function checkCorruption({ storageLoss = null, differsFrom = null }: NodeStatus): Failure {
  if (storageLoss !== null) {
    return "the node has lost its files: run quorate status before you stop it";
  }
  return differsFrom === null ? null : "its state differs from the leader's";
}

function checkIsVoter({ members, nodeId, retired }: NodeStatus): Failure {
  const ownMember = members.find(({ id }) => id === nodeId);
  if (retired) return "the node was removed from its cluster";
  if (ownMember === undefined) return "the node is not a member yet";
  return ownMember.voter ? null : "the node is a learner";
}
