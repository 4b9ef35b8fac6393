import type { NodeId } from "@quorate/wire";
import type { DashOptions, LocalActionResult, LocalActions } from "../dash/index.ts";
import { Guide } from "../dash/narration/guide.ts";
import type { Daemons } from "./daemons.ts";
import { LabCluster, type SeenNode } from "./lab-cluster.ts";
import { holds, outcomeOf } from "./stories/scenes.ts";

const READING_MS = 6000;

/** Nobody scripts these elections, so one may take many rounds. */
const PATIENCE = { timeoutMs: 180_000, intervalMs: 200 } as const;

/** The last one leaves no majority, so that no leader can repair the old log before it is refused. */
function thingsToTry(ids: readonly NodeId[], leader: NodeId): string[] {
  // The rivals are neighbours, so that one key moves from the first to the second.
  const rivals = ids.indexOf(leader) < 2 ? ids.slice(-2) : ids.slice(0, 2);
  const [first, second] = ids.filter((id) => id !== leader && !rivals.includes(id));
  return [
    `1. Kill ${first} (x), then write (w): a majority still commits.`,
    `2. Kill ${second} too. Time out ${rivals.join(" and ")} at once (o ↓ o): a split vote.`,
    `3. Kill all but one follower. Start ${first} (r). Repeat o: its old log loses.`,
  ];
}

/** The tour for a terminal: it runs a slow cluster, which the dashboard shows, and then hands it over. */
export class LiveTour {
  readonly guide: Guide;
  readonly #cluster: LabCluster;
  readonly #signal: AbortSignal;

  constructor(daemons: Daemons, isStepped: boolean, signal: AbortSignal) {
    this.guide = new Guide(isStepped);
    this.#cluster = new LabCluster(daemons, signal, PATIENCE);
    this.#signal = signal;
  }

  /** Starts the nodes. Returns what a dashboard needs to show them. */
  async open(): Promise<
    Pick<DashOptions, "endpoints" | "clusterName" | "localActions" | "guide" | "readOnly">
  > {
    const { daemons } = this.#cluster;
    await daemons.recast({ voters: 5, isSlow: true });
    for (const id of daemons.ids) daemons.start(id);
    const endpoints = daemons.ids.map((id) => daemons.addressOf(id));
    return {
      endpoints,
      clusterName: "tour",
      localActions: actionsOn(daemons),
      guide: this.guide,
      readOnly: false,
    };
  }

  async play(): Promise<void> {
    try {
      await this.#firstWrite();
      await this.#failover();
      await this.#splitBrain();
      const { ids } = this.#cluster.daemons;
      const things = thingsToTry(ids, await this.#leaderOf(ids));
      this.guide.handOver("The cluster is yours. Three things to try", things);
    } finally {
      await this.#cluster.close();
    }
  }

  async #firstWrite(): Promise<void> {
    this.guide.say(
      "Tour 1/6: An election",
      "Five real processes, slowed down. Each waits for a random time. The first to time out starts a new term, and needs 3 of the 5 votes to become the leader.",
    );
    const leader = await this.#leaderOf(this.#cluster.daemons.ids);
    await this.#pause();
    await this.#announce(
      "Tour 2/6: A write",
      `A client sends x=1 to the leader, ${leader}, which copies it to every log. Once 3 of the 5 nodes have it, it is committed and can never be lost.`,
    );
    await this.#write(leader, "1");
    await this.#pause();
  }

  async #failover(): Promise<void> {
    const { daemons } = this.#cluster;
    const old = await this.#leaderOf(daemons.ids);
    this.guide.say(
      "Tour 3/6: The leader dies",
      `We kill ${old} with kill -9. Nobody tells the others: they notice only that its heartbeats no longer reset their timers. Watch the shortest one.`,
    );
    await daemons.kill(old);
    const leader = await this.#leaderOf(daemons.up);
    await this.#pause();
    this.guide.say(
      "Tour 4/6: Catching up",
      `Four nodes are still a majority, so x=2 commits without ${old}. Then we start ${old} again: it returns as a follower, and ${leader} sends it what it has missed.`,
    );
    await this.#write(leader, "2");
    await this.#pause();
    daemons.start(old);
    await this.#leaderOf(daemons.ids);
    await this.#pause();
  }

  async #splitBrain(): Promise<void> {
    const cluster = this.#cluster;
    const old = await this.#leaderOf(cluster.daemons.ids);
    const [ally = old, ...majority] = cluster.daemons.ids.filter((id) => id !== old);
    await this.#announce(
      "Tour 5/6: A split brain",
      `We cut ${old} and ${ally} off. The leader ${old} still accepts x=3, but 2 of 5 nodes cannot commit it. The other three elect their own leader, and commit x=4.`,
    );
    await cluster.cutOff(old, ally);
    // This client must give up, or it would retry at the next leader.
    const giveUp = new AbortController();
    const lost = outcomeOf(cluster.client(old, false).put("x", "3", { signal: giveUp.signal }));
    const hasIt = (): boolean => holds(cluster.node(old), "x=3");
    await cluster.until(`${old} has x=3`, () => hasIt() || cluster.node(old).role !== "leader");
    giveUp.abort();
    await lost;
    if (!hasIt()) {
      // It stepped down first, on a busy machine or during a Ctrl-Z.
      await cluster.cutOff();
      await this.#splitBrain();
      return;
    }
    const leader = await this.#leaderOf(majority);
    await this.#pause();
    await this.#write(leader, "4");
    await this.#pause();
    await this.#announce(
      "Tour 6/6: The repair",
      `We heal the network. A higher term may force an election, but ${old} and ${ally} cannot win with their old logs. Their x=3 was never committed, and is replaced.`,
    );
    await cluster.cutOff();
    await this.#leaderOf(cluster.daemons.ids);
    if (cluster.nodes.some((node) => holds(node, "x=3") || !holds(node, "x=4"))) {
      throw new Error("x=4 has not replaced x=3 in every log");
    }
    await this.#pause();
  }

  /** Waits until one of `ids` is the leader, and all of them have applied its whole log. */
  async #leaderOf(ids: readonly NodeId[]): Promise<NodeId> {
    const cluster = this.#cluster;
    const leadsAll = ({ role, nodeId, lastLogIndex }: SeenNode): boolean =>
      role === "leader" &&
      ids
        .map((id) => cluster.node(id))
        .every((one) => one.leaderId === nodeId && one.lastApplied === lastLogIndex);
    await cluster.until("the nodes follow one leader", () => {
      const gone = ids.find((id) => !cluster.daemons.up.includes(id));
      if (gone !== undefined) throw new Error(`${gone} has exited. ${cluster.daemons.lastError}`);
      return cluster.nodes.some(leadsAll);
    });
    return cluster.nodes.find(leadsAll)?.nodeId ?? "";
  }

  /** Without a session, a write is one entry. */
  async #write(leader: NodeId, value: string): Promise<void> {
    await this.#cluster.client(leader, false).put("x", value);
  }

  #announce(title: string, text: string): Promise<void> {
    this.guide.say(title, text);
    return this.#pause();
  }

  #pause(): Promise<void> {
    return this.guide.pause(READING_MS, this.#signal);
  }
}

/** The dashboard's process keys, for the tour's own child processes. */
function actionsOn(daemons: Daemons): LocalActions {
  const pidOf = (id: NodeId): number | null =>
    daemons.up.includes(id) ? daemons.processOf(id).pid : null;
  const action =
    (act: (id: NodeId) => unknown) =>
    async (id: NodeId): Promise<LocalActionResult> => {
      const before = pidOf(id);
      await act(id);
      return { kind: "done", pid: pidOf(id) ?? before };
    };
  const start = (id: NodeId): void => {
    if (pidOf(id) === null) daemons.start(id);
  };
  return {
    list: () =>
      Promise.resolve(
        daemons.ids.map((id) => {
          const { state } = daemons.processOf(id);
          return {
            id,
            address: daemons.addressOf(id),
            state: state === "down" ? "stopped" : state,
            pid: pidOf(id),
          };
        }),
      ),
    kill: action((id) => daemons.kill(id)),
    start: action(start),
    restart: action((id) => daemons.kill(id).then(() => start(id))),
    pause: action((id) => daemons.processOf(id).pause()),
    resume: action((id) => daemons.processOf(id).resume()),
  };
}
