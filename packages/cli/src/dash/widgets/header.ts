import { otherNodesFlag } from "../../cluster/health/missing-nodes.ts";
import { reportSecurity, type SecurityWarning } from "../../cluster/health/security-report.ts";
import { compactDuration, timeOfDay, widthOf, padOrTruncate } from "../text/format.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { Paint, Tone } from "../text/paint.ts";

/** What the header shows besides the cluster's state. */
export interface HeaderInfo {
  readonly clusterName: string;
  /**
   * While the user has frozen the screen, the time of the cluster state that is displayed. Null
   * while the screen is live.
   */
  readonly frozenAtMs: number | null;
  /** When rewinding, which of the stored past cluster states is displayed, such as "12/40". */
  readonly rewindPosition: string;
  readonly isReplay: boolean;
  readonly readOnly: boolean;
  /**
   * Overrides the health, node count and leader, which normally come from the nodes' status
   * reports. Some dashboard pages are drawn from the nodes' recorded Raft events instead. Those
   * pages set this field, so that the header agrees with the page.
   */
  readonly state?: readonly HeaderPart[] | undefined;
}

/** The first line: cluster name, health, nodes up, leader and time. */
export function headerLine(
  view: ClusterView,
  info: HeaderInfo,
  columns: number,
  paint: Paint,
): string {
  const nameTexts = [info.clusterName, info.readOnly ? "read-only" : ""].filter(
    (text) => text !== "",
  );
  const nameParts = nameTexts.map((text): HeaderPart => ({ text, tone: "bold" }));
  const state = info.state ?? reportedState(view, columns);
  const security = securityParts(view);
  const clock = clockLabel(view, info);
  const shortClock =
    info.frozenAtMs === null ? "● LIVE" : `${frozenLabel(info)} ${info.rewindPosition}`;
  const shortestClock = info.frozenAtMs === null ? "" : shortClock;
  // Use the first variant that fits. Each drops less important parts.
  const layouts: readonly HeaderLayout[] = [
    [[{ text: "quorate", tone: "accent" }, ...nameParts, ...state, ...security], clock],
    [[...nameParts, ...state, ...security], clock],
    [[...nameParts, ...state, ...security], shortClock],
    ...(security.some((part) => part.tone === "warning")
      ? [[[...state, ...security], shortestClock] as const]
      : []),
    [[...nameParts, ...state], clock],
    [[...nameParts, ...state], shortClock],
    [state, clock],
    ...state.map(
      (_, dropCount) => [state.slice(0, state.length - dropCount), shortestClock] as const,
    ),
  ];
  return firstThatFits(layouts, columns, paint);
}

function reportedState(view: ClusterView, columns: number): HeaderPart[] {
  const flag = otherNodesFlag(view.report);
  if (flag !== null) {
    return [
      { text: "✗ OTHER NODES RUN HERE", tone: "bad" },
      { text: `use ${flag}`, tone: "plain" },
    ];
  }
  const [tone, health] = healthLabel(view);
  return [
    { text: health, tone },
    ...quorumAndLeaderLabels(view, columns).map((text): HeaderPart => ({
      text,
      tone: text.startsWith("leader ") ? "leader" : "plain",
    })),
  ];
}

type HeaderLayout = readonly [parts: readonly HeaderPart[], right: string];

export function firstThatFits(
  layouts: readonly HeaderLayout[],
  columns: number,
  paint: Paint,
): string {
  for (const [parts, right] of layouts) {
    const line = joinParts(parts, right, columns, paint);
    if (line !== null) return line;
  }
  return padOrTruncate(` ${layouts.at(-1)?.[0][0]?.text ?? ""}`, columns);
}

export interface HeaderPart {
  readonly text: string;
  readonly tone: Tone;
}

const WARNING_LABELS: Readonly<Record<SecurityWarning["code"], string>> = {
  plaintext: "△ PLAINTEXT",
  noAuthentication: "△ NO AUTH",
  certificateExpiry: "△ CERT EXPIRES",
};

/**
 * The header's security label: the first security warning, or else the TLS mode. A plaintext
 * cluster on loopback gets no label. The label only names a warning; `quorate status` explains it.
 */
function securityParts({ report, nowMs }: ClusterView): HeaderPart[] {
  const security = reportSecurity(report, nowMs);
  const [warning] = security?.warnings ?? [];
  if (warning !== undefined) return [{ text: WARNING_LABELS[warning.code], tone: "warning" }];
  if (security === null || security.mode === "plaintext") return [];
  const tlsRequiredLabel = security.isAuthEnabled ? "TLS+auth" : "TLS";
  return [{ text: security.mode === "required" ? tlsRequiredLabel : "TLS optional", tone: "dim" }];
}

function joinParts(
  parts: readonly HeaderPart[],
  rightText: string,
  columns: number,
  paint: Paint,
): string | null {
  const leftWidth = parts.reduce((sum, part) => sum + widthOf(part.text) + 2, -1);
  const gap = columns - leftWidth - widthOf(rightText) - 1;
  if (gap < 1) return null;
  const left = parts.map((part) => paint.tone(part.tone, part.text)).join("  ");
  return ` ${left}${" ".repeat(gap)}${paint.tone(rightText.startsWith("■") ? "warning" : "dim", rightText)} `;
}

function healthLabel(view: ClusterView): readonly [Tone, string] {
  switch (view.health) {
    case "connecting":
      return ["dim", "… CONNECTING"];
    case "unreachable":
      return ["bad", "✗ UNREACHABLE"];
    case "waiting":
      return ["warning", "△ WAITING"];
    case "healthy":
      return ["good", "HEALTHY"];
    case "degraded":
      return ["warning", "△ DEGRADED"];
    case "noLeader":
      return ["warning", `△ NO LEADER ${(view.noLeaderForMs / 1000).toFixed(1)} s`];
    case "noQuorum":
      return ["bad", "✗ NO QUORUM"];
  }
}

function quorumAndLeaderLabels(view: ClusterView, columns: number): readonly string[] {
  if (["connecting", "unreachable", "waiting"].includes(view.health)) return [];
  const { report } = view;
  const up = `${report.upVoterCount}/${report.voterCount} up`;
  if (view.health === "noQuorum") return [up, `${report.quorum} needed`, ...leaderLabels(view)];
  const leader = report.leader === null ? [] : [`leader ${report.leader.id}`];
  const faultTolerance = formatFaultTolerance(Math.max(0, report.failureTolerance), columns >= 100);
  return [up, faultTolerance, ...leader, `term ${report.term ?? 0}`];
}

function leaderLabels(view: ClusterView): readonly string[] {
  return view.report.leader === null
    ? [`no leader for ${compactDuration(view.noLeaderForMs)}`]
    : [`leader ${view.report.leader.id}`];
}

/** How many more nodes may fail, which is the first thing an operator wants to know. */
function formatFaultTolerance(tolerableFailures: number, isLongForm: boolean): string {
  if (!isLongForm) return `tolerates ${tolerableFailures === 0 ? "none" : tolerableFailures}`;
  if (tolerableFailures === 0) return "tolerates no failure";
  return tolerableFailures === 1
    ? "one more loss is safe"
    : `${tolerableFailures} more losses are safe`;
}

function clockLabel(view: ClusterView, info: HeaderInfo): string {
  return info.frozenAtMs === null
    ? `● LIVE ${timeOfDay(view.nowMs, "s")}`
    : `${frozenLabel(info)} ${timeOfDay(info.frozenAtMs, "s")} ${info.rewindPosition}`;
}

function frozenLabel({ isReplay }: HeaderInfo): string {
  return isReplay ? "■ REPLAY" : "■ FROZEN";
}
