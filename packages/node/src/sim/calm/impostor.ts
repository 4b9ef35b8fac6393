import type { Hello, WireMessage } from "@quorate/wire";
import { HISTORY_CAPABILITY, ORIGIN_CAPABILITY, PROTOCOL_VERSION } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { listen } from "@quorate/wire/net";
import { allMembers } from "../../raft/index.ts";
import { changeCalmly } from "./calm-members.ts";
import { InvariantViolation, requireInvariant } from "../checkers/invariant-violation.ts";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { SIM_CLUSTER_ID, SIM_CONNECTIONS_MAX, SIM_PORT } from "../network/sim-fabric.ts";
import { without, withLearner } from "../clients/sim-operator.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { SimStack, STRANGER } from "../network/sim-stack.ts";

const CALL_LIMIT_US = 30_000_000;
/** Whoever was called has had time to be sent something. */
const TEMPTATION_US = 300_000;

/**
 * Two histories stay two: a server with data of its own is added to a calm cluster, as if nobody had
 * looked before. It lets everybody in, as the first release would, so that it is for its callers to
 * notice: none of them may send it anything.
 */
export async function tempt(cluster: SimCluster): Promise<void> {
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
          // Clients ask whomever the members name, and are not answered.
          if (role === "peer") cluster.promises.failed(temptedBy(connection, message));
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
    await cluster.runUntil(() => leader === null || callers.has(leader.id), CALL_LIMIT_US),
    "Liveness",
    () => `${leader?.id ?? ""} does not call ${STRANGER}, which was added`,
  );
  await cluster.runUntil(() => false, TEMPTATION_US);
  await changeCalmly(cluster, `${STRANGER} is not removed`, (current, configuration) =>
    allMembers(configuration).includes(STRANGER) ? without(current, STRANGER) : null,
  );
  await cluster.runUntil(() => !isTold(cluster), CALL_LIMIT_US);
  await listener.close();
  cluster.coverage.add("historiesKeptApart");
}

/** Whether somebody still tries to tell it that it was removed. */
function isTold(cluster: SimCluster): boolean {
  return cluster.nodes.some(
    (node) => node.view()?.peers.some(({ id }) => id === STRANGER) === true,
  );
}

/** Every member can read an origin, and is heard. */
async function requireOrigin(cluster: SimCluster): Promise<void> {
  const hasOrigin = (): boolean => (cluster.leader()?.view()?.origin ?? null) !== null;
  requireInvariant(
    await cluster.runUntil(hasOrigin, CALL_LIMIT_US),
    "Liveness",
    () => "the history of a calm cluster gets no origin",
  );
}

function temptedBy({ remoteHello }: Connection, { type }: WireMessage): InvariantViolation {
  const text = `${remoteHello.from} sent ${type} to a server with data of another history`;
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
  capabilities: [ORIGIN_CAPABILITY, HISTORY_CAPABILITY],
  bootNumber: 1,
  configurationIndex: 0,
  origin: "another",
};
