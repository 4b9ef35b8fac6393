import { type Mirror, op } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { Deployment } from "./deployment.ts";
import { checkMirrorAge } from "./mirror-age-check.ts";
import type { Testbed } from "../machine/testbed.ts";

const LINK_BYTES_PER_MS = 40;
const WRITE_INTERVAL_MS = 500;
/** The size of each write. It makes the write rate three times the link's bandwidth. */
const WRITE_BYTES = 3 * LINK_BYTES_PER_MS * WRITE_INTERVAL_MS;
const OVERLOAD_DURATION_MS = 14_000;
const LIVENESS_LIMIT_MS = 30_000;
const CHECK_INTERVAL_MS = 100;

/**
 * Checks the clients of a follower whose link is too slow for the write rate. The follower keeps
 * sending watch events, but falls ever further behind.
 * - The client named "roaming" has a watch on that follower. The watch must move to another node
 * exactly once, and miss no change. The simulator names this invariant "Watches Tell All".
 * - The client named "confined" can reach only that follower. Its mirror (a local copy of keys)
 * must report how outdated the copy is.
 */
export async function checkSlowMember(testbed: Testbed): Promise<void> {
  const random = testbed.random.fork("slow member");
  const cluster = new Deployment(testbed, { name: "slow", hosts: ["slow1", "slow2", "slow3"] });
  const eventually = async (isDone: () => boolean, failureMessage: string): Promise<void> =>
    requireInvariant(
      await testbed.runUntil(isDone, LIVENESS_LIMIT_MS),
      "Liveness",
      () => failureMessage,
    );
  cluster.start();
  await eventually(() => cluster.leader !== null, "a new cluster elects no leader");
  await testbed.runFor(500);

  const { host } = random.pick(cluster.servers.filter(({ isLeader }) => !isLeader));
  const otherHosts = cluster.hosts.filter((other) => other !== host);
  const createProgram = (name: string, hosts: readonly string[]): SimProgram =>
    new SimProgram(name, testbed, random.fork(name), { endpoints: hosts.map(simAddress) });
  testbed.partition("confined", otherHosts);
  const [mirrorProgram, watchProgram] = [
    createProgram("confined", [host]),
    createProgram("roaming", [host]),
  ];
  const mirrors: Mirror[] = [];
  mirrorProgram.run(async () => mirrors.push(await mirrorProgram.client.mirror("time")));
  const watchProgress = startWatch(watchProgram);
  await eventually(
    () => mirrors.length > 0 && watchProgress.connects > 0,
    "a follower serves no watch",
  );

  testbed.streams.links.limit(host, { down: { bytesPerMs: LINK_BYTES_PER_MS, delayUs: 0 } });
  const writer = createProgram("bulk", otherHosts);
  const success = [op.put("time", "now"), op.put("bulk", new Uint8Array(WRITE_BYTES))];
  /** The cluster's true history, which the clients' views are checked against. */
  const { lineage } = cluster;
  for (let atMs = 0; atMs < OVERLOAD_DURATION_MS; atMs += CHECK_INTERVAL_MS) {
    if (atMs % WRITE_INTERVAL_MS === 0) {
      writer.run(() => resultOrError(writer.client.txn({ success })));
    }
    await testbed.runFor(CHECK_INTERVAL_MS);
    for (const mirror of mirrors) checkMirrorAge(mirrorProgram, mirror, [lineage]);
  }
  requireInvariant(
    watchProgress.revision === lineage.revision && watchProgress.connects === 2,
    "Watches Tell All",
    () =>
      `a watch at a lagging node has moved ${watchProgress.connects - 1} times, and is at revision ${watchProgress.revision} of ${lineage.revision}`,
  );

  testbed.streams.links.limit(host, {});
  await eventually(
    () => mirrors.every(({ state }) => state === "current"),
    "a mirror is not current although its node has caught up",
  );
  for (const clientProgram of [mirrorProgram, watchProgram, writer]) {
    clientProgram.run(() => clientProgram.client.close());
  }
  cluster.stop();
}

/**
 * Starts a watch that fails the run if it skips a revision. Every write in this check changes the
 * watched key.
 */
function startWatch(program: SimProgram): { readonly revision: number; readonly connects: number } {
  const progress = { revision: 0, connects: 0 };
  const onConnect = (): void => void (progress.connects += 1);
  const read = async (): Promise<void> => {
    for await (const { revision } of program.client.watch("time", { onConnect })) {
      requireInvariant(
        revision === progress.revision + 1,
        "Watches Tell All",
        () => `a watch that moves got revision ${revision} after ${progress.revision}`,
      );
      progress.revision = revision;
    }
  };
  program.run(() => resultOrError(read()));
  return progress;
}
