import { RequestError } from "@quorate/client/lib";
import { SESSION_TTL_DEFAULT_MS } from "@quorate/node/internal/kv/commands/kv-command";
import { DEFAULT_STORE_LIMITS } from "@quorate/node/internal/kv/state/store-limits";
import type { Invariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { ApplicationFaults } from "../applications/application-faults.ts";
import { Deployment } from "../applications/deployment.ts";
import type { Testbed } from "../machine/testbed.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { HEALTHY_STREAMS } from "../network/stream-faults.ts";
import type { EtcdContext } from "./etcd-calls.ts";
import { checkRevision } from "./etcd-calls.ts";
import { FrontEnd } from "./front-end.ts";
import { KEY_COUNT, SimEtcdClient } from "./sim-etcd-client.ts";
import { WriteLedger } from "./write-ledger.ts";

const HOSTS = ["n1", "n2", "n3"];
const FAULT_PHASE_MS = 6000;
const LIVENESS_LIMIT_MS = 30_000;
/** Small enough that the store is often full. */
const SMALL_QUOTA = { ...DEFAULT_STORE_LIMITS, maxBytes: 8000, historyBytes: 16_000 };
const SHORT_SESSION_TTL_MS = 1000;
/**
 * How many consecutive writes each node is sent after the faults end, to check that it reuses its
 * session.
 */
const PROBE_WRITES = 4;

/**
 * Runs one simulation of the etcd API. Each node runs an etcd API server (`FrontEnd`). Simulated
 * etcd clients call every server while nodes and connections fail. A client of Quorate's native
 * protocol runs alongside them.
 *
 * After the faults end, every server must accept writes again. When the clients have disconnected,
 * each node must free the memory reserved for their calls, and close the connections over which it
 * forwarded writes to the leader.
 */
export async function runEtcd(testbed: Testbed, plan: SimulationPlan): Promise<void> {
  testbed.coverage.add("etcdRuns");
  const ledger = new WriteLedger(testbed.coverage);
  const context: EtcdContext = { testbed, ledger, maxSeenRevision: 0, onExecuted: () => undefined };
  const frontEndsByNode = new Map<string, FrontEnd>();
  const frontEnds = (): FrontEnd[] => [...frontEndsByNode.values()];
  const cluster = deploy(context, frontEndsByNode);
  await requireEventually(
    testbed,
    () => frontEndsByNode.size === HOSTS.length,
    "Liveness",
    "a node does not start",
  );
  const clients = ["e1", "e2", "e3"].map((name) => new SimEtcdClient(name, context));
  for (const client of clients) client.start(frontEnds);
  const { endpoints } = cluster;
  const native = new SimProgram("native", testbed, testbed.random.fork("native"), { endpoints });
  const faultPhase = { isOver: false };
  native.run(() => runNativeClient(native, context, faultPhase));

  testbed.streams.faults = { ...(plan.streamFaults ?? HEALTHY_STREAMS), slowReaderChance: 0 };
  const faults = new ApplicationFaults(testbed, plan, {
    cluster,
    deployments: [],
    programs: [native],
  });
  scheduleLostForwardedReply(context);
  await testbed.runFor(FAULT_PHASE_MS);
  faults.stop();
  context.onExecuted = () => undefined;
  faultPhase.isOver = true;
  for (const client of clients) client.stop();

  const isUp = ({ node }: FrontEnd): boolean =>
    cluster.servers.some(({ process }) => process === node.process);
  const areIdle = (): boolean => frontEnds().every((one) => isUp(one) && one.openCalls === 0);
  await requireEventually(testbed, areIdle, "Liveness", "a call never ends");
  for (const client of clients) client.connect(null);
  for (const frontEnd of frontEnds()) await checkServesWrites(context, frontEnd);
  const hasFreedResources = ({ node }: FrontEnd): boolean =>
    node.budget.usedBytes === 0 && node.assembly.status().clientConnections === 0;
  await requireEventually(
    testbed,
    () => frontEnds().every(hasFreedResources),
    "Nothing Leaks",
    "a node holds memory or a forwarding connection, although all clients have left",
  );
}

function deploy({ testbed, ledger }: EtcdContext, frontEnds: Map<string, FrontEnd>): Deployment {
  const random = testbed.random.fork("deployment");
  const cluster = new Deployment(testbed, {
    name: "main",
    hosts: HOSTS,
    storeLimits: random.chance(0.25) ? SMALL_QUOTA : DEFAULT_STORE_LIMITS,
    onApplied: (entry) => ledger.recordApplied(entry),
    etcd: {
      sessionTtlMs: random.chance(0.6) ? SHORT_SESSION_TTL_MS : SESSION_TTL_DEFAULT_MS,
      onServing: (node) => frontEnds.set(node.id, new FrontEnd(node)),
    },
  });
  cluster.start();
  return cluster;
}

/**
 * Isolates a follower just before the leader replies to a write that the follower forwarded. Random
 * partitions would seldom hit that moment. The follower sends its writes in a client session, so
 * that retries are deduplicated. The isolation often lasts long enough for that session to expire.
 */
function scheduleLostForwardedReply(context: EtcdContext): void {
  const { testbed } = context;
  const random = testbed.random.fork("lost reply");
  const isolateFollower = ({ node }: FrontEnd): void => {
    if (node.assembly.driver.live.role === "leader") return;
    context.onExecuted = () => undefined;
    testbed.after(
      random.pick([0.5, 1.5, 2.5]) * SHORT_SESSION_TTL_MS,
      testbed.partition(node.id, HOSTS),
    );
  };
  testbed.after(random.below(FAULT_PHASE_MS / 2), () => (context.onExecuted = isolateFollower));
}

/**
 * Uses Quorate's own client library to write and read the same keys as the etcd clients, so that
 * the operations of both APIs are checked against each other.
 */
async function runNativeClient(
  program: SimProgram,
  context: EtcdContext,
  faultPhase: { readonly isOver: boolean },
): Promise<void> {
  const { client, name, random } = program;
  const { ledger } = context;
  for (let count = 1; !faultPhase.isOver; count++) {
    const key = Buffer.from(`key-${random.below(KEY_COUNT)}`);
    const value = Buffer.from(`${name}-${count}`);
    const write = ledger.tryRegister(name, { kind: "put", key, value }, () => undefined);
    const put = await resultOrError(client.put(key, value));
    if (write !== null && put instanceof RequestError) {
      ledger.recordFailure(write, put.outcome === "notApplied" ? "refused" : "inDoubt");
    } else if (write !== null && !(put instanceof RequestError)) {
      ledger.recordAck(write, put.revision, null);
      checkRevision(context, name, put.revision, 0);
    }
    await program.sleep(random.exponential(50));
    const minRevision = context.maxSeenRevision;
    const read = await resultOrError(client.get(key));
    if (!(read instanceof RequestError)) checkRevision(context, name, read.revision, minRevision);
  }
  await client.close();
}

/**
 * Checks that a healthy node's etcd API server accepts consecutive writes. The server must reuse
 * one client session, instead of opening a session for each write.
 */
async function checkServesWrites(context: EtcdContext, frontEnd: FrontEnd): Promise<void> {
  const { testbed, ledger } = context;
  const { id } = frontEnd.node;
  const client = new SimEtcdClient(`probe of ${id}`, context);
  client.connect(frontEnd);
  const write = async (): Promise<void> => {
    const reply = { isSuccess: false };
    const send = (): void =>
      client.probeWrite((error) => {
        if (error === null) reply.isSuccess = true;
        else testbed.after(100, send);
      });
    send();
    await requireEventually(testbed, () => reply.isSuccess, "Liveness", `${id} serves no write`);
  };
  await write();
  const [sessionsBefore, sinceMs] = [ledger.sessionsOpened, testbed.nowMs];
  for (let left = PROBE_WRITES; left > 0; left--) await write();
  // Check session reuse only if the writes were quick. If an election delayed them, the session may
  // have expired, and the front end was right to open another.
  const wereWritesQuick = testbed.nowMs - sinceMs < SHORT_SESSION_TTL_MS / 4;
  const newSessions = ledger.sessionsOpened - sessionsBefore;
  requireInvariant(
    !wereWritesQuick || newSessions < PROBE_WRITES / 2,
    "Nothing Leaks",
    () => `${id} opened ${newSessions} sessions for ${PROBE_WRITES} consecutive writes`,
  );
  client.connect(null);
}

async function requireEventually(
  testbed: Testbed,
  isDone: () => boolean,
  invariant: Invariant,
  failureMessage: string,
): Promise<void> {
  requireInvariant(
    await testbed.runUntil(isDone, LIVENESS_LIMIT_MS),
    invariant,
    () => failureMessage,
  );
}
