import type { MemberAddress, NodeId, NodeStatus } from "@quorate/wire";
import { clientHello, pacedMs, isSlow } from "@quorate/wire";
import type { Listener, ListenOptions, NetworkStack } from "@quorate/wire/net";
import { NativeClients } from "../api/native/native-clients.ts";
import { MemoryBudget } from "../budget/memory-budget.ts";
import { clientBudgetFor } from "../config/memory-quota.ts";
import type { AnyApplication } from "../ports/application.ts";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { Log } from "../reports/log.ts";
import type { PortSecurity } from "../security/port-security.ts";
import { ClusterSearch } from "./cluster-search.ts";
import { Joiner } from "./joiner.ts";
import type { WaitingDirectory } from "../storage/directory/waiting-directory.ts";
import { WaitingNode } from "./waiting-node.ts";
import type { WaitingPortOptions } from "./waiting-port.ts";
import { WaitingPort } from "./waiting-port.ts";

/**
 * The timeout of requests to other nodes. Before a leader answers a join request, it probes the
 * joining node. This timeout leaves time for two such probes.
 */
const REQUEST_TIMEOUT_MS = 5000;

/**
 * The settings and dependencies of a node that runs with `auto-join`, and so finds and joins its
 * cluster by itself. The dependencies are either real or simulated.
 */
interface AutoJoinOptions {
  readonly nodeId: NodeId;
  readonly identity: WaitingPortOptions["identity"];
  readonly initialCluster: readonly MemberAddress[];
  /**
   * How long a member that lost its data must be silent before it is replaced automatically. 0
   * disables automatic replacement.
   */
  readonly autoReplaceMs?: number | undefined;
  readonly security: PortSecurity;
  readonly stack: NetworkStack;
  readonly clock: Clock;
  readonly log: Log;
}

/** Options for a node that is waiting to bootstrap or join a cluster. */
export interface WaitingNodeOptions extends AutoJoinOptions {
  readonly directory: WaitingDirectory;
  readonly port: Pick<ListenOptions, "connectionsMax" | "helloTimeoutMs" | "keepAlive">;
  readonly random: Random;
  /** Limits the memory used for clients. Absent in the simulator. */
  readonly budget?: MemoryBudget;
  /** The node's memory limit. Default: no limit. */
  readonly memoryLimitBytes?: number | undefined;
  /**
   * Present only while `quorate recover` rebuilds the cluster. That command first seals the node,
   * which means that the node stops running Raft and its log no longer changes. This option holds
   * the node's old data and the plan for the new cluster.
   */
  readonly sealedNode?: WaitingPortOptions["sealedNode"];
  readonly meter?: WaitingPortOptions["meter"];
  readonly application?: AnyApplication | undefined;
}

export interface AssembledWaitingNode {
  readonly node: WaitingNode;
  /** @throws ListenError if the address is in use. */
  listen(host: string, port: number): Promise<Listener>;
}

/**
 * Wires up a node that has no data yet, and is waiting to bootstrap or join a cluster. A
 * `WaitingPort` answers requests to the node meanwhile. The caller runs the node, and must close
 * the listener before restarting the node as a member.
 */
export function assembleWaitingNode(options: WaitingNodeOptions): AssembledWaitingNode {
  const { identity, clock, security, initialCluster } = options;
  const node = new WaitingNode({
    ...options,
    ...createJoinDependencies(options),
    name: options.nodeId,
    hasCertificate: security.hasCertificate,
  });
  const budget =
    options.budget ?? new MemoryBudget({ totalBytes: clientBudgetFor(Infinity, 0), clock });
  const clients = new NativeClients(budget, clock, options.port.connectionsMax);
  const waitingPort = new WaitingPort({
    clients,
    sealedNode: options.sealedNode,
    node,
    identity,
    clock,
    security,
    meter: options.meter,
  });
  security.clientRules = {
    limits: clients.limits(security.hasCertificate),
    admits: (_hello, address, presentedCertificate, isEncrypted) =>
      clients.hasCapacityFor(waitingPort.ownerOf(address, presentedCertificate), isEncrypted),
  };
  security.setMemberAddresses(initialCluster.map(({ address }) => address));
  return {
    node,
    listen: (host, port) =>
      security.listen({
        host,
        port,
        ...options.port,
        accept: (hello) => waitingPort.replyToHello(hello),
        onConnection: (connection) => waitingPort.accept(connection),
      }),
  };
}

/** Wires up the `Joiner`, which completes the join after the node was admitted as a learner. */
export function assembleJoiner(
  options: AutoJoinOptions & { readonly staysLearner: boolean; readonly status: () => NodeStatus },
): Joiner {
  return new Joiner({ ...options, ...createJoinDependencies(options) });
}

function createJoinDependencies(options: AutoJoinOptions): {
  search: ClusterSearch;
  mayReplaceMember: boolean;
} {
  const { nodeId, identity, initialCluster, security, stack, autoReplaceMs } = options;
  const hello = { ...clientHello(nodeId, identity.bootId), clusterId: identity.clusterId };
  const timeoutMs = pacedMs(REQUEST_TIMEOUT_MS, isSlow(identity));
  const callOptions = { dialer: security.dialer, stack, hello, timeoutMs };
  const seeds = initialCluster.map(({ address }) => address);
  const search = new ClusterSearch(callOptions, seeds, identity.address);
  return { search, mayReplaceMember: autoReplaceMs !== 0 };
}
