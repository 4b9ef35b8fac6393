import { DEFAULT_STORE_LIMITS } from "@quorate/node/internal/kv/state/store-limits";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { nodeNames } from "../campaign/simulation-plan.ts";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { LockLedger } from "../checkers/lock-ledger.ts";
import { PermitChecker } from "../checkers/permit-checker.ts";
import { SimLockUser } from "../clients/sim-lock-user.ts";
import { SimPermitUser } from "../clients/sim-permit-user.ts";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { HEALTHY_STREAMS } from "../network/stream-faults.ts";
import { ApplicationFaults } from "./application-faults.ts";
import { checkBusyLockHolder } from "./busy-holder.ts";
import { CommandChecker } from "./command-checker.ts";
import { Deployment } from "./deployment.ts";
import { checkIdleQueues } from "./idle-queues.ts";
import { checkFailedTransfer, checkOutages } from "./outage-check.ts";
import { checkSickMembers } from "./sick-members.ts";
import { SimApplication } from "./sim-application.ts";
import { SimCache } from "./sim-cache.ts";
import { SimCommandClient } from "./sim-command-client.ts";
import { SimMirrorUser } from "./sim-mirror-user.ts";
import { SimQuerier } from "./sim-querier.ts";
import { SimServices } from "./sim-services.ts";
import { SimWriter } from "./sim-writer.ts";
import { checkSlowMember } from "./slow-member.ts";
import type { Testbed } from "../machine/testbed.ts";
import { checkTightBudget } from "./tight-budget.ts";
import { ValueWorkload } from "./value-workload.ts";

type Writer = SimWriter | SimCommandClient;

const LIVENESS_LIMIT_MS = 30_000;
/**
 * The plan's fault phase is made this many times longer. Otherwise it would end before a 2 s lease
 * could expire, or the simulated operator could rebuild or restore the cluster.
 */
const FAULT_TIME_FACTOR = 3;
const TIGHT_MEMORY_BUDGET_CHANCE = 0.15;
const SLOW_MEMBER_CHANCE = 0.1;
const FAILED_TRANSFER_CHANCE = 0.15;
const MISSING_INITIAL_MEMBER_CHANCE = 0.3;
const LOCK_ACQUISITIONS_AFTER_FAULTS = 15;

/**
 * Simulates programs that use a cluster through the client library, while the cluster fails, is
 * rebuilt and is restored. A second cluster, `neighbour`, runs alongside, and clients must not
 * confuse the two. Then the faults end, and every program must work again without a restart.
 *
 * The programs write, query, watch keys, keep local copies of keys (mirrors), register services,
 * and take locks and semaphore permits. Each ledger records what happened to the commands, locks or
 * permits, and checks their invariants.
 */
export async function runApplications(testbed: Testbed, plan: SimulationPlan): Promise<void> {
  testbed.coverage.add("applicationRuns");
  const commandLedger: CommandChecker = new CommandChecker(() => cluster.lineages.length);
  const { cluster, neighbour } = deploy(testbed, plan, commandLedger);
  const deployments = [cluster, neighbour];
  let locks = new LockLedger();
  let permits = new PermitChecker();
  cluster.onChange = (event) => {
    const { type, kv } = event;
    permits.onChange(event);
    if (type === "delete") locks.leaseEnded(Buffer.from(kv.key).toString().split("/").at(-1) ?? "");
  };
  const program = (name: string, endpoints = cluster.endpoints, sessions = true): SimProgram =>
    new SimProgram(name, testbed, testbed.random.fork(name), { endpoints, sessions });
  const mixedEndpoints = testbed.random
    .fork("mixed")
    .shuffle([...cluster.endpoints, ...neighbour.endpoints]);
  const writers: Writer[] = [
    program("w1"),
    program("w2", cluster.endpoints.slice(-1), false),
    program("w3", mixedEndpoints),
  ].map((host) => new SimWriter(host, () => deployments.flatMap(({ lineages }) => lineages)));
  writers.push(new SimCommandClient(program("a1"), commandLedger));
  const querier = new SimQuerier(program("q1"), commandLedger);
  const caches = ["c1", "c2"].map((name) => new SimCache(program(name), cluster));
  const mirrors = ["m1", "m2"].map((name) => new SimMirrorUser(program(name), cluster));
  const services = new SimServices(program);
  const lockers = ["l1", "l2", "l3"].map((name) => new SimLockUser(program(name), () => locks));
  const permitUsers = ["p1", "p2"].map((name) => new SimPermitUser(program(name), () => permits));
  const valueWorkload = new ValueWorkload(testbed, cluster, [
    program("v1"),
    program("v2", cluster.endpoints, false),
  ]);
  await requireProgress(testbed, writers, [...lockers, ...permitUsers], 1);

  testbed.streams.faults = { ...(plan.streamFaults ?? HEALTHY_STREAMS), slowReaderChance: 0 };
  const faults = new ApplicationFaults(testbed, plan, {
    cluster,
    deployments,
    programs: [...writers, ...caches, ...mirrors, ...lockers, ...lockers, ...permitUsers]
      .map((user) => user.program)
      .concat(valueWorkload.programs, services.programs, querier.program),
    watchers: caches.map((cache) => cache.program),
    onClusterReplaced: () => {
      locks = new LockLedger();
      permits = new PermitChecker();
    },
  });
  await testbed.runFor(faults.startDelayMs + (plan.faultPhaseUs / 1000) * FAULT_TIME_FACTOR);
  faults.stop();
  for (const user of [...mirrors, services]) user.stop();

  await requireProgress(testbed, writers, [...lockers, ...permitUsers, querier], 1);
  for (const user of [...permitUsers, querier]) user.stop();
  for (const locker of lockers) locker.releasesAtOnce = true;
  await requireProgress(testbed, [], lockers, LOCK_ACQUISITIONS_AFTER_FAULTS);
  for (const user of [...writers, ...lockers]) user.stop();
  await testbed.runFor(100);
  requireInvariant(
    await testbed.runUntil(() => caches.every(({ isCaughtUp }) => isCaughtUp), LIVENESS_LIMIT_MS),
    "Watches Tell All",
    () => "a watcher of a healed cluster lacks a change",
  );
  await valueWorkload.finish();
  for (const mirror of mirrors) await mirror.check(testbed);
  await services.check(testbed);
  if (testbed.random.fork("has outages").chance(0.5)) await checkOutages(testbed, cluster, program);
  else await checkIdleQueues(testbed, cluster, program);
  await checkBusyLockHolder(testbed, cluster, (endpoints) => program("busy", endpoints));
  await checkOneExtraScenario(testbed);
  await checkSickMembers(testbed);
}

/** Ends the run with one randomly chosen scenario that needs a cluster of its own. */
async function checkOneExtraScenario(testbed: Testbed): Promise<void> {
  if (testbed.random.fork("has a tight budget").chance(TIGHT_MEMORY_BUDGET_CHANCE)) {
    await checkTightBudget(testbed);
  } else if (testbed.random.fork("has a slow member").chance(SLOW_MEMBER_CHANCE)) {
    await checkSlowMember(testbed);
  } else if (testbed.random.fork("fails to transfer").chance(FAILED_TRANSFER_CHANCE)) {
    await checkFailedTransfer(testbed);
  } else if (testbed.random.fork("lacks a founder").chance(MISSING_INITIAL_MEMBER_CHANCE)) {
    await checkMissingInitialMember(testbed);
  } else {
    await checkClientRejectsForeignCluster(testbed);
  }
}

/**
 * Checks that a client does not switch to a foreign cluster with the same cluster id. The client's
 * own cluster is stopped, and the foreign cluster then starts at one of the client's three
 * endpoints.
 */
async function checkClientRejectsForeignCluster(testbed: Testbed): Promise<void> {
  const ownCluster = new Deployment(testbed, { name: "own", hosts: ["own1", "own2", "own3"] });
  ownCluster.start();
  const { endpoints } = ownCluster;
  const user = new SimProgram("loyal", testbed, testbed.random.fork("loyal"), { endpoints });
  let isDone = false;
  user.run(async () => {
    if (!Error.isError(await resultOrError(user.client.put("k", "v")))) {
      ownCluster.stop();
      new Deployment(testbed, { name: "stranger", hosts: ["own1"], clusterId: "own" }).start();
      // Only the second read is checked. The first would fail even in a client that wrongly
      // switches to the foreign cluster.
      await resultOrError(user.client.get("k"));
      const read = await resultOrError(user.client.get("k"));
      requireInvariant(Error.isError(read), "One History", () => "a client followed a stranger");
    }
    isDone = true;
  });
  requireInvariant(
    await testbed.runUntil(() => isDone, LIVENESS_LIMIT_MS),
    "Liveness",
    () => `a request of ${user.name} outlasts its timeout`,
  );
}

/**
 * Checks that a client can tell two clusters with the same cluster id apart by their member lists.
 * Normally the client compares a second, unique id (the origin), which a cluster generates once all
 * its initial members have started. Other scenarios reach that point too quickly to exercise the
 * fallback to member lists. Here one initial member never starts, so the cluster never generates
 * that id.
 */
async function checkMissingInitialMember(testbed: Testbed): Promise<void> {
  const incompleteCluster = new Deployment(testbed, {
    name: "young",
    hosts: ["young1", "young2", "young3"],
  });
  const sameIdCluster = new Deployment(testbed, {
    name: "twin",
    hosts: ["twin"],
    clusterId: "young",
  });
  for (const server of incompleteCluster.servers.slice(1)) server.start();
  const endpoints = [...incompleteCluster.endpoints.slice(-1), ...sameIdCluster.endpoints];
  const user = new SimProgram("early", testbed, testbed.random.fork("early"), { endpoints });
  let isDone = false;
  user.run(async () => {
    // Check only if this first request succeeds: until it gets a reply, the client is not bound to
    // any cluster.
    if (!Error.isError(await resultOrError(user.client.delete("k")))) {
      sameIdCluster.start();
      incompleteCluster.stop();
      const read = await resultOrError(user.client.get("k"));
      requireInvariant(
        Error.isError(read),
        "One History",
        () => "a client read from its cluster's twin",
      );
    }
    isDone = true;
  });
  requireInvariant(
    await testbed.runUntil(() => isDone, LIVENESS_LIMIT_MS),
    "Liveness",
    () => `a request of ${user.name} outlasts its timeout`,
  );
}

function deploy(
  testbed: Testbed,
  plan: SimulationPlan,
  commandLedger: CommandChecker,
): Record<"cluster" | "neighbour", Deployment> {
  const random = testbed.random.fork("deployments");
  const size = plan.configuration.voters.length;
  const cluster: Deployment = new Deployment(testbed, {
    name: "main",
    hosts: nodeNames(size === 1 ? 1 : Math.min(5, Math.max(3, size - 1))),
    storeLimits: plan.store?.limits ?? DEFAULT_STORE_LIMITS,
    createApplication: (boot) =>
      new SimApplication(boot, (execution) => {
        // Report a violated invariant to the testbed. If it were thrown, the node would mistake it
        // for a failure of its application.
        try {
          commandLedger.recordExecution(execution);
        } catch (error) {
          testbed.promiseLoop.fail(error);
        }
      }),
  });
  const clusterId = random.pick(["main", "other"]);
  const neighbour = new Deployment(testbed, { name: "neighbour", hosts: ["other"], clusterId });
  cluster.start();
  // Start the neighbour later: a client whose first request finds two clusters refuses both, and
  // would never write.
  testbed.after(Math.max(100, random.below(2000)), () => neighbour.start());
  return { cluster, neighbour };
}

/**
 * Requires every simulated client to make progress. Each writer must get a write acknowledged. Each
 * of `otherUsers` must complete `requiredCompletions` more lock acquisitions or queries, which it
 * counts in `completionCount`.
 */
async function requireProgress(
  testbed: Testbed,
  writers: readonly Writer[],
  otherUsers: readonly (SimLockUser | SimPermitUser | SimQuerier)[],
  requiredCompletions: number,
): Promise<void> {
  const writeGoals = writers.map(({ acknowledgedWriteCount }) => acknowledgedWriteCount + 1);
  const completionGoals = otherUsers.map((user) => user.completionCount + requiredCompletions);
  const laggingPrograms = (): string[] =>
    [
      ...writers.filter(
        ({ acknowledgedWriteCount }, at) => acknowledgedWriteCount < (writeGoals[at] ?? 0),
      ),
      ...otherUsers.filter((user, at) => user.completionCount < (completionGoals[at] ?? 0)),
    ].map(({ program }) => program.name);
  requireInvariant(
    await testbed.runUntil(() => laggingPrograms().length === 0, LIVENESS_LIMIT_MS),
    "Liveness",
    () => `a healthy cluster does not serve ${laggingPrograms().join(", ")}`,
  );
}
