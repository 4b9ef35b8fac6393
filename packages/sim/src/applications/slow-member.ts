import { type Mirror, op } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { settled, SimProgram } from "../clients/sim-program.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { Deployment } from "./deployment.ts";
import { requireHonestAge } from "./mirror-age-check.ts";
import type { Stage } from "../machine/stage.ts";

const LINK_BYTES_PER_MS = 40;
const WRITE_INTERVAL_MS = 500;
/** Three times what the link carries. */
const WRITE_BYTES = 3 * LINK_BYTES_PER_MS * WRITE_INTERVAL_MS;
const LAG_TIME_MS = 14_000;
const LIVENESS_LIMIT_MS = 30_000;
const CHECK_INTERVAL_MS = 100;

/**
 * A follower behind a thin link keeps sending events, but falls ever further behind. A watch there must
 * move to another node, once. A mirror that can reach no other node must state its age.
 */
export async function checkSlowMember(stage: Stage): Promise<void> {
  const random = stage.random.fork("slow member");
  const cluster = new Deployment(stage, { name: "slow", hosts: ["slow1", "slow2", "slow3"] });
  const eventually = async (isDone: () => boolean, text: string): Promise<void> =>
    requireInvariant(await stage.runUntil(isDone, LIVENESS_LIMIT_MS), "Liveness", () => text);
  cluster.start();
  await eventually(() => cluster.leader !== null, "a new cluster elects no leader");
  await stage.runFor(500);

  const { host } = random.pick(cluster.servers.filter(({ isLeader }) => !isLeader));
  const others = cluster.hosts.filter((other) => other !== host);
  const program = (name: string, hosts: readonly string[]): SimProgram =>
    new SimProgram(name, stage, random.fork(name), { endpoints: hosts.map(simAddress) });
  stage.cut("confined", others);
  const [confined, roaming] = [program("confined", [host]), program("roaming", [host])];
  const mirrors: Mirror[] = [];
  confined.run(async () => mirrors.push(await confined.client.mirror("time")));
  const watched = follow(roaming);
  await eventually(() => mirrors.length > 0 && watched.connects > 0, "a follower serves no watch");

  stage.streams.links.limit(host, { down: { bytesPerMs: LINK_BYTES_PER_MS, delayUs: 0 } });
  const writer = program("bulk", others);
  const success = [op.put("time", "now"), op.put("bulk", new Uint8Array(WRITE_BYTES))];
  const { lineage } = cluster;
  for (let atMs = 0; atMs < LAG_TIME_MS; atMs += CHECK_INTERVAL_MS) {
    if (atMs % WRITE_INTERVAL_MS === 0) writer.run(() => settled(writer.client.txn({ success })));
    await stage.runFor(CHECK_INTERVAL_MS);
    for (const mirror of mirrors) requireHonestAge(confined, mirror, [lineage]);
  }
  requireInvariant(
    watched.revision === lineage.revision && watched.connects === 2,
    "Watches Tell All",
    () =>
      `a watch at a lagging node has moved ${watched.connects - 1} times, and is at revision ${watched.revision} of ${lineage.revision}`,
  );

  stage.streams.links.limit(host, {});
  await eventually(
    () => mirrors.every(({ state }) => state === "current"),
    "a mirror is not current although its node has caught up",
  );
  for (const one of [confined, roaming, writer]) one.run(() => one.client.close());
  cluster.stop();
}

/** Watches a key that every revision changes. */
function follow(program: SimProgram): { readonly revision: number; readonly connects: number } {
  const watched = { revision: 0, connects: 0 };
  const onConnect = (): void => void (watched.connects += 1);
  const read = async (): Promise<void> => {
    for await (const { revision } of program.client.watch("time", { onConnect })) {
      requireInvariant(
        revision === watched.revision + 1,
        "Watches Tell All",
        () => `a watch that moves got revision ${revision} after ${watched.revision}`,
      );
      watched.revision = revision;
    }
  };
  program.run(() => settled(read()));
  return watched;
}
