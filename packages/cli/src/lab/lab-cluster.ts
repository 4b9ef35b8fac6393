import { setTimeout as sleep } from "node:timers/promises";
import type { AimedFault, DescribedEntry, Gate, NodeId, NodeStatus } from "@quorate/wire";
import { FAULTS_TTL_MAX_MS } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/wire/client";

import { connect } from "../connect.ts";
import { CommandError } from "../shell/errors.ts";
import { cutsBetween, rulesAt } from "../cluster/line-cuts.ts";
import type { Cast, Daemons } from "./daemons.ts";
import type { NodePicture } from "./log-picture.ts";

/** What is not told: it drops all such messages that the node sends. */
export type GateChoices = Partial<Gate> & Pick<Gate, "message">;

export type SeenNode = NodeStatus & { readonly entries: readonly DescribedEntry[] };

/** For a step that takes a second or two. */
const PATIENCE_MS = 30_000;
const LOOK_INTERVAL_MS = 40;
const ENTRIES_SEEN = 16;

/**
 * A story's cluster, as it is watched and steered. Nothing in it is left to chance: a gate stops the
 * campaigns of every node until the story lets it try.
 */
export class LabCluster {
  readonly daemons: Daemons;
  readonly #signal: AbortSignal;
  readonly #seen = new Map<NodeId, SeenNode>();
  #clients: QuorateClient[] = [];

  constructor(daemons: Daemons, signal: AbortSignal) {
    this.daemons = daemons;
    this.#signal = signal;
  }

  /** Those that run, as they were at the last look. */
  get nodes(): SeenNode[] {
    return this.daemons.up.map((id) => this.node(id));
  }

  get pictures(): NodePicture[] {
    const { ids, up } = this.daemons;
    return ids.map((id) => ({ ...this.node(id), isUp: up.includes(id) }));
  }

  /** For questions to one node. */
  get observer(): QuorateClient {
    return this.#clients[0] ?? this.client("n1");
  }

  node(id: NodeId): SeenNode {
    const seen = this.#seen.get(id);
    if (seen === undefined) throw new Error(`${id} was never seen`);
    return seen;
  }

  /** A new client that begins at `id`. */
  client(id: NodeId, sessions = true): QuorateClient {
    const client = connect({
      endpoints: [this.daemons.addressOf(id)],
      timeoutMs: PATIENCE_MS,
      clientName: "quorate-lab",
      sessions,
    });
    this.#clients.push(client);
    return client;
  }

  /** A new cluster without a leader. */
  async begin(cast: Cast): Promise<void> {
    // On a very busy machine a node may campaign before its gate is set. Then all begins anew.
    await this.poll("all nodes wait for the story", async () => {
      await this.close();
      await this.daemons.recast(cast);
      await Promise.all(this.daemons.ids.map((id) => this.start(id)));
      await this.look();
      return this.nodes.every(
        ({ currentTerm }) => currentTerm === (cast.prepared?.currentTerm ?? 0),
      );
    });
  }

  /** With the data that it has. */
  async start(id: NodeId): Promise<void> {
    this.daemons.start(id);
    await this.poll(`${id} starts`, async () => {
      await this.gate(id, { message: "PreVote" });
      await this.#lookAt(id);
      return true;
    });
  }

  async kill(id: NodeId): Promise<void> {
    await this.#lookAt(id);
    await this.daemons.kill(id);
  }

  /** Resolves with what ends the fault. */
  async aim(id: NodeId, fault: AimedFault): Promise<() => Promise<void>> {
    const node = this.observer.inspect(this.daemons.addressOf(id));
    await node.aim(fault, FAULTS_TTL_MAX_MS);
    return () => node.aim(fault, 0);
  }

  gate(id: NodeId, choices: GateChoices): Promise<() => Promise<void>> {
    const all = { peer: null, index: null, commit: null, term: null };
    return this.aim(id, { kind: "gate", action: "drop", direction: "to", ...all, ...choices });
  }

  async letCampaign(...ids: readonly NodeId[]): Promise<void> {
    for (const id of ids) await (await this.gate(id, { message: "PreVote" }))();
  }

  /** Lets `id` campaign until it has won. */
  async elect(id: NodeId): Promise<void> {
    await this.letCampaign(id);
    await this.until(`${id} is elected`, () => this.node(id).role === "leader");
  }

  /** Cuts these nodes off from all others; with none, all lines are whole. */
  async cutOff(...side: readonly NodeId[]): Promise<void> {
    const { daemons } = this;
    const cuts = cutsBetween([side, daemons.ids.filter((id) => !side.includes(id))]);
    await Promise.all(
      daemons.up.map((id) =>
        this.observer.setFaults(daemons.addressOf(id), rulesAt(id, cuts), FAULTS_TTL_MAX_MS),
      ),
    );
  }

  /** Until these nodes have applied all that `leader` has, and it knows that they have stored it. Default: its members that run. */
  level(leader: NodeId, ids?: readonly NodeId[]): Promise<void> {
    return this.until(`all have the log of ${leader}`, () => {
      const { lastLogIndex, members, peers } = this.node(leader);
      const meant = ids ?? members.map(({ id }) => id);
      return this.nodes.every(
        ({ nodeId, lastApplied }) =>
          !meant.includes(nodeId) ||
          (lastApplied === lastLogIndex &&
            peers.every(({ id, matchIndex }) => id !== nodeId || matchIndex === lastLogIndex)),
      );
    });
  }

  /** Looks at all nodes until `holds`. */
  until(what: string, holds: () => boolean): Promise<void> {
    return this.poll(what, async () => {
      await Promise.all(this.daemons.up.map((id) => this.#lookAt(id)));
      return holds();
    });
  }

  look(): Promise<void> {
    return this.until("all nodes answer", () => true);
  }

  /** Tries until `attempt` says yes. A node that does not answer may be starting or dying. */
  async poll(what: string, attempt: () => Promise<boolean>): Promise<void> {
    let refusal = "";
    for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs;) {
      this.#signal.throwIfAborted();
      try {
        if (await attempt()) return;
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        refusal = error.message;
      }
      await sleep(LOOK_INTERVAL_MS);
    }
    const why = [this.daemons.lastError, refusal].filter((text) => text !== "");
    throw new CommandError("checkFailed", `waited in vain until ${what}`, { why });
  }

  async close(): Promise<void> {
    const clients = this.#clients;
    this.#clients = [];
    await Promise.all(clients.map((client) => client.close()));
  }

  async #lookAt(id: NodeId): Promise<void> {
    const address = this.daemons.addressOf(id);
    const status = await this.observer.status(address);
    const entries = await this.observer.inspect(address).log(ENTRIES_SEEN, status.lastLogIndex);
    this.#seen.set(id, { ...status, entries });
  }
}
