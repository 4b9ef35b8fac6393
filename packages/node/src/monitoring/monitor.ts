import type * as Http from "node:http";
import type Prometheus from "@prometheus-io/client";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";
import type { ExpiringCredential } from "../security/expiry.ts";
import { BUDGET_METRICS } from "./budget-metrics.ts";
import { EventMetrics } from "./event-metrics.ts";
import { HttpPort, type HttpReply } from "./http-port.ts";
import { MEMBER_METRICS } from "./member-metrics.ts";
import type { NodePhase } from "./monitored-node.ts";
import { PROBE_PATH, Probes } from "./probes.ts";
import { PROCESS_METRICS } from "./process-metrics.ts";
import { Sampler } from "./sampler.ts";
import { registerStateMetrics } from "./state-metrics.ts";

/**
 * Minimum interval between two renderings of the metrics. More frequent scrapes share one result,
 * so that scraping cannot overload the node.
 */
const RENDER_INTERVAL_MIN_MS = 100;

export interface MonitorOptions {
  readonly clusterId: string;
  readonly name: string;
  readonly dataDirectory: string;
  /** The process's limit on open file descriptors, if known. */
  readonly maxFileDescriptors: number | null;
  readonly budget: MemoryBudget;
  readonly expiringCredentials: () => readonly ExpiringCredential[];
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Creates the monitor. The HTTP and Prometheus libraries are loaded only here, so a node without
 * `http-listen` never loads them.
 */
export async function createMonitor(options: MonitorOptions): Promise<Monitor> {
  const { default: prometheus } = await import("@prometheus-io/client");
  // Get `node:http` with `getBuiltinModule`, not `import()`. A dynamic `import()` fails under Jest.
  // The bundler rewrites the `import()` above, but would not rewrite one of a built-in module.
  return new Monitor(options, process.getBuiltinModule("node:http"), prometheus);
}

/**
 * Serves a node's Prometheus metrics and health probes over HTTP. It runs for the node's whole
 * life, including while the node loads its data or waits to join.
 */
export class Monitor {
  /** The node's lifecycle phase. The monitor's owner must keep it up to date. */
  phase: NodePhase = { kind: "loading" };
  /** The HTTP server. The monitor's owner starts it by calling `listen`. */
  readonly httpServer: HttpPort;
  /**
   * The metrics that the node updates as events happen. State metrics, in contrast, are read at
   * each scrape.
   */
  readonly eventMetrics: EventMetrics;
  readonly #options: MonitorOptions;
  /**
   * This node's own registry. Prometheus's global registry is not used, because the host
   * application may embed several nodes, or keep its own metrics there.
   */
  readonly #registry: Prometheus.Registry;
  readonly #probes: Probes;
  readonly #sampler: Sampler;
  readonly #refreshStateMetrics: () => void;
  #nextRendering: Promise<string> | null = null;
  #lastRenderedAtMs = -Infinity;

  constructor(options: MonitorOptions, http: typeof Http, prometheus: typeof Prometheus) {
    const { clock, log } = options;
    const phase = (): NodePhase => this.phase;
    this.#options = options;
    this.#registry = new prometheus.Registry();
    this.#refreshStateMetrics = this.#registerStateMetrics(prometheus);
    this.eventMetrics = new EventMetrics(prometheus, this.#registry);
    this.#probes = new Probes(clock, phase);
    this.#sampler = new Sampler({ ...options, events: this.eventMetrics, phase });
    this.httpServer = new HttpPort({ http, serve: (url) => this.#serve(url), clock, log });
    this.#sampler.start();
  }

  async close(): Promise<void> {
    this.#sampler.stop();
    await this.httpServer.close();
  }

  #registerStateMetrics(prometheus: typeof Prometheus): () => void {
    const setProcessMetrics = registerStateMetrics(prometheus, this.#registry, PROCESS_METRICS);
    const setMemberMetrics = registerStateMetrics(prometheus, this.#registry, MEMBER_METRICS);
    const setMemoryBudgetMetrics = registerStateMetrics(prometheus, this.#registry, BUDGET_METRICS);
    return () => {
      const { phase } = this;
      const node = "node" in phase ? phase.node : null;
      const status = node === null ? null : { ...node.status(), proposals: node.proposals };
      // Non-members report no member metrics. A node that was started with `join` has a data
      // directory, but knows no members until it is added. A removed node has stale data, which
      // says nothing about the cluster.
      const isNonMember = status !== null && (status.members.length === 0 || status.retired);
      setMemberMetrics(isNonMember ? null : status);
      setMemoryBudgetMetrics(this.#options.budget);
      setProcessMetrics({
        ...this.#options,
        isWaitingToJoin: phase.kind === "waiting" || isNonMember,
        isLoading: phase.kind === "loading",
        diskFreeBytes: this.#sampler.diskFreeBytes,
        expiringCredentials: this.#options.expiringCredentials(),
        access: node?.access() ?? null,
      });
    };
  }

  async #serve({ pathname, searchParams }: URL): Promise<HttpReply> {
    if (pathname === "/metrics") {
      const text = await (this.#nextRendering ??= this.#renderThrottled());
      return { status: 200, text, contentType: this.#registry.contentType };
    }
    const { probe, check } = PROBE_PATH.exec(pathname)?.groups ?? {};
    if (probe === "livez" || probe === "readyz") {
      return this.#probes.run(probe, check, searchParams);
    }
    return { status: 404, text: "this port serves /metrics, /livez and /readyz\n" };
  }

  async #renderThrottled(): Promise<string> {
    const { clock } = this.#options;
    const pauseMs = Math.max(0, this.#lastRenderedAtMs + RENDER_INTERVAL_MIN_MS - clock.nowMs());
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    this.#nextRendering = null;
    this.#lastRenderedAtMs = clock.nowMs();
    this.#refreshStateMetrics();
    return await this.#registry.metrics();
  }
}
