import type { Identity, Principal } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { ApplicationFaults } from "../applications/application-faults.ts";
import { Deployment } from "../applications/deployment.ts";
import type { Testbed } from "../machine/testbed.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { SimProgram } from "../clients/sim-program.ts";
import type { Issuer } from "../network/sim-tls.ts";
import { simCertificate } from "../network/sim-tls.ts";
import { HEALTHY_STREAMS } from "../network/stream-faults.ts";
import { SimAccessAdmin, USERS } from "./sim-access-admin.ts";
import type { UserContext } from "./sim-access-user.ts";
import { SimAccessUser } from "./sim-access-user.ts";
import { AuthorizationChecker } from "./authorization-checker.ts";

const CLUSTER_ID = "main";
const FAULT_PHASE_MS = 6000;
const LIVENESS_LIMIT_MS = 30_000;
/** The mean time for which a client keeps using its old certificate after the admin has replaced it. */
const MEAN_RENEWAL_DELAY_MS = 400;

/**
 * Runs a simulation that tests access control. Users write, read and watch while their permissions
 * and certificates change, and while nodes and connections fail. Then the faults end, every user is
 * granted all permissions, and each user's requests must succeed.
 */
export async function runPermissions(testbed: Testbed, plan: SimulationPlan): Promise<void> {
  testbed.coverage.add("permissionRuns");
  const checker = new AuthorizationChecker(testbed.coverage);
  const issuer = testbed.random.fork("issuer").pick<Issuer>(["clusterKey", "clusterKey", "ownCa"]);
  const cluster = new Deployment(testbed, {
    name: CLUSTER_ID,
    hosts: ["n1", "n2", "n3"],
    issuer,
    onApplied: (...applied) => checker.checkEntry(...applied),
  });
  cluster.onChange = (event) => checker.recordKeyChange(event);
  cluster.start();
  const context = { checker, leases: [], notAppliedValues: new Set<string>() };
  const clients = new AdminAndUserClients(testbed, cluster, issuer, context);
  await requireEventually(
    testbed,
    () => checker.timeline.model.isEnabled,
    "authentication is not enabled",
  );

  testbed.streams.faults = { ...(plan.streamFaults ?? HEALTHY_STREAMS), slowReaderChance: 0 };
  const { programs, admin } = clients;
  const faults = new ApplicationFaults(testbed, plan, { cluster, deployments: [], programs });
  await testbed.runFor(FAULT_PHASE_MS);
  faults.stop();
  admin.grantAll();
  await requireEventually(testbed, () => admin.hasGrantedAll, "the admin cannot grant permissions");
  const users = clients.restartAll();
  const areAllUsersServed = (): boolean =>
    users.every(({ successCounts }) => Object.values(successCounts).every((count) => count > 0));
  await requireEventually(testbed, areAllUsersServed, "a user with every permission is not served");
  const misreported = [...context.notAppliedValues].find((value) =>
    checker.writtenValues.has(value),
  );
  requireInvariant(
    misreported === undefined,
    "Honest Outcomes",
    () => `the put of "${misreported}" was reported as not applied, but took effect`,
  );
}

async function requireEventually(
  testbed: Testbed,
  isDone: () => boolean,
  failureMessage: string,
): Promise<void> {
  requireInvariant(
    await testbed.runUntil(isDone, LIVENESS_LIMIT_MS),
    "Liveness",
    () => failureMessage,
  );
}

/**
 * The simulated client programs: one for the admin, and one per user. Some time after the admin
 * replaces a user's certificate, that user's program restarts with the new certificate.
 */
class AdminAndUserClients {
  readonly admin: SimAccessAdmin;
  /** The client programs that are currently running. */
  readonly programs: SimProgram[] = [];
  readonly #testbed: Testbed;
  readonly #cluster: Deployment;
  readonly #issuer: Issuer;
  readonly #context: UserContext;
  readonly #users = new Map<string, { readonly user: SimAccessUser; readonly serial: string }>();
  #launchCount = 0;

  constructor(testbed: Testbed, cluster: Deployment, issuer: Issuer, context: UserContext) {
    this.#testbed = testbed;
    this.#cluster = cluster;
    this.#issuer = issuer;
    this.#context = context;
    this.admin = new SimAccessAdmin(this.#launch({ kind: "admin", name: "", serial: "1" }), issuer);
    const random = testbed.random.fork("renewals");
    const pollForNewCertificate = (name: string): void => {
      if (this.#users.get(name)?.serial !== this.admin.serialOf(name)) this.#restart(name);
      testbed.after(random.exponential(MEAN_RENEWAL_DELAY_MS), () => pollForNewCertificate(name));
    };
    for (const name of USERS) pollForNewCertificate(name);
  }

  restartAll(): SimAccessUser[] {
    return USERS.map((name) => this.#restart(name));
  }

  #restart(name: string): SimAccessUser {
    const previousUser = this.#users.get(name)?.user;
    if (previousUser !== undefined) {
      this.programs.splice(this.programs.indexOf(previousUser.program), 1);
    }
    previousUser?.stop();
    const serial = this.admin.serialOf(name);
    const kind = this.#issuer === "ownCa" ? "externalCertificate" : "certificate";
    const principal: Principal = { kind: "user", name, credential: { kind, serial } };
    const program = this.#launch({ kind: "user", name, serial });
    const user = new SimAccessUser(program, principal, this.#context);
    this.#users.set(name, { user, serial });
    return user;
  }

  #launch(identity: Pick<Identity, "kind" | "name" | "serial">): SimProgram {
    const testbed = this.#testbed;
    const host = `${identity.kind === "user" ? identity.name : identity.kind}${++this.#launchCount}`;
    const random = testbed.random.fork(host);
    testbed.streams.setCertificate(host, simCertificate({ ...identity, clusterId: CLUSTER_ID }));
    // Restrict some users to one node, so that a follower has to forward their writes to the
    // leader.
    const [endpointHost, ...otherHosts] = random.shuffle(this.#cluster.hosts);
    const reachesOnlyOneNode = identity.kind === "user" && random.chance(0.3);
    if (reachesOnlyOneNode) testbed.partition(host, otherHosts);
    const endpoints = this.#cluster.endpoints.filter((endpoint) =>
      endpoint.startsWith(`${endpointHost}:`),
    );
    const program = new SimProgram(host, testbed, random, {
      endpoints,
      sessions: random.chance(0.7),
    });
    this.programs.push(program);
    return program;
  }
}
