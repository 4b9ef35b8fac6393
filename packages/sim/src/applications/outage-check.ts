import type { LeaseId } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { NODE_DEFAULTS } from "../machine/node-settings.ts";
import { Deployment } from "./deployment.ts";
import { beginOutage, OUTAGE_KINDS, type OutageKind } from "./outage.ts";
import type { Testbed } from "../machine/testbed.ts";

const KEY_PREFIX = "outlast/";
const TTLS_MS = [2000, 3000, 5000];
/**
 * The extra time that leases get after an outage, as the manual promises. The value is repeated
 * here instead of imported from the node, so that a wrong value there fails this check.
 */
const LEASE_GRACE_MS = 10_000;
/** Time for an election, a client's reconnection, and the leader's next check for expired leases. */
const RECOVERY_SLACK_MS = 3000;
const SETUP_LIMIT_MS = 30_000;
/**
 * Imitates the reconnect backoff of etcd's gRPC clients. `maxMs` is the longest pause between
 * retries that `LEASE_GRACE_MS` is meant to cover.
 */
const BACKOFF = { firstMs: 1000, factor: 1.6, maxMs: 5000 };

export interface OutagePlan {
  readonly outages: readonly { readonly kind: OutageKind; readonly durationMs: number }[];
  /**
   * How long the cluster runs normally after each outage, before the next outage or the leader's
   * crash.
   */
  readonly gapMs: number;
  /**
   * Whether the leader crashes after the last outage, while leases are still within
   * `LEASE_GRACE_MS`.
   */
  readonly hasFailover: boolean;
}

function randomOutagePlan({ random: rootRandom }: Testbed): OutagePlan {
  const random = rootRandom.fork("outages");
  const outages = Array.from({ length: random.pick([1, 1, 2]) }, () => ({
    kind: random.pick(OUTAGE_KINDS),
    durationMs: random.between(5000, 13_000),
  }));
  return { outages, gapMs: random.below(1500), hasFailover: random.chance(0.5) };
}

/**
 * Checks that leases survive outages that are longer than their TTLs. The check takes a healthy
 * cluster out of service, and brings it back. Registered services must survive, and so must keys
 * whose leases are being renewed. A key whose lease is never renewed, as if its client had died,
 * must expire. The simulator names this invariant "Leases Last".
 */
export async function checkOutages(
  testbed: Testbed,
  cluster: Deployment,
  startProgram: (name: string) => SimProgram,
  { outages, gapMs, hasFailover }: OutagePlan = randomOutagePlan(testbed),
): Promise<void> {
  const holders = new LeaseHolders(startProgram("holders"));
  requireInvariant(
    await testbed.runUntil(() => holders.isReady, SETUP_LIMIT_MS),
    "Liveness",
    () => "a healthy cluster grants no leases",
  );
  const description = outages
    .map(({ kind, durationMs }) => `${kind} for ${durationMs} ms`)
    .join(", ");
  const { onChange } = cluster;
  let hasDeadClientKeyExpired = false;
  cluster.onChange = (event) => {
    onChange(event);
    const key = Buffer.from(event.kv.key).toString();
    if (event.type !== "delete" || !key.includes(KEY_PREFIX)) return;
    hasDeadClientKeyExpired = true;
    requireInvariant(
      key === `${KEY_PREFIX}dead`,
      "Leases Last",
      () => `${key} was being renewed, but expired after an outage: ${description}`,
    );
  };
  await testbed.runFor(holders.program.random.below(1500));
  for (const { kind, durationMs } of outages) {
    const endOutage = beginOutage(testbed, cluster, kind);
    if (kind.endsWith("Stalled")) await awaitNextEntry(testbed, cluster);
    await testbed.runFor(durationMs);
    endOutage();
    await testbed.runFor(gapMs);
  }
  const crashedLeader = hasFailover && cluster.hosts.length > 1 ? cluster.leader : null;
  crashedLeader?.crash(true);
  await testbed.runFor(RECOVERY_SLACK_MS);
  crashedLeader?.start();
  await testbed.runFor(LEASE_GRACE_MS + Math.max(...TTLS_MS));
  requireInvariant(
    hasDeadClientKeyExpired,
    "Leases Last",
    () => `the key of a dead client has not expired after an outage: ${description}`,
  );
  cluster.onChange = onChange;
  holders.stop();
}

/**
 * A stalled disk stops nothing until the next write, which a renewal soon causes. The outage begins
 * only then, and one of up to 5 s may rightly get no grace period.
 */
async function awaitNextEntry(testbed: Testbed, { leader }: Deployment): Promise<void> {
  const lastLogIndex = (): number | undefined => leader?.view()?.lastLogIndex;
  const before = lastLogIndex();
  await testbed.runUntil(() => lastLogIndex() !== before, Math.min(...TTLS_MS) / 2);
}

/** Checks leases while a leader with a long election timeout tries in vain to hand over. */
export async function checkFailedTransfer(testbed: Testbed): Promise<void> {
  const random = testbed.random.fork("failed transfer");
  const electionTicks = random.between(300, 700);
  const cluster = new Deployment(testbed, {
    name: "patient",
    hosts: ["patient1", "patient2", "patient3"],
    raft: { ...NODE_DEFAULTS.raft, heartbeatTicks: 10, electionTicks },
  });
  cluster.start();
  await testbed.runUntil(() => cluster.leader !== null, SETUP_LIMIT_MS);
  const { endpoints } = cluster;
  const durationMs = electionTicks * NODE_DEFAULTS.tickIntervalMs;
  await checkOutages(
    testbed,
    cluster,
    (name) => new SimProgram(`patient-${name}`, testbed, random, { endpoints }),
    { outages: [{ kind: "failedTransfer", durationMs }], gapMs: 0, hasFailover: false },
  );
}

/**
 * Holds three kinds of lease: a registered service's lease, a lease that is never renewed, and
 * several leases that are renewed as an etcd client would renew them.
 */
class LeaseHolders {
  readonly program: SimProgram;
  isReady = false;
  #isActive = true;

  constructor(program: SimProgram) {
    this.program = program;
    program.run(async () => {
      const { client } = program;
      await client.namespace(KEY_PREFIX).register("web", "address", { ttlMs: 3000 });
      for (const ttlMs of TTLS_MS) {
        const id = await this.#putWithNewLease(`ttl-${ttlMs}`, ttlMs);
        program.run(() => this.#keepRenewing(id, ttlMs));
      }
      await this.#putWithNewLease("dead", 3000);
      this.isReady = true;
    });
  }

  stop(): void {
    this.#isActive = false;
    this.program.run(() => this.program.client.close());
  }

  async #putWithNewLease(name: string, ttlMs: number): Promise<LeaseId> {
    const { client } = this.program;
    const { id } = await client.grantLease(ttlMs, { keepAlive: false });
    await client.put(`${KEY_PREFIX}${name}`, "", { lease: id });
    return id;
  }

  async #keepRenewing(id: LeaseId, ttlMs: number): Promise<void> {
    let backoffMs = BACKOFF.firstMs;
    while (this.#isActive) {
      const renewal = await resultOrError(
        this.program.client.keepLeaseAlive(id, { timeoutMs: 1000 }),
      );
      const hasFailed = renewal instanceof RequestError;
      await this.program.sleep(hasFailed ? backoffMs : ttlMs / 3);
      backoffMs = hasFailed ? Math.min(BACKOFF.maxMs, backoffMs * BACKOFF.factor) : BACKOFF.firstMs;
    }
  }
}
