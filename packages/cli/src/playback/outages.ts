import type { NodeId } from "@quorate/wire";
import type { NodeHealth } from "../cluster/health/node-health.ts";
import type { ClusterState } from "../dash-state/cluster-state.ts";
import type { NodeLink } from "../dash-state/node-link.ts";
import type { Absence, Episode } from "./episode.ts";

const OUTAGES_MAX = 300;
/** A kill is recorded once the process is gone, which may be after the election that it caused. */
const SLACK_MS = 500;
/** How long a killed process may take to exit. Meanwhile it can accept a connection and drop it. */
const EXIT_MAX_MS = 5000;

const CONDITIONS: Partial<Readonly<Record<NodeHealth, Absence["condition"]>>> = {
  down: "down",
  "lost data": "down",
  paused: "paused",
  silent: "no reply",
  unreachable: "unreachable",
};

/** The dashboard notices an outage first, and learns its cause from the local processes later. */
const CAUSES: Partial<Readonly<Record<Absence["condition"], Absence["condition"]>>> = {
  down: "killed",
  "no reply": "paused",
};

const NO_REPORT = { currentTerm: null, lastLogIndex: null, commitIndex: null };

interface Outage {
  readonly id: NodeId;
  readonly fromMs: number;
  toMs: number;
  absence: Absence;
}

/** When nodes were unavailable, and what they had last reported. Their traces cannot show that. */
export class Outages {
  #outages: Outage[] = [];

  /** Call whenever the cluster's state changes. */
  note({ report, links, local }: ClusterState, nowMs: number): void {
    for (const { id, address, health } of report.nodes) {
      const link = links.get(address);
      if (link === undefined || (link.verdict === "connecting" && health !== "down")) continue;
      const killedAtMs = local.find((node) => node.id === id)?.killedAtMs;
      const condition =
        health === "down" && killedAtMs !== undefined ? "killed" : CONDITIONS[health];
      this.#noteNode(id, condition, link, { nowMs, killedAtMs });
    }
  }

  #noteNode(
    id: NodeId,
    condition: Absence["condition"] | undefined,
    { status, lostAtMs }: NodeLink,
    { nowMs, killedAtMs = nowMs }: { nowMs: number; killedAtMs: number | undefined },
  ): void {
    if (condition === "killed") {
      this.#attributeToKill(id, Math.max(lostAtMs ?? Infinity, killedAtMs - EXIT_MAX_MS));
    }
    const open = this.#outages.findLast((one) => one.id === id && one.toMs === Infinity);
    if (open !== undefined) {
      const was = open.absence.condition;
      if (condition !== undefined && (condition === was || condition === CAUSES[was])) {
        open.absence = { ...open.absence, condition };
        return;
      }
      open.toMs = nowMs;
    }
    if (condition === undefined) return;
    const { currentTerm: term, lastLogIndex: lastIndex, commitIndex } = status ?? NO_REPORT;
    const absence = { condition, term, lastIndex, commitIndex };
    const fromMs = open === undefined ? (lostAtMs ?? killedAtMs) : nowMs;
    this.#outages = [...this.#outages.slice(-OUTAGES_MAX), { id, fromMs, toMs: Infinity, absence }];
  }

  #attributeToKill(id: NodeId, sinceMs: number): void {
    for (const outage of this.#outages) {
      const { condition } = outage.absence;
      const isUnexplained = condition === "down" || condition === "unreachable";
      if (outage.id !== id || outage.fromMs < sinceMs || !isUnexplained) continue;
      outage.absence = { ...outage.absence, condition: "killed" };
    }
  }

  /** `episode`, with the nodes that were unavailable at its end. */
  addedTo(episode: Episode): Episode {
    const atMs = episode.wonAtMs ?? episode.atMs;
    const absences = new Map<NodeId, Absence>();
    for (const { id, fromMs, toMs, absence } of this.#outages.toReversed()) {
      const isLost = episode.steps.some(({ down }) => down?.includes(id) === true);
      // A leader that shuts down takes part before it exits, but its trace is gone with it.
      const tookPart =
        episode.steps.some(({ message }) => message?.from === id) &&
        episode.steps.some(({ states }) => states.has(id));
      // A lost leader may have returned in time to take part.
      const isThen = fromMs <= atMs + SLACK_MS && toMs >= (isLost ? episode.atMs : atMs);
      if (isThen && (isLost || !tookPart)) absences.set(id, absence);
    }
    return { ...episode, absences };
  }
}
