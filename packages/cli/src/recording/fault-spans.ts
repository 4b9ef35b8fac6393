import { describeFault } from "@quorate/wire";

import { describeCuts } from "../cluster/link-cuts.ts";
import { statusOf } from "../cluster/node-health.ts";
import type { ClusterState } from "../dash/cluster-state.ts";

export const FAULT_KINDS = ["down", "no reply", "partition", "link", "disk", "gate"] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** A period in which the faults of one kind stayed the same. */
export interface FaultSpan {
  readonly kind: FaultKind;
  /** Short enough for a bar of the timeline. */
  readonly label: string;
  readonly text: string;
  readonly fromMs: number;
  readonly toMs: number;
}

type Fault = Pick<FaultSpan, "label" | "text">;

/** Nodes report one at a time, so a fault of several nodes passes through brief partial states. */
const PARTIAL_MAX_MS = 250;

/** Collects the faults that a recording shows. Spans of one kind never overlap. */
export class FaultSpans {
  readonly #ended: FaultSpan[] = [];
  readonly #open = new Map<FaultKind, Fault & { readonly fromMs: number }>();

  get count(): number {
    return this.#ended.length;
  }

  observe(cluster: ClusterState, atMs: number): void {
    for (const kind of FAULT_KINDS) {
      const fault = faultOf(kind, cluster);
      const open = this.#open.get(kind);
      if (open?.text === fault?.text) continue;
      const isPartial = open !== undefined && atMs - open.fromMs < PARTIAL_MAX_MS;
      const followsOn = this.#ended.findLast((span) => span.kind === kind)?.toMs === open?.fromMs;
      if (open !== undefined && !(isPartial && (fault !== null || followsOn))) {
        this.#ended.push({ ...open, kind, toMs: atMs });
      }
      if (fault === null) this.#open.delete(kind);
      else this.#open.set(kind, { ...fault, fromMs: isPartial ? open.fromMs : atMs });
    }
  }

  /** All spans in the order of their starts. Those that are still open end at `endMs`. */
  until(endMs: number): FaultSpan[] {
    const open = [...this.#open].map(([kind, fault]) => ({ ...fault, kind, toMs: endMs }));
    return [...this.#ended, ...open].toSorted((a, b) => a.fromMs - b.fromMs);
  }
}

function faultOf(kind: FaultKind, { report, links }: ClusterState): Fault | null {
  const nodes = report.nodes.filter(({ id }) => report.members.some((member) => member.id === id));
  if (kind === "partition") {
    const label = describeCuts(
      nodes.map(({ id }) => id),
      report.cuts,
    );
    return report.cuts.length === 0 ? null : { label, text: `partition: ${label}` };
  }
  if (kind === "down" || kind === "no reply") {
    const verdicts = kind === "down" ? ["refused"] : ["silent", "unreachable"];
    const missing = nodes.filter(({ address }) =>
      verdicts.includes(links.get(address)?.verdict ?? ""),
    );
    const label = missing.map(({ id }) => id).join(" ");
    const what = kind === "down" ? "down" : "no reply (paused, stuck or unreachable)";
    return label === "" ? null : { label, text: `${what}: ${label}` };
  }
  const injected = nodes.flatMap((node) =>
    (statusOf(node)?.aimedFaults ?? [])
      .filter((fault) => fault.kind === kind)
      .map((fault) => ({ id: node.id, text: `${node.id} ${describeFault(fault)}` })),
  );
  const label = [...new Set(injected.map(({ id }) => id))].join(" ");
  return label === "" ? null : { label, text: injected.map(({ text }) => text).join("; ") };
}
