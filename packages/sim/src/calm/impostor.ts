import type { Hello, WireMessage } from "@quorate/wire";
import { NEWEST_LEVEL } from "@quorate/node/internal/kv/primitives/features";
import {
  ACCESS_CAPABILITY,
  BATCHES_CAPABILITY,
  HISTORY_CAPABILITY,
  LARGE_REVISIONS_CAPABILITY,
  LARGE_VALUES_CAPABILITY,
  ORIGIN_CAPABILITY,
  PROTOCOL_VERSION,
} from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { listen } from "@quorate/wire/net";
import { allMembers } from "@quorate/node/internal/raft/index";
import { changeCalmly } from "./calm-members.ts";
import {
  InvariantViolation,
  requireInvariant,
} from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { SIM_CLUSTER_ID, SIM_CONNECTIONS_MAX, SIM_PORT } from "../network/sim-fabric.ts";
import { without, withLearner } from "../clients/sim-operator.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { SimStack, STRANGER } from "../network/sim-stack.ts";

const DIAL_LIMIT_US = 30_000_000;
/** Time for the peers that dialled the foreign server to send it something. */
const OBSERVATION_US = 300_000;

/**
 * Two lineages must never mix. A server with its own data is added to a calm cluster, without any
 * prior check. Like 0.1, it accepts every peer, so the nodes that dial it must detect the mismatch.
 * None of them may send it a message.
 */
export async function addImpostor(cluster: SimCluster): Promise<void> {
  const { streams, scheduler } = cluster;
  if (streams === null) return;
  await requireOrigin(cluster);
  const process = new SimProcess(scheduler, 1, () => undefined);
  const callers = new Set<string>();
  const listener = await listen({
    host: STRANGER,
    port: SIM_PORT,
    connectionsMax: SIM_CONNECTIONS_MAX,
    helloTimeoutMs: 5000,
    stack: new SimStack(streams, STRANGER, process),
    accept: () => HELLO,
    onConnection: (connection) => {
      const { role, from } = connection.remoteHello;
      callers.add(from);
      return {
        onMessage: (message) => {
          // Clients try every address in the membership. They get no reply.
          if (role === "peer") cluster.promises.failed(violationOf(connection, message));
        },
        onBatchEnd: () => undefined,
        onClose: () => undefined,
      };
    },
  });
  const address = `${STRANGER}:${SIM_PORT}`;
  await changeCalmly(cluster, `${STRANGER} is not added`, (current, configuration) =>
    allMembers(configuration).includes(STRANGER)
      ? null
      : withLearner(current, { id: STRANGER, address }, false),
  );
  const leader = cluster.leader();
  requireInvariant(
    await cluster.runUntil(() => leader === null || callers.has(leader.id), DIAL_LIMIT_US),
    "Liveness",
    () => `${leader?.id ?? ""} does not dial ${STRANGER}, which was added`,
  );
  await cluster.runUntil(() => false, OBSERVATION_US);
  await changeCalmly(cluster, `${STRANGER} is not removed`, (current, configuration) =>
    allMembers(configuration).includes(STRANGER) ? without(current, STRANGER) : null,
  );
  await cluster.runUntil(() => !isBeingNotified(cluster), DIAL_LIMIT_US);
  await listener.close();
  cluster.coverage.add("historiesKeptApart");
}

/** Whether a leader is still trying to notify it of its removal. */
function isBeingNotified(cluster: SimCluster): boolean {
  return cluster.nodes.some(
    (node) => node.view()?.peers.some(({ id }) => id === STRANGER) === true,
  );
}

/** Every member supports origins and is reachable, so the cluster must get one. */
async function requireOrigin(cluster: SimCluster): Promise<void> {
  const hasOrigin = (): boolean => (cluster.leader()?.view()?.origin ?? null) !== null;
  requireInvariant(
    await cluster.runUntil(hasOrigin, DIAL_LIMIT_US),
    "Liveness",
    () => "the lineage of a calm cluster gets no origin",
  );
}

function violationOf({ remoteHello }: Connection, { type }: WireMessage): InvariantViolation {
  const text = `${remoteHello.from} sent ${type} to a server with data of another lineage`;
  return new InvariantViolation("Admission", text);
}

const HELLO: Hello = {
  type: "Hello",
  protocolVersion: PROTOCOL_VERSION,
  clusterId: SIM_CLUSTER_ID,
  from: STRANGER,
  to: null,
  role: "peer",
  incarnation: STRANGER,
  bootId: STRANGER,
  advertiseAddress: `${STRANGER}:${SIM_PORT}`,
  softwareVersion: "simulated",
  capabilities: [
    ORIGIN_CAPABILITY,
    HISTORY_CAPABILITY,
    BATCHES_CAPABILITY,
    ACCESS_CAPABILITY,
    LARGE_REVISIONS_CAPABILITY,
    LARGE_VALUES_CAPABILITY,
  ],
  newestLevel: NEWEST_LEVEL,
  bootNumber: 1,
  configurationIndex: 0,
  origin: "another",
};
