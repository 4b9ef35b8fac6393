import { describeFault } from "@quorate/wire";

import { describeCuts } from "../cluster/health/link-cuts.ts";
import { statusOf } from "../cluster/health/node-health.ts";
import type { ClusterState } from "../dash-state/cluster-state.ts";
import type { NodeLink } from "../dash-state/node-link.ts";

/**
 * The kinds of fault that a recording's timeline shows. The last three are injected on purpose:
 * `link` degrades a network link, `disk` degrades a disk, and `gate` intercepts selected messages
 * at a node.
 */
export const FAULT_KINDS = ["down", "no reply", "partition", "link", "disk", "gate"] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** A period in which the faults of one kind stayed the same. */
export interface FaultSpan {
  readonly kind: FaultKind;
  /** Short enough for a bar of the timeline. */
  readonly label: string;
  readonly tooltip: string;
  readonly fromMs: number;
  readonly toMs: number;
}

type Fault = Pick<FaultSpan, "label" | "tooltip"> & {
  /** For the kinds `down` and `no reply`: when the last of the affected nodes stopped replying. */
  readonly sinceMs?: number;
};

/**
 * The nodes that are down or not replying, keyed by address, with the time at which each outage
 * began.
 */
type NodeOutages = Map<string, { readonly kind: FaultKind; readonly sinceMs: number }>;

/**
 * Nodes report one at a time, so a fault that affects several nodes briefly seems to affect only
 * some of them. To hide that, a span shorter than this is dropped if it directly precedes or
 * follows another span of its kind.
 */
const TRANSITION_MAX_MS = 250;

/** Collects the faults that a recording shows. Spans of one kind never overlap. */
export class FaultSpans {
  readonly #endedSpans: FaultSpan[] = [];
  readonly #openSpans = new Map<FaultKind, Fault & { readonly fromMs: number }>();
  readonly #outages: NodeOutages = new Map();

  get endedSpanCount(): number {
    return this.#endedSpans.length;
  }

  observe(cluster: ClusterState, atMs: number): void {
    for (const link of cluster.links.values()) this.#trackOutage(link, atMs);
    for (const kind of FAULT_KINDS) {
      const fault = currentFault(kind, cluster, this.#outages);
      if (this.#openSpans.get(kind)?.tooltip === fault?.tooltip) continue;
      const fromMs = this.#endSpanAndGetNextStart(kind, fault, atMs);
      if (fault !== null) this.#openSpans.set(kind, { ...fault, fromMs });
    }
  }

  /**
   * Updates the node's entry in `#outages`. A node that was down counts as down until it replies,
   * even if only to reject this client (`turnedAway`). Accepting a connection is not enough,
   * because a node does that while it is still starting.
   */
  #trackOutage({ address, linkState, lostAtMs }: NodeLink, atMs: number): void {
    const previousOutage = this.#outages.get(address);
    const kind = linkState === "refused" ? "down" : "no reply";
    if (linkState === "live" || linkState === "turnedAway") {
      this.#outages.delete(address);
    } else if (
      linkState !== "connecting" &&
      previousOutage?.kind !== "down" &&
      previousOutage?.kind !== kind
    ) {
      const sinceMs = previousOutage === undefined ? (lostAtMs ?? atMs) : atMs;
      this.#outages.set(address, { kind, sinceMs });
    }
  }

  /**
   * Ends the open span of this kind, if any. Returns the start time to use for the span of the
   * following fault, `next`.
   */
  #endSpanAndGetNextStart(kind: FaultKind, next: Fault | null, atMs: number): number {
    const open = this.#openSpans.get(kind);
    const lastEndMs = this.#endedSpans.findLast((span) => span.kind === kind)?.toMs ?? -Infinity;
    // Backdate the span to the node's last reply. A silent leader is noticed only after the others
    // have held an election, so the fault would otherwise appear later than the election that it
    // caused.
    if (open === undefined) return Math.max(lastEndMs, next?.sinceMs ?? atMs);
    this.#openSpans.delete(kind);
    const isTransition = next !== null || lastEndMs === open.fromMs;
    if (isTransition && atMs - open.fromMs < TRANSITION_MAX_MS) return open.fromMs;
    this.#endedSpans.push({ ...open, kind, toMs: atMs });
    return atMs;
  }

  /** All spans in the order of their starts. Those that are still open end at `endMs`. */
  listUntil(endMs: number): FaultSpan[] {
    const open = [...this.#openSpans].map(([kind, fault]) => ({ ...fault, kind, toMs: endMs }));
    return [...this.#endedSpans, ...open].toSorted((a, b) => a.fromMs - b.fromMs);
  }
}

function currentFault(
  kind: FaultKind,
  { report }: ClusterState,
  outages: NodeOutages,
): Fault | null {
  const nodes = report.nodes.filter(({ id }) => report.members.some((member) => member.id === id));
  if (kind === "partition") {
    if (report.cuts.length === 0) return null;
    const cutLinksText = describeCuts(
      nodes.map(({ id }) => id),
      report.cuts,
    );
    const minorityNodeIds = nodes.filter(({ health }) => health === "minority").map(({ id }) => id);
    return {
      label: minorityNodeIds.length === 0 ? cutLinksText : minorityNodeIds.join(" "),
      tooltip: `partition: ${cutLinksText}`,
    };
  }
  if (kind === "down" || kind === "no reply") {
    const missing = nodes.filter(({ address }) => outages.get(address)?.kind === kind);
    const label = missing.map(({ id }) => id).join(" ");
    const what = kind === "down" ? "down" : "no reply (paused, stuck or unreachable)";
    const sinceMs = Math.max(
      ...missing.flatMap(({ address }) => outages.get(address)?.sinceMs ?? []),
    );
    return label === "" ? null : { label, tooltip: `${what}: ${label}`, sinceMs };
  }
  const injected = nodes.flatMap((node) =>
    (statusOf(node)?.aimedFaults ?? [])
      // Skip a link that drops every message, because it is already shown as a partition.
      .filter((fault) => fault.kind === kind && (fault.kind !== "link" || fault.dropRate < 1))
      .map((fault) => ({ id: node.id, text: `${node.id} ${describeFault(fault)}` })),
  );
  const label = [...new Set(injected.map(({ id }) => id))].join(" ");
  return label === "" ? null : { label, tooltip: injected.map(({ text }) => text).join("; ") };
}
