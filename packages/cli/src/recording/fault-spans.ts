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

type Fault = Pick<FaultSpan, "label" | "text"> & {
  /** For missing nodes, when the last of them fell silent. */
  readonly sinceMs?: number;
};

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
      if (this.#open.get(kind)?.text === fault?.text) continue;
      const fromMs = this.#end(kind, fault, atMs);
      if (fault !== null) this.#open.set(kind, { ...fault, fromMs });
    }
  }

  /** Ends the open span of this kind. Returns when the span of `next` begins. */
  #end(kind: FaultKind, next: Fault | null, atMs: number): number {
    const open = this.#open.get(kind);
    const lastEndMs = this.#ended.findLast((span) => span.kind === kind)?.toMs ?? -Infinity;
    // Silence is noticed only after the election that it causes.
    if (open === undefined) return Math.max(lastEndMs, next?.sinceMs ?? atMs);
    this.#open.delete(kind);
    const isTransition = next !== null || lastEndMs === open.fromMs;
    if (isTransition && atMs - open.fromMs < PARTIAL_MAX_MS) return open.fromMs;
    this.#ended.push({ ...open, kind, toMs: atMs });
    return atMs;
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
    if (report.cuts.length === 0) return null;
    const cuts = describeCuts(
      nodes.map(({ id }) => id),
      report.cuts,
    );
    const cutOff = nodes.filter(({ health }) => health === "minority").map(({ id }) => id);
    return { label: cutOff.length === 0 ? cuts : cutOff.join(" "), text: `partition: ${cuts}` };
  }
  if (kind === "down" || kind === "no reply") {
    const verdicts = kind === "down" ? ["refused"] : ["silent", "unreachable"];
    const missing = nodes.filter(({ address }) =>
      verdicts.includes(links.get(address)?.verdict ?? ""),
    );
    const label = missing.map(({ id }) => id).join(" ");
    const what = kind === "down" ? "down" : "no reply (paused, stuck or unreachable)";
    const lostMs = missing.flatMap(({ address }) => links.get(address)?.lostAtMs ?? []);
    const since = lostMs.length === 0 ? {} : { sinceMs: Math.max(...lostMs) };
    return label === "" ? null : { label, text: `${what}: ${label}`, ...since };
  }
  const injected = nodes.flatMap((node) =>
    (statusOf(node)?.aimedFaults ?? [])
      .filter((fault) => fault.kind === kind)
      .map((fault) => ({ id: node.id, text: `${node.id} ${describeFault(fault)}` })),
  );
  const label = [...new Set(injected.map(({ id }) => id))].join(" ");
  return label === "" ? null : { label, text: injected.map(({ text }) => text).join("; ") };
}
