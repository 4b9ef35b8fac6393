import type { Lock } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Testbed } from "../machine/testbed.ts";
import type { Deployment } from "./deployment.ts";
import { beginOutage, OUTAGE_KINDS } from "./outage.ts";

const PREFIX = "idle/";
const PROGRAM_NAMES = ["i1", "i2"];
const TASKS_PER_PROGRAM = 3;
/**
 * With the long TTL, only the client can remove its key in time. The short one runs out during an
 * outage, and then the cluster extends it by 10 s.
 */
const TTLS_MS = [60_000, 60_000, 2000];
const FAULT_COUNT = 4;
const FINISH_LIMIT_MS = 30_000;
/** Time for an election, a reconnection, and the client's next retry. */
const CLEANUP_LIMIT_MS = 6000;

/**
 * Checks that soon after faults end, no idle, living client has a key in the queue of a lock, a
 * semaphore or an election. Clients release, resign and cancel their waits while leaders die and the
 * cluster is out of service.
 *
 * The main fault phase cannot check this: a restore brings back keys that were released long ago.
 */
export async function checkIdleQueues(
  testbed: Testbed,
  cluster: Deployment,
  startProgram: (name: string) => SimProgram,
): Promise<void> {
  const queuedKeys = new Set<string>();
  const { onChange } = cluster;
  cluster.onChange = (event) => {
    onChange(event);
    const key = Buffer.from(event.kv.key).toString();
    if (event.type === "delete") queuedKeys.delete(key);
    else if (key.startsWith(PREFIX)) queuedKeys.add(key);
  };
  const programs = PROGRAM_NAMES.map((name) => startProgram(name));
  const stop = new AbortController();
  let busyTaskCount = 0;
  for (const program of programs) {
    for (let task = 0; task < TASKS_PER_PROGRAM; task++) {
      busyTaskCount += 1;
      program.run(async () => {
        while (!stop.signal.aborted) {
          await resultOrError(takeTurn(program, stop.signal));
          await program.sleep(program.random.exponential(program.random.pick([10, 300])));
        }
        busyTaskCount -= 1;
      });
    }
  }
  await injectFaults(testbed, cluster);
  stop.abort();
  requireInvariant(
    await testbed.runUntil(() => busyTaskCount === 0, FINISH_LIMIT_MS),
    "Liveness",
    () => "a canceled wait or a release does not end",
  );
  // Wait the whole time, because a canceled put may still create its key.
  await testbed.runFor(CLEANUP_LIMIT_MS);
  requireInvariant(
    queuedKeys.size === 0,
    "Queues Drain",
    () => `idle clients still have keys in a queue: ${[...queuedKeys].join(", ")}`,
  );
  cluster.onChange = onChange;
  for (const program of programs) program.run(() => program.client.close());
}

async function injectFaults(testbed: Testbed, cluster: Deployment): Promise<void> {
  const random = testbed.random.fork("idle queues");
  for (let fault = 0; fault < FAULT_COUNT; fault++) {
    await testbed.runFor(random.below(1000));
    if (random.chance(0.4)) {
      const endOutage = beginOutage(testbed, cluster, random.pick(OUTAGE_KINDS));
      await testbed.runFor(random.between(1000, 7000));
      endOutage();
    } else {
      const { leader } = cluster;
      leader?.crash(random.chance(0.5));
      await testbed.runFor(random.below(500));
      leader?.start();
    }
  }
}

/** Takes a lock, a permit or a leadership, unless the wait ends first, and gives it up again. */
async function takeTurn(program: SimProgram, signal: AbortSignal): Promise<void> {
  const { client, random } = program;
  const options = { ttlMs: random.pick(TTLS_MS), timeoutMs: random.pick([5, 200, 3000]), signal };
  const releaseOptions = { timeoutMs: random.pick([200, 1000]) };
  const work = (): Promise<void> => program.sleep(random.exponential(random.pick([2, 300])));
  const workAndRelease = async (lock: Lock | null): Promise<void> => {
    await work();
    await lock?.release(releaseOptions);
  };
  const semaphore = client.semaphore(`${PREFIX}pool`, 2);
  await random.pick<() => Promise<void>>([
    () => client.lock(`${PREFIX}lock`, options).then(workAndRelease),
    () => client.withLock(`${PREFIX}lock`, work, options),
    () => semaphore.acquire(options).then(workAndRelease),
    () => semaphore.tryAcquire(options).then(workAndRelease),
    async () => {
      const leadership = await client.campaign(`${PREFIX}election`, program.name, options);
      await work();
      await leadership.resign(releaseOptions);
    },
  ])();
}
