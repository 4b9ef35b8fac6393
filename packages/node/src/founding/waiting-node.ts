import type {
  Founder,
  FoundRequest,
  MemberAddress,
  NodeId,
  WaitingReason,
  WaitingStatus,
} from "@quorate/wire";
import { configurationOf, TEXT_MAX_UNITS } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { Log } from "../reports/log.ts";
import type { ClusterSearch, Findings } from "./cluster-search.ts";
import {
  foundersToFollow,
  includes,
  isSameReservation,
  originOf,
  refuseReservation,
  withReservation,
} from "./reservations.ts";
import { Rounds } from "./rounds.ts";
import type { DirectoryPlan, WaitingDirectory, WaitingRecord } from "./waiting-directory.ts";

export interface WaitingNodeOptions {
  readonly name: NodeId;
  readonly initialCluster: readonly MemberAddress[];
  readonly mayReplace: boolean;
  readonly directory: WaitingDirectory;
  readonly search: ClusterSearch;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const FOR_INIT = "is waiting for quorate init: run it once, when all nodes are up";

/**
 * A node without data. It never votes and never creates a cluster by itself: it becomes a member
 * when `quorate init` founds with it, or when a leader admits it
 * (docs/internals/decisions/0029-founding-is-an-act.md).
 */
export class WaitingNode {
  readonly #options: WaitingNodeOptions;
  readonly #rounds: Rounds;
  readonly #created = Promise.withResolvers<void>();
  #record: WaitingRecord;
  #reason: WaitingReason = "init";
  #text = FOR_INIT;

  /** @throws if the directory cannot be written. */
  constructor(options: WaitingNodeOptions) {
    const { directory, clock, random } = options;
    this.#options = options;
    this.#rounds = new Rounds(clock, () => this.#round().catch((error) => this.#fail(error)));
    this.#record = directory.record ?? {
      incarnation: drawHex(random, 32),
      suffix: drawHex(random, 6),
      reservations: [],
    };
    if (directory.record === null) directory.save(this.#record);
  }

  /** Its plain name as long as it could be a founder, and otherwise the id under which it joins. */
  get id(): NodeId {
    return this.#reason === "init" ? this.#options.name : this.#joiningId;
  }

  get incarnation(): string {
    return this.#record.incarnation;
  }

  get status(): WaitingStatus {
    const { name, initialCluster } = this.#options;
    const reservation = this.#record.reservations[0] ?? null;
    const text = this.#text.slice(0, TEXT_MAX_UNITS);
    return { reason: this.#reason, text, name, initialCluster, reservation };
  }

  /** Resolves once the directory is a member's. Rejects if it cannot be written. */
  run(): Promise<void> {
    if (!this.#rounds.isStopped) this.#rounds.start();
    return this.#created.promise;
  }

  stop(): void {
    this.#rounds.stop();
  }

  /** A member has dialed this node from `address`. */
  calledFrom(address: string): void {
    this.#options.search.learn(address);
  }

  /** Takes a step of `init`. Returns null once it is durable, or else why the node refuses. */
  found(request: FoundRequest): string | null {
    if (this.#rounds.isStopped) return "is no longer waiting";
    try {
      return request.step === "reserve" ? this.#reserve(request) : this.#foundAsReserved(request);
    } catch (error) {
      this.#fail(error);
      return "cannot write to its data directory";
    }
  }

  get #joiningId(): NodeId {
    return `${this.#options.name}.${this.#record.suffix}`;
  }

  #reserve(request: FoundRequest): string | null {
    const { name, initialCluster } = this.#options;
    const { incarnation, reservations } = this.#record;
    if (this.#reason !== "init") return this.#text;
    if (!includes(request.founders, { id: name, incarnation })) {
      return "has another data directory than this reservation names";
    }
    if (idsOf(request.founders).join() !== idsOf(initialCluster).toSorted().join()) {
      return "has other members in its initial-cluster";
    }
    const refusal = refuseReservation(reservations, request);
    if (refusal !== null) return refusal;
    this.#save({ ...this.#record, reservations: withReservation(reservations, request) });
    return null;
  }

  #foundAsReserved(request: FoundRequest): string | null {
    if (!isSameReservation(this.#record.reservations[0], request)) return "has another reservation";
    this.#found(request.founders);
    return null;
  }

  #found(founders: readonly Founder[]): void {
    const { name, log } = this.#options;
    const origin = { id: originOf(founders), founders };
    const configuration = configurationOf({ voters: idsOf(founders), origin });
    this.#create({ nodeId: name, configuration, staysLearner: false });
    log.info({ origin: origin.id }, `founded the cluster of ${idsOf(founders).join(", ")}`);
  }

  async #round(): Promise<void> {
    const { name, search } = this.#options;
    const { reservations } = this.#record;
    const findings = await search.survey();
    // Replies from before a new reservation say nothing about that one.
    if (this.#rounds.isStopped || reservations !== this.#record.reservations) return;
    const expecting = findings.members.filter(({ status }) =>
      status.members.some(({ id }) => id === name),
    );
    const founders = foundersToFollow(reservations, expecting);
    if (founders !== null) this.#found(founders);
    else if (findings.members.length > 0) await this.#join(findings);
    else this.#waitForInit(findings);
  }

  #waitForInit({ failures }: Findings): void {
    const { name, initialCluster } = this.#options;
    const isListed = initialCluster.some(({ id }) => id === name);
    const step = isListed
      ? FOR_INIT
      : "is waiting for the cluster, which it joins once that exists";
    const silent = `; if the cluster exists, this node joins when it reaches it (${failures.join("; ")})`;
    this.#wait("init", failures.length === 0 ? step : step + silent);
  }

  async #join(findings: Findings): Promise<void> {
    const { search, mayReplace, random, log } = this.#options;
    const id = this.#joiningId;
    // The leader probes this node, and must find the id that it is asked to add.
    if (this.#reason === "init") [this.#reason, this.#text] = ["admission", "is asking to join"];
    const reply = await search.askToJoin(findings, { id, mayReplace, staysLearner: false });
    if (this.#rounds.isStopped) return;
    if (reply === null) {
      this.#wait("quorum", describeNoQuorum(findings));
    } else if (typeof reply === "string" || reply.state === "waiting") {
      const obstacle = typeof reply === "string" ? reply : reply.obstacle;
      this.#wait("admission", `is waiting to join: ${obstacle}`);
    } else if (reply.state === "retired") {
      this.#save({ ...this.#record, suffix: drawHex(random, 6) });
    } else {
      const { staysLearner } = reply;
      this.#create({ nodeId: id, configuration: configurationOf({ voters: [] }), staysLearner });
      log.info({ id }, `was admitted to the cluster as ${id}`);
    }
  }

  #wait(reason: WaitingReason, text: string): void {
    const { name, log } = this.#options;
    this.#reason = reason;
    this.#text = text;
    if (!this.#rounds.isNews(text)) return;
    log[reason === "quorum" ? "warn" : "info"]({ waitingFor: reason }, `${name} ${text}`);
  }

  #save(record: WaitingRecord): void {
    this.#options.directory.save(record);
    this.#record = record;
  }

  #create(plan: Omit<DirectoryPlan, "incarnation">): void {
    this.stop();
    this.#options.directory.create({ ...plan, incarnation: this.#record.incarnation });
    this.#created.resolve();
  }

  #fail(error: unknown): void {
    this.stop();
    this.#created.reject(error);
  }
}

function describeNoQuorum({ members }: Findings): string {
  const names = [...new Set(members.map(({ status }) => status.nodeId))].join(", ");
  return (
    `is waiting for a quorum: the cluster exists (its data is on ${names}), but no leader is reachable. ` +
    "Start the other members with their data: blank nodes cannot replace a majority"
  );
}

function idsOf(members: readonly { readonly id: NodeId }[]): NodeId[] {
  return members.map(({ id }) => id);
}

function drawHex(random: Random, digits: number): string {
  return Array.from({ length: digits }, () => random.below(16).toString(16)).join("");
}
