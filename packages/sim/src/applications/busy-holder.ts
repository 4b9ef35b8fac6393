import { type Lock, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { Deployment } from "./deployment.ts";
import type { Testbed } from "../machine/testbed.ts";

const TTL_MS = 10_000;
const LOOP_BLOCK_MS = 500;
const DETECT_DELETION_LIMIT_MS = 1500;
/** Longer than the client's connect timeout. */
const LONG_LOOP_BLOCK_MS = 1100;
const CONNECT_LIMIT_MS = 30 * LONG_LOOP_BLOCK_MS;

/**
 * Checks a lock holder that repeatedly blocks its event loop. While the cluster is reachable, the
 * holder must keep its lock, even through a failover. The holder must learn promptly when its key
 * is deleted. When partitioned from the cluster, the holder must give up the lock before its lease
 * expires.
 *
 * "Leases Last" (leases end neither early nor late) and "Locks Exclude" (mutual exclusion) are
 * names of the simulator's invariants.
 */
export async function checkBusyLockHolder(
  testbed: Testbed,
  cluster: Deployment,
  startProgram: (endpoints: string[]) => SimProgram,
): Promise<void> {
  const program = startProgram(
    cluster.leader === null ? cluster.endpoints : [simAddress(cluster.leader.host)],
  );
  await checkConnectsWhileBusy(testbed, program);
  const locks: Lock[] = [];
  program.run(async () => locks.push(await program.client.lock("busy", { ttlMs: TTL_MS })));
  await testbed.runUntil(() => locks.length > 0, TTL_MS);
  const [lock] = locks;
  requireInvariant(lock !== undefined, "Liveness", () => "a free lock is not granted");

  const unblock = program.blockEventLoop(LOOP_BLOCK_MS);
  await testbed.runFor(program.random.below(TTL_MS / 2));
  const { leader } = cluster;
  if (cluster.hosts.length > 1) leader?.crash(true);
  await testbed.runFor(TTL_MS + LOOP_BLOCK_MS);
  requireInvariant(
    !lock.signal.aborted,
    "Leases Last",
    () =>
      `a holder that blocks for ${LOOP_BLOCK_MS} ms lost its lock: ${String(lock.signal.reason)}`,
  );

  cluster.onChange = () => undefined;
  if (program.random.chance(0.5)) {
    await checkLockLostWhenPartitioned(testbed, cluster, program, lock);
    return;
  }
  unblock();
  program.run(() => program.client.delete(lock.key));
  requireInvariant(
    await testbed.runUntil(() => lock.signal.aborted, DETECT_DELETION_LIMIT_MS),
    "Locks Exclude",
    () => "a holder does not learn that its key was deleted",
  );
}

/**
 * Checks that a program can connect while it blocks its event loop. The failover in
 * `checkBusyLockHolder` does not always cover this, because the client may already be connected to
 * the new leader.
 */
async function checkConnectsWhileBusy(testbed: Testbed, program: SimProgram): Promise<void> {
  let hasReadSucceeded = false;
  const unblock = program.blockEventLoop(LONG_LOOP_BLOCK_MS);
  program.run(async () => {
    const reply = await resultOrError(program.client.get("busy", { timeoutMs: CONNECT_LIMIT_MS }));
    hasReadSucceeded = !(reply instanceof RequestError);
  });
  requireInvariant(
    await testbed.runUntil(() => hasReadSucceeded, CONNECT_LIMIT_MS),
    "Liveness",
    () => `a program that blocks for ${LONG_LOOP_BLOCK_MS} ms cannot connect`,
  );
  unblock();
  // `blockEventLoop` pauses the simulated process, and sets a timer to resume it. One such timer
  // may still be pending after `unblock`. Let it fire now, so that it cannot end a later pause too
  // early.
  await testbed.runFor(LONG_LOOP_BLOCK_MS);
}

async function checkLockLostWhenPartitioned(
  testbed: Testbed,
  cluster: Deployment,
  { name }: SimProgram,
  lock: Lock,
): Promise<void> {
  let isDeleted = false;
  cluster.onChange = ({ kv }) => {
    if (Buffer.compare(kv.key, lock.key) !== 0) return;
    isDeleted = true;
    requireInvariant(
      lock.signal.aborted,
      "Locks Exclude",
      () => "the lease of a busy holder has ended, but it believes that it holds the lock",
    );
  };
  testbed.partition(name, cluster.hosts);
  requireInvariant(
    await testbed.runUntil(() => isDeleted, 2 * TTL_MS),
    "Leases Last",
    () => "the lock of a holder that is cut off is not freed",
  );
}
