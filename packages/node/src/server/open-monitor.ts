import { formatAddress } from "@quorate/wire/net";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import type { NodeConfig } from "../config/node-config.ts";
import { createMonitor } from "../monitoring/monitor.ts";
import type { MonitoredNode, NodePhase } from "../monitoring/monitored-node.ts";
import type { Clock } from "../ports/clock.ts";
import { allMembers } from "../raft/index.ts";
import type { Log } from "../reports/log.ts";
import type { Meter } from "../reports/meter.ts";
import type { TlsMaterial } from "../security/tls-material.ts";
import { readDescriptorLimit } from "./descriptor-limit.ts";
import { createPortListener } from "./host-name-listener.ts";
import type { NodeAssembly } from "./node-assembly.ts";

/** The running HTTP server for metrics and health probes, which the `http-listen` setting enables. */
export interface OpenMonitor {
  /** `host:port`. */
  readonly address: string;
  readonly meter: Meter;
  /** Sets the node's lifecycle phase, which the health probes report. */
  setPhase(phase: NodePhase): void;
  close(): Promise<void>;
}

interface Dependencies {
  readonly clock: Clock;
  readonly log: Log;
  readonly tls: TlsMaterial | null;
  readonly budget: MemoryBudget;
  readonly signal: AbortSignal | undefined;
}

/**
 * Starts the HTTP server for metrics and health probes. Returns null if `http-listen` is not set.
 * @throws ListenError if the address is in use.
 */
export async function openMonitor(
  config: NodeConfig,
  { clock, log, tls, budget, signal }: Dependencies,
): Promise<OpenMonitor | null> {
  const { httpListen, nodeId: name } = config;
  if (httpListen === undefined) return null;
  const monitor = await createMonitor({
    ...config,
    name,
    maxFileDescriptors: readDescriptorLimit(),
    budget,
    expiringCredentials: () => tls?.expiring ?? [],
    clock,
    log,
  });
  const port = createPortListener(httpListen, config, {
    listen: (ip, number) => monitor.httpServer.listen(ip, number),
    log,
    signal,
  });
  const close = (): Promise<void> => {
    port.stop();
    return monitor.close();
  };
  await port.open().catch(async (error: unknown) => {
    await close();
    throw error;
  });
  const bound = formatAddress(monitor.httpServer);
  log.info({ httpAddress: bound }, `serving /metrics, /livez and /readyz at http://${bound}`);
  const setPhase = (phase: NodePhase): void => {
    monitor.phase = phase;
  };
  return { address: bound, meter: monitor.eventMetrics, setPhase, close };
}

export function monitoredNode(node: NodeAssembly): MonitoredNode {
  const { driver, store, transport } = node;
  return {
    status: () => node.status({ hashesApplication: false }),
    readIndex: (done) => node.progress.readIndex(done),
    proposals: driver.proposals,
    access: () => store.access,
    roundTripsMs: () =>
      new Map(
        allMembers(driver.live.configuration).flatMap((id) => {
          const { roundTripMs } = transport.contact(id);
          return roundTripMs === null ? [] : [[id, roundTripMs]];
        }),
      ),
  };
}
