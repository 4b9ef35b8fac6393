import type { Identity, Principal } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { ApplicationFaults } from "../applications/application-faults.ts";
import { Deployment } from "../applications/deployment.ts";
import type { Stage } from "../machine/stage.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";
import { SimProgram } from "../clients/sim-program.ts";
import type { Issuer } from "../network/sim-tls.ts";
import { simCertificate } from "../network/sim-tls.ts";
import { CALM_STREAMS } from "../network/stream-faults.ts";
import { SimAccessAdmin, USERS } from "./sim-access-admin.ts";
import type { UserWorld } from "./sim-access-user.ts";
import { SimAccessUser } from "./sim-access-user.ts";
import { VerdictChecker } from "./verdict-checker.ts";

const CLUSTER_ID = "main";
const FAULT_TIME_MS = 6000;
const LIVENESS_LIMIT_MS = 30_000;
/** How long a program keeps using a certificate that has been replaced, on average. */
const RENEWAL_MEAN_MS = 400;

/**
 * Users write, read and watch while their permissions and certificates change, and while nodes and
 * connections fail. Then the faults end, every user is allowed everything, and must be served.
 */
export async function runPermissions(stage: Stage, plan: SimulationPlan): Promise<void> {
  stage.coverage.add("permissionRuns");
  const checker = new VerdictChecker(stage.coverage);
  const issuer = stage.random.fork("issuer").pick<Issuer>(["clusterKey", "clusterKey", "ownCa"]);
  const cluster = new Deployment(stage, {
    name: CLUSTER_ID,
    hosts: ["n1", "n2", "n3"],
    issuer,
    onApplied: (...applied) => checker.applied(...applied),
  });
  cluster.onChange = (event) => checker.changed(event);
  cluster.start();
  const world = { checker, leases: [], notApplied: new Set<string>() };
  const people = new People(stage, cluster, issuer, world);
  await requireSoon(stage, () => checker.history.model.isEnabled, "authentication is not enabled");

  stage.streams.faults = { ...(plan.streams ?? CALM_STREAMS), slowReaderChance: 0 };
  const { programs, admin } = people;
  const faults = new ApplicationFaults(stage, plan, { cluster, deployments: [], programs });
  await stage.runFor(FAULT_TIME_MS);
  faults.stop();
  admin.grantAll();
  await requireSoon(stage, () => admin.hasGrantedAll, "the admin cannot grant permissions");
  const users = people.restartAll();
  const areServed = (): boolean =>
    users.every(({ served }) => Object.values(served).every((count) => count > 0));
  await requireSoon(stage, areServed, "a user with every permission is not served");
  const lie = [...world.notApplied].find((value) => checker.written.has(value));
  requireInvariant(
    lie === undefined,
    "Honest Outcomes",
    () => `the put of "${lie}" was reported as not applied, but took effect`,
  );
}

async function requireSoon(stage: Stage, isDone: () => boolean, what: string): Promise<void> {
  requireInvariant(await stage.runUntil(isDone, LIVENESS_LIMIT_MS), "Liveness", () => what);
}

/** The admin, and a program for each user that is restarted some time after its certificate is replaced. */
class People {
  readonly admin: SimAccessAdmin;
  /** Those that are running. */
  readonly programs: SimProgram[] = [];
  readonly #stage: Stage;
  readonly #cluster: Deployment;
  readonly #issuer: Issuer;
  readonly #world: UserWorld;
  readonly #users = new Map<string, { readonly user: SimAccessUser; readonly serial: string }>();
  #starts = 0;

  constructor(stage: Stage, cluster: Deployment, issuer: Issuer, world: UserWorld) {
    this.#stage = stage;
    this.#cluster = cluster;
    this.#issuer = issuer;
    this.#world = world;
    this.admin = new SimAccessAdmin(this.#launch({ kind: "admin", name: "", serial: "1" }), issuer);
    const random = stage.random.fork("renewals");
    const renew = (name: string): void => {
      if (this.#users.get(name)?.serial !== this.admin.serialOf(name)) this.#restart(name);
      stage.after(random.exponential(RENEWAL_MEAN_MS), () => renew(name));
    };
    for (const name of USERS) renew(name);
  }

  restartAll(): SimAccessUser[] {
    return USERS.map((name) => this.#restart(name));
  }

  #restart(name: string): SimAccessUser {
    const old = this.#users.get(name)?.user;
    if (old !== undefined) this.programs.splice(this.programs.indexOf(old.program), 1);
    old?.stop();
    const serial = this.admin.serialOf(name);
    const kind = this.#issuer === "ownCa" ? "externalCertificate" : "certificate";
    const principal: Principal = { kind: "user", name, credential: { kind, serial } };
    const program = this.#launch({ kind: "user", name, serial });
    const user = new SimAccessUser(program, principal, this.#world);
    this.#users.set(name, { user, serial });
    return user;
  }

  #launch(holder: Pick<Identity, "kind" | "name" | "serial">): SimProgram {
    const stage = this.#stage;
    const host = `${holder.kind === "user" ? holder.name : holder.kind}${++this.#starts}`;
    const random = stage.random.fork(host);
    stage.streams.certify(host, simCertificate({ ...holder, clusterId: CLUSTER_ID }));
    // A program that reaches only one node has its writes forwarded.
    const [first, ...others] = random.shuffle(this.#cluster.hosts);
    const isConfined = holder.kind === "user" && random.chance(0.3);
    if (isConfined) stage.cut(host, others);
    const endpoints = this.#cluster.endpoints.filter((one) => one.startsWith(`${first}:`));
    const program = new SimProgram(host, stage, random, {
      endpoints,
      sessions: random.chance(0.7),
    });
    this.programs.push(program);
    return program;
  }
}
