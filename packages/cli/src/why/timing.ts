import type { Measurement, NodeId, NodeStatus } from "@quorate/wire";
import { DISK_STALL_ELECTION_TIMEOUTS } from "@quorate/wire";
import { counted } from "@quorate/wire/text";

import { formatDuration } from "../shell/durations.ts";
import { countElections, type Election } from "./elections.ts";

/** Measurements of one node, in ms. Null means that a value could not be measured. */
export interface NodeTiming extends Omit<Measurement, "wallMs"> {
  readonly status: NodeStatus;
  /** The round trip time to the slowest of the node's peers. */
  readonly roundTripMs: number | null;
  /**
   * How far the node's clock is ahead of this machine's clock, and the maximum error of that
   * measurement.
   */
  readonly clock: { readonly aheadMs: number; readonly errorMs: number } | null;
  readonly elections: readonly Election[];
  /** How far back the node's event history goes. `elections` covers only this period. */
  readonly eventSpanMs: number;
}

export interface TimingCheck {
  readonly name: "broadcastTime" | "pauses" | "mtbf" | "settings" | "clocks";
  readonly text: string;
  /** Null if the check passes. */
  readonly advice: string | null;
  /** Present if there was nothing to check. */
  readonly isSkipped?: true;
}

/** The election timeout must be at least this many times the broadcast time (Raft §5.6). */
const BROADCAST_RATIO_MIN = 10;
/** The mean time between failures must be at least this many times the election timeout. */
const MTBF_RATIO_MIN = 100;
const CLOCK_SKEW_MAX_MS = 1000;
const ELECTION_COUNT_WINDOW_MS = 600_000;

/** Checks broadcastTime ≪ electionTimeout ≪ MTBF (Raft §5.6). `nodes` must not be empty. */
export function checkTiming(nodes: readonly NodeTiming[]): TimingCheck[] {
  const timeoutMs = Math.min(...nodes.map(({ status }) => status.electionTimeoutMs));
  return [
    checkBroadcastTime(nodes, timeoutMs),
    checkPauses(nodes, timeoutMs),
    checkTimeBetweenFailures(nodes, timeoutMs),
    checkSettingsMatch(nodes),
    checkClocks(nodes),
  ];
}

function findWorstNode(
  nodes: readonly NodeTiming[],
  measure: (node: NodeTiming) => number | null,
): [NodeId, number] {
  const measurements = nodes.map((node): [NodeId, number] => [
    node.status.nodeId,
    measure(node) ?? 0,
  ]);
  return measurements.reduce((a, b) => (b[1] > a[1] ? b : a));
}

function raiseTimeoutAdvice(timeoutMs: number): string {
  return `start every node with --election-timeout-ms ${100 * Math.ceil(timeoutMs / 100)}`;
}

/**
 * Returns the advice to remove an injected disk or link delay, or null if no such delay was
 * injected.
 */
function injectedDelayAdvice(nodes: readonly NodeTiming[], kind: "disk" | "link"): string | null {
  const isInjected = nodes
    .flatMap(({ status }) => status.aimedFaults ?? [])
    .some((fault) => fault.kind === kind && (fault.kind !== "link" || fault.delayMs > 0));
  return isInjected ? "remove the injected delay, then measure again: quorate heal" : null;
}

function checkBroadcastTime(nodes: readonly NodeTiming[], timeoutMs: number): TimingCheck {
  const [slowDiskNode, syncMs] = findWorstNode(nodes, (node) => node.syncP50Ms);
  const [slowLinkNode, roundTripMs] = findWorstNode(nodes, (node) => node.roundTripMs);
  const broadcastMs = syncMs + roundTripMs;
  const passes = BROADCAST_RATIO_MIN * broadcastMs <= timeoutMs;
  const [, delayMs] = findWorstNode(nodes, ({ status }) => status.messageDelayMs ?? 0);
  const slowModeNote =
    delayMs > 0 ? `; --slow adds ${formatDuration(2 * delayMs)} to the round trip` : "";
  const remedy =
    syncMs > roundTripMs
      ? `give ${slowDiskNode} a faster disk`
      : `give ${slowLinkNode} faster network links`;
  return {
    name: "broadcastTime",
    text: `broadcastTime ${formatDuration(broadcastMs)} (a round trip and a sync) ${passes ? "≪" : "is over a tenth of"} electionTimeout ${formatDuration(timeoutMs)}${slowModeNote}`,
    advice: passes
      ? null
      : (injectedDelayAdvice(nodes, syncMs > roundTripMs ? "disk" : "link") ??
        `${remedy}, or ${raiseTimeoutAdvice(BROADCAST_RATIO_MIN * broadcastMs)}`),
  };
}

function checkPauses(nodes: readonly NodeTiming[], timeoutMs: number): TimingCheck {
  const [loopNode, loopMs] = findWorstNode(nodes, (node) => node.loopDelayMaxMs);
  const [diskNode, diskMs] = findWorstNode(nodes, (node) => node.syncMaxMs);
  // A node whose disk pauses still sends heartbeats, so that pause may last longer.
  const riskMs = Math.max(loopMs, diskMs / DISK_STALL_ELECTION_TIMEOUTS);
  const isOfDisk = riskMs > loopMs;
  return {
    name: "pauses",
    text: `the longest event loop stall was ${formatDuration(loopMs)}, at ${loopNode}, and the longest sync ${formatDuration(diskMs)}, at ${diskNode}`,
    advice:
      2 * riskMs <= timeoutMs
        ? null
        : (injectedDelayAdvice(
            nodes.filter(({ syncMaxMs }) => isOfDisk && syncMaxMs === diskMs),
            "disk",
          ) ??
          `this risks an election: move other work off the machine of ${isOfDisk ? diskNode : loopNode}, or ${raiseTimeoutAdvice(3 * riskMs)}`),
  };
}

/**
 * Checks that the election timeout is far below the mean time between failures (MTBF). Nodes cannot
 * observe failures directly, so each election counts as one failure.
 */
function checkTimeBetweenFailures(nodes: readonly NodeTiming[], timeoutMs: number): TimingCheck {
  const observedMs = Math.min(
    ELECTION_COUNT_WINDOW_MS,
    findWorstNode(nodes, ({ eventSpanMs }) => eventSpanMs)[1],
  );
  const electionCount = countElections(
    nodes.flatMap((node) => node.elections),
    observedMs,
  );
  const passes = electionCount <= 2 || observedMs / electionCount >= MTBF_RATIO_MIN * timeoutMs;
  return {
    name: "mtbf",
    text: `electionTimeout ${passes ? "≪" : "is close to"} the time between failures: ${counted(electionCount, "election")} in the last ${formatDuration(observedMs)}`,
    advice: passes ? null : "unless you caused them, use quorate dash to see why leaders step down",
  };
}

function checkSettingsMatch(nodes: readonly NodeTiming[]): TimingCheck {
  const groups = Map.groupBy(
    nodes,
    ({ status }) =>
      `heartbeat ${status.heartbeatIntervalMs} ms, election timeout ${status.electionTimeoutMs} ms`,
  );
  return {
    name: "settings",
    text: [...groups]
      .map(([text, group]) => `${text} at ${group.map(({ status }) => status.nodeId).join(", ")}`)
      .join("; "),
    advice:
      groups.size === 1 ? null : "give all nodes the same --heartbeat-ms and --election-timeout-ms",
  };
}

/**
 * Reports the measured clock skew. The check fails only if the skew exceeds the limit even after
 * subtracting the measurement error.
 */
export function checkClocks(nodes: readonly Pick<NodeTiming, "clock">[]): TimingCheck {
  const name = "clocks";
  const clocks = nodes.flatMap(({ clock }) => clock ?? []);
  if (clocks.length < 2) {
    return {
      name,
      text: "clocks not compared: that needs direct connections to two nodes",
      advice: null,
      isSkipped: true,
    };
  }
  const offsetsWithErrorMs = (errorSign: number): number[] =>
    clocks.map(({ aheadMs, errorMs }) => aheadMs + errorSign * errorMs);
  const skewText = formatDuration(
    Math.max(...offsetsWithErrorMs(0)) - Math.min(...offsetsWithErrorMs(0)),
  );
  const minSkewMs = Math.max(...offsetsWithErrorMs(-1)) - Math.min(...offsetsWithErrorMs(1));
  const maxErrorText = formatDuration(Math.max(...clocks.map(({ errorMs }) => errorMs)));
  return {
    name,
    text:
      minSkewMs > 0
        ? `the clocks are ${skewText} apart (±${maxErrorText} per clock)`
        : `the clocks read ${skewText} apart, which is within the measurement error (±${maxErrorText} per clock)`,
    advice:
      minSkewMs <= CLOCK_SKEW_MAX_MS
        ? null
        : "synchronise them (NTP): keys expire by them, a state machine's timers follow the leader's, and the order of events in logs depends on them too",
  };
}
