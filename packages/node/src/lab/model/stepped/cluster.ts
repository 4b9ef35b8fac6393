import assert from "node:assert/strict";
import type { LogEntry, LogIndex, NodeId, RaftMessage, RequestId, Term } from "@quorate/wire";
import type { KvResult } from "../../../kv/commands/kv-result.ts";
import type { ChangeOptions, ChangeResult, RaftCore, RaftView } from "../../../raft/index.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";
import type { SteppedClusterSetup } from "./cluster-start.ts";
import { initialServers } from "./cluster-start.ts";
import { createTarget, TICKS } from "./inputs.ts";
import type { ServerObserver, StepChecker } from "./cluster-server.ts";
import { ClusterServer } from "./cluster-server.ts";

/** A message in flight. */
export interface InFlightMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: RaftMessage;
}

/** A linearizable read and its outcome. */
export interface Read {
  readonly name: string;
  /** The highest index committed on any server when the read was requested. */
  readonly minReadIndex: LogIndex;
  answeredAtIndex: LogIndex | null;
  isAborted: boolean;
}

/**
 * `Cluster.settle` delivers messages until the cluster is idle, and fails after this many steps. It
 * is far more than any test needs.
 */
const STEPS_MAX = 100_000;

/**
 * A cluster of simulated servers, on a network where the test delivers, delays or drops each
 * message. A step gives one input, such as a tick or a message, to one server's Raft core.
 */
export class Cluster implements ServerObserver {
  readonly checker: StepChecker | null;
  readonly ids: readonly NodeId[];
  /** Messages in flight, oldest first. */
  inFlight: InFlightMessage[] = [];
  /** Selects the messages that `settle` leaves undelivered. */
  shouldHold: (envelope: InFlightMessage) => boolean = () => false;
  readonly #servers: ReadonlyMap<NodeId, ClusterServer>;
  readonly #blockedLinks = new Set<string>();
  readonly #reads = new Map<string, Read>();

  constructor(setup: SteppedClusterSetup, checker: StepChecker | null = null) {
    this.checker = checker;
    this.ids = Object.keys(setup.logs);
    const servers = initialServers(setup).map(
      (serverSetup) => new ClusterServer(serverSetup, this),
    );
    this.#servers = new Map(servers.map((server) => [server.id, server]));
    for (const id of this.ids) this.step(id, () => undefined);
  }

  server(id: NodeId): ClusterServer {
    const server = this.#servers.get(id);
    if (server === undefined) throw new Error(`there is no ${id}`);
    return server;
  }

  core(id: NodeId): RaftCore {
    return this.server(id).core;
  }

  view(id: NodeId): RaftView {
    return this.core(id).view();
  }

  isUp(id: NodeId): boolean {
    return this.server(id).isUp;
  }

  logTerms(id: NodeId): Term[] {
    const runs = this.core(id).termRuns(Number.MAX_SAFE_INTEGER);
    return runs.flatMap(({ term, count }) => Array.from({ length: count }, () => term));
  }

  step<Result>(id: NodeId, input: (core: RaftCore) => Result): Result {
    return this.server(id).step(input);
  }

  hasPendingWrite(id: NodeId): boolean {
    return this.server(id).hasPendingWrite;
  }

  finishWrite(id: NodeId): void {
    this.server(id).finishWrite();
  }

  /** Kills the process. Anything that was not durable is lost. */
  crash(id: NodeId): void {
    this.server(id).crash();
  }

  restart(id: NodeId): void {
    this.server(id).restart();
  }

  /** Proposes a command, which the leader must accept. Returns its index. */
  propose(id: NodeId, text: string): LogIndex {
    const result = this.step(id, (core) => core.propose(Buffer.from(text)));
    assert(result.kind === "accepted", `${id} refused: ${result.kind}`);
    return result.index;
  }

  /**
   * Requests a membership change, as an operator would. New voters are added immediately, except
   * those listed in `target.staging`, which catch up as learners first.
   */
  changeMembers(
    id: NodeId,
    target: Parameters<typeof createTarget>[0],
    options: Partial<ChangeOptions> = {},
  ): ChangeResult {
    this.checker?.memberChangeRequested(id);
    const changeOptions = { expectedIndex: null, force: false, ...options };
    return this.step(id, (core) => core.changeMembers(createTarget(target), changeOptions));
  }

  /** Requests a read, which must reflect everything committed so far (Raft dissertation §6.4). */
  read(id: NodeId): Read {
    const name = `read ${this.#reads.size + 1}`;
    const minReadIndex = this.checker?.ledger.lastIndex ?? 0;
    const read = { name, minReadIndex, answeredAtIndex: null, isAborted: false };
    this.step(id, (core) => this.#reads.set(`${id}/${core.readIndex()}`, read));
    return read;
  }

  /** Takes a durable snapshot of the applied state. Returns false if nothing new was applied. */
  compact(id: NodeId): boolean {
    const { snapshotIndex } = this.view(id);
    this.server(id).takeSnapshot();
    this.server(id).finishWrite("file");
    return this.view(id).snapshotIndex > snapshotIndex;
  }

  /** Sends the newest snapshot to each follower that still waits for one. */
  sendSnapshots(id: NodeId): void {
    for (const peer of this.view(id).peers) {
      const isSent = this.inFlight.some(
        ({ from, to, message }) =>
          from === id && to === peer.id && message.type === "InstallSnapshot",
      );
      if (peer.state === "snapshot" && !isSent) this.server(id).sendSnapshot(peer.id);
    }
  }

  /** Messages in this direction are dropped on delivery. */
  blockLink(from: NodeId, to: NodeId): void {
    this.#blockedLinks.add(`${from}>${to}`);
  }

  /** Cuts some servers off from all others, both ways. */
  isolate(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      for (const other of this.ids.filter((candidate) => !ids.includes(candidate))) {
        this.blockLink(this.server(id).id, other);
        this.blockLink(other, id);
      }
    }
  }

  heal(): void {
    this.#blockedLinks.clear();
  }

  isLost({ from, to }: InFlightMessage): boolean {
    return this.#blockedLinks.has(`${from}>${to}`) || !this.isUp(to);
  }

  /**
   * Delivers any message, even one that is not next in `inFlight` or was already delivered. A test
   * can thus reorder and duplicate messages.
   */
  deliver(envelope: InFlightMessage): void {
    const position = this.inFlight.indexOf(envelope);
    if (position >= 0) this.inFlight.splice(position, 1);
    if (this.isLost(envelope)) return;
    this.step(envelope.to, (core) => core.receive(envelope.from, envelope.message));
  }

  /**
   * Delivers messages and completes disk writes, until only the messages that `shouldHold` selects
   * remain. Returns the number of messages delivered.
   */
  settle(
    deliver: (inFlight: InFlightMessage) => void = (inFlight) => this.deliver(inFlight),
  ): number {
    const servers = [...this.#servers.values()];
    let delivered = 0;
    for (let steps = 0; steps < STEPS_MAX; steps += 1) {
      const serverWithPendingWrite = servers.find(
        (server) => server.diskWriteTiming === "whenSettled" && server.hasPendingWrite,
      );
      const envelope = this.inFlight.find((inFlight) => !this.shouldHold(inFlight));
      if (serverWithPendingWrite !== undefined) serverWithPendingWrite.finishWrite();
      else if (envelope === undefined) return delivered;
      else {
        deliver(envelope);
        delivered += 1;
      }
    }
    throw new Error("the cluster does not settle");
  }

  /** Ticks the given servers, or all running ones, and settles after every tick. */
  tick(count: number, ids: readonly NodeId[] = this.ids): void {
    for (let done = 0; done < count; done += 1) {
      for (const id of ids.filter((serverId) => this.isUp(serverId))) {
        this.step(id, (core) => core.tick());
        this.sendSnapshots(id);
      }
      this.settle();
    }
  }

  /**
   * Ticks all running servers until `id` is the leader. Only `id` may reach its election timeout.
   * Returns false if it lost every election.
   */
  campaign(id: NodeId): boolean {
    for (let ticks = 0; ticks < 10 * TICKS.electionTicks; ticks += 1) {
      if (this.view(id).role === "leader") return true;
      // Tick the others too, because a server refuses to vote while it has recently heard from a
      // leader. Stop ticking a server when it is one tick away from its own election timeout.
      const others = this.ids.filter(
        (other) => other !== id && this.isUp(other) && this.view(other).electionTicksLeft > 1,
      );
      this.tick(1, [id, ...others]);
    }
    return this.view(id).role === "leader";
  }

  /** Like `campaign`, but fails unless `id` wins. */
  elect(id: NodeId): void {
    assert.ok(this.campaign(id), `${id} was not elected`);
  }

  messageSent(from: NodeId, to: NodeId, message: RaftMessage): void {
    this.inFlight.push({ from, to, message });
  }

  readAnswered(id: NodeId, requestId: RequestId, readIndex: LogIndex): void {
    const read = this.#readOf(id, requestId);
    const { name, minReadIndex } = read;
    requireInvariant(
      readIndex >= minReadIndex,
      "Fresh Reads",
      () =>
        `${name} is answered at ${readIndex}, but ${minReadIndex} was committed when it was asked`,
    );
    read.answeredAtIndex = readIndex;
    this.report(`${id} may answer ${name} once ${readIndex} is applied`);
  }

  readAborted(id: NodeId, requestId: RequestId): void {
    const read = this.#readOf(id, requestId);
    read.isAborted = true;
    this.report(`${id} gives ${read.name} up`);
  }

  /**
   * Receives a description of each event, and ignores it. A subclass may override this method to
   * print the description.
   */
  report(_line: string): void {}

  entryApplied(_id: NodeId, _entry: LogEntry, _result: KvResult | null): void {}

  /** Called after each step of a server. A subclass may override it. */
  stepped(_id: NodeId): void {}

  #readOf(id: NodeId, requestId: RequestId): Read {
    const read = this.#reads.get(`${id}/${requestId}`);
    if (read === undefined) throw new Error(`${id} answers a read that was never requested`);
    return read;
  }
}
