import { formatAddress, systemStack } from "@quorate/wire/net";
import type { NodeParts } from "../api/etcd/node-parts.ts";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import { etcdClientUrl } from "../config/etcd-config.ts";
import type { NodeConfig } from "../config/node-config.ts";
import type { NodePhase } from "../monitoring/monitored-node.ts";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";
import type { Meter } from "../reports/meter.ts";
import { PortSecurity } from "../security/port-security.ts";
import type { TlsMaterial } from "../security/tls-material.ts";
import { PORT_LIMITS } from "./assembly-options.ts";
import { connectionsPerPort } from "./descriptor-limit.ts";
import { createPortListener } from "./host-name-listener.ts";

/** The listening port for etcd's API, which the setting `etcd-listen` enables. */
export interface EtcdPortHandle {
  /** `host:port`. */
  readonly address: string;
  /** The URL that is advertised to etcd clients. */
  readonly url: string;
  /** Tells the port whether the node is waiting for a cluster, loading, serving or stopping. */
  setPhase(phase: NodePhase): void;
  serve(parts: NodeParts, security: PortSecurity): void;
  /** Tells clients to reconnect to another node, and waits briefly for the calls in progress. */
  drain(): Promise<void>;
  /** Fails every call, now and from now on. */
  halt(): void;
  close(): Promise<void>;
}

interface Dependencies {
  readonly clock: Clock;
  readonly log: Log;
  readonly tls: TlsMaterial | null;
  readonly budget: MemoryBudget;
  readonly meter: Meter | undefined;
  readonly signal: AbortSignal | undefined;
}

/**
 * Opens the port for etcd's API. Returns null if `etcd-listen` is not set.
 * @throws ListenError if the address is in use.
 */
export async function openEtcd(
  config: NodeConfig,
  { signal, ...dependencies }: Dependencies,
): Promise<EtcdPortHandle | null> {
  const { etcdListen, clusterId } = config;
  if (etcdListen === undefined) return null;
  // Imported lazily, so that a node without the setting never loads the front end or protobufjs.
  const { EtcdPort } = await import("../api/etcd/transport/etcd-port.ts");
  const isSecure = config.security?.isSecure ?? false;
  const startupSecurity = new PortSecurity({
    ...dependencies,
    clusterId,
    isSecure,
    stack: systemStack,
  });
  const etcd = new EtcdPort({
    ...dependencies,
    security: startupSecurity,
    connectionsMax: connectionsPerPort(config),
    greetingTimeoutMs: PORT_LIMITS.helloTimeoutMs,
    electionTimeoutMs: config.electionTimeoutMs,
  });
  const port = createPortListener(etcdListen, config, {
    listen: (ip, portNumber) => etcd.listener.listen(ip, portNumber),
    log: dependencies.log,
    signal,
  });
  const close = (): Promise<void> => {
    port.stop();
    startupSecurity.close();
    return etcd.close();
  };
  await port.open().catch(async (error: unknown) => {
    await close();
    throw error;
  });
  const url = etcdClientUrl(config, etcd.listener, dependencies.tls !== null);
  const boundAddress = formatAddress(etcd.listener);
  return {
    address: boundAddress,
    url,
    setPhase: (phase) => {
      etcd.phase = phase;
    },
    serve: (parts, security) => {
      security.recordListenHost(etcd.listener.host);
      etcd.serve(parts, security);
      dependencies.log.info({ etcdAddress: boundAddress }, `serving etcd's API at ${url}`);
    },
    drain: () => etcd.drain(),
    halt: () => etcd.failAllCalls(),
    close,
  };
}
