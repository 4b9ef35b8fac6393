import type { SeededRandom } from "@quorate/wire/random";
import { SESSION_TTL_DEFAULT_MS } from "@quorate/node/internal/kv/commands/kv-command";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimLibraryClient } from "../clients/sim-library-client.ts";
import type { SimulationPlan } from "../campaign/simulation-plan.ts";

/**
 * The mean delay between a client's write and the moment when the client is silenced. A silenced
 * client is either paused or cut off from all nodes.
 */
const SILENCE_START_DELAY_MEAN_US = 3_000;
/**
 * The longest silence, as a multiple of the session TTL. A simulated clock can run at half speed,
 * so a session can take twice its TTL to expire. The maximum must be well above that.
 */
const SILENCE_MAX_TTLS = 4;

/** How long to wait for each client to get a write acknowledged, before any client is silenced. */
const FIRST_ACK_TIMEOUT_US = 2_000_000;
const SILENCE_END_TIMEOUT_US = 20_000_000;
/** How long the clients have to get a write acknowledged, after the last silence has ended. */
const LIVENESS_LIMIT_US = 30_000_000;

/** Whether the session TTL is short enough for sessions to expire during a run. */
export function hasShortSessions({ sessionTtlMs }: SimulationPlan): boolean {
  return sessionTtlMs < SESSION_TTL_DEFAULT_MS;
}

/** How a client is silenced. */
export interface SilenceOptions {
  readonly cluster: SimCluster;
  readonly plan: SimulationPlan;
  readonly random: SeededRandom;
  /** Cuts the client off from all nodes, or pauses it. Returns a function that undoes this. */
  begin(): () => void;
  /** Called when the silence has ended. */
  onEnded(): void;
  /**
   * Whether the run has stopped injecting faults. Once it has, the timers that would begin or end
   * this silence do nothing.
   */
  haveFaultsEnded(): boolean;
}

/** Silences `client`, from its next write on, for at least one session TTL. */
export function silenceClient(client: SimLibraryClient, silence: SilenceOptions): void {
  const { cluster, plan, random } = silence;
  const later = (afterUs: number, action: () => void): void => {
    cluster.scheduler.schedule(1 + afterUs, () => {
      if (!silence.haveFaultsEnded()) action();
    });
  };
  client.onNextWrite(() => {
    later(random.exponential(SILENCE_START_DELAY_MEAN_US), () => {
      const endSilence = silence.begin();
      const ttlUs = plan.sessionTtlMs * 1000;
      later(random.between(ttlUs, SILENCE_MAX_TTLS * ttlUs), () => {
        endSilence();
        silence.onEnded();
      });
    });
  });
}

/**
 * Checks that clients recover after their sessions expire (Raft dissertation §6.3). The check runs
 * after fault injection has ended.
 *
 * A client counts as "served" if its writes are being acknowledged. Each served client is silenced,
 * possibly in the middle of a write, so that its session expires. Unless the leader changes, the
 * client must then be served again, in a new session.
 */
export async function checkSessionExpiry(
  cluster: SimCluster,
  clients: readonly SimLibraryClient[],
  plan: SimulationPlan,
  random: SeededRandom,
): Promise<void> {
  const { streams } = cluster;
  if (streams === null || !hasShortSessions(plan)) return;
  const leader = cluster.leader();
  const term = leader?.view()?.currentTerm ?? 0;
  const servedClients = await findServedClients(cluster, clients);
  const silent = new Set(servedClients);
  for (const client of servedClients) {
    silenceClient(client, {
      cluster,
      plan,
      random,
      begin: () =>
        random.chance(0.5) ? client.pause() : client.blockTraffic(streams, cluster.nodes, "both"),
      onEnded: () => silent.delete(client),
      haveFaultsEnded: () => false,
    });
  }
  await cluster.runUntil(() => silent.size === 0, SILENCE_END_TIMEOUT_US);
  const resumedUs = cluster.scheduler.nowUs;
  const unservedClients = (): SimLibraryClient[] =>
    servedClients.filter((client) => client.lastAcknowledgedSentUs <= resumedUs);
  const areServed = await cluster.runUntil(() => unservedClients().length === 0, LIVENESS_LIMIT_US);
  const leaderViewAfter = leader?.view() ?? null;
  requireInvariant(
    areServed || leaderViewAfter?.role !== "leader" || leaderViewAfter.currentTerm !== term,
    "Liveness",
    () => {
      const names = unservedClients().map(({ name }) => name);
      return `${names.join(" ")}: not served again after a period of silence`;
    },
  );
}

/** The clients with sessions that are being served, and therefore know the leader. */
async function findServedClients(
  cluster: SimCluster,
  clients: readonly SimLibraryClient[],
): Promise<SimLibraryClient[]> {
  const sinceUs = cluster.scheduler.nowUs;
  const withSessions = clients.filter(({ hasSessions }) => hasSessions);
  const isServed = (client: SimLibraryClient): boolean => client.lastAcknowledgedSentUs > sinceUs;
  await cluster.runUntil(
    () => withSessions.every((client) => isServed(client)),
    FIRST_ACK_TIMEOUT_US,
  );
  return withSessions.filter((client) => isServed(client));
}
