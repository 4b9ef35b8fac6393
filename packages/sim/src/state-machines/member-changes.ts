import { RequestError } from "@quorate/client/lib";
import { allMembers } from "@quorate/node/internal/raft/index";
import type { Deployment } from "../applications/deployment.ts";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";

const PAUSE_MEAN_MS = 300;
const NEWCOMERS_MAX = 3;

/**
 * Adds, replaces and removes members through the client library, while `isActive` holds. The first
 * server stays, so that every user keeps an endpoint.
 */
export function changeMembersAtRandom(
  program: SimProgram,
  cluster: Deployment,
  isActive: () => boolean,
): void {
  const { client, random, world } = program;
  let newcomerCount = 0;
  const drawChange = (): Parameters<typeof client.changeMembers>[0] | null => {
    const [id] = random.shuffle(currentMembers(cluster).filter((one) => one !== cluster.hosts[0]));
    if (newcomerCount === NEWCOMERS_MAX || random.chance(0.2)) {
      return id === undefined ? null : { kind: "remove", id };
    }
    const newcomer = cluster.addServer(`new${++newcomerCount}`);
    newcomer.start();
    const { address } = newcomer;
    return id !== undefined && random.chance(0.5)
      ? { kind: "replace", id, withId: newcomer.id, address }
      : { kind: "add", id: newcomer.id, address, asLearner: false };
  };
  program.run(async () => {
    while (isActive()) {
      const change = drawChange();
      if (change !== null) {
        world.trace.record("change", program.name, JSON.stringify(change));
        const result = await resultOrError(client.changeMembers(change, { timeoutMs: 2000 }));
        if (!(result instanceof RequestError)) world.coverage.add("stateMachineMembersChanged");
      }
      await program.sleep(random.exponential(PAUSE_MEAN_MS));
    }
  });
}

/** The members of the newest committed configuration. */
export function currentMembers({ servers }: Deployment): readonly string[] {
  return servers
    .slice(0, 1)
    .flatMap(({ data }) => allMembers(data.checker.possibleConfigurations()[0]));
}
