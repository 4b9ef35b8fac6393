import type { Founder, Hello, HelloRefused, NodeId, RaftMessage } from "@quorate/wire";
import { encodeFrame, HISTORY_CAPABILITY } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import type { LiveView, RaftView } from "../raft/index.ts";
import { Acquaintances } from "../transport/acquaintances.ts";
import type { PeerStart } from "../transport/peer-admission.ts";
import { Admission } from "../transport/peer-admission.ts";
import type { EventDraft } from "../reports/event-text.ts";
import { retiredEvent } from "../reports/member-events.ts";
import { helloOf, knownMembersOf } from "./node-hello.ts";
import type { NodeIdentity } from "../reports/node-status.ts";
import { isRetired } from "../reports/node-status.ts";
import { RefusalEvents } from "../reports/refusal-events.ts";

export interface IntroductionsOptions {
  readonly identity: NodeIdentity;
  /** Starts of the data directory, this one included. */
  readonly bootNumber: number;
  readonly store: Pick<KvStateMachine, "level" | "epochs">;
  readonly view: () => RaftView;
  readonly live: () => LiveView;
  readonly clock: Clock;
  /** Null: the peer was never let in. */
  readonly peerStart: (id: NodeId) => PeerStart | null;
  /** Durable when `done` is called. */
  readonly rememberPeer: (id: NodeId, start: PeerStart, done: () => void) => void;
  readonly emit: (event: EventDraft) => void;
  /** What a peer that is connected said when it called, or null. */
  readonly callOf: (id: NodeId) => Hello | null;
  /** Every peer is to hear the hello once more. */
  readonly greetAgain: () => void;
  /** Connections end, both ways, with those for whom `judge` has a reason. */
  readonly recheck: (judge: (hello: Hello) => HelloRefused | null) => void;
}

/** What a node says of itself to others, whom of them it believes, and what it tells people of it. */
export class Introductions {
  readonly #options: IntroductionsOptions;
  readonly #admission: Admission;
  readonly #acquaintances: Acquaintances;
  readonly #events: RefusalEvents;
  /** A peer said so: the leader that removed this node may be gone before it told it. */
  #isToldRetired = false;
  /** The log was empty when it was looked at last, and of no history. */
  #mayJoin = true;

  constructor(options: IntroductionsOptions) {
    const { identity, view, clock, peerStart, rememberPeer, emit, greetAgain } = options;
    const { clusterId, nodeId, incarnation } = identity;
    this.#options = options;
    this.#events = new RefusalEvents(emit);
    this.#acquaintances = new Acquaintances({ id: nodeId, incarnation }, () => {
      clock.soon(greetAgain);
    });
    this.#admission = new Admission({
      clusterId,
      nodeId,
      members: () => ({ ...knownMembersOf(view()), level: options.store.level }),
      acquaintances: () => this.#newcomers(),
      peerStart,
      rememberPeer: (id, start) => new Promise((resolve) => rememberPeer(id, start, resolve)),
    });
  }

  /** What it says first, to the peer `to` or to whoever called (null). */
  hello(to: NodeId | null, bulk: boolean): Hello {
    const { identity, bootNumber, view } = this.#options;
    const acquaintances = this.#newcomers()?.all ?? this.#expected(to);
    const { joined } = this.#admission;
    return helloOf({ identity, bootNumber, view: view(), joined, acquaintances }, to, bulk);
  }

  /** What a call that began with `hello` is answered. */
  async answer(hello: Hello): Promise<Hello | HelloRefused> {
    const refusal = await this.#admission.check(hello);
    if (refusal === null) {
      const own = this.hello(null, false);
      return wantsHistory(hello) ? { ...own, epochs: this.#options.store.epochs } : own;
    }
    if (hello.role === "peer") this.#events.refusesCallOf(hello.from, refusal);
    if (refusal.code === "otherHistory") {
      // Nor is anything sent to it where it was met before that was known. The member whose name it
      // bears has other data, and stays connected.
      const isIt = ({ from, incarnation }: Hello): boolean =>
        from === hello.from && incarnation === hello.incarnation;
      this.#options.recheck((known) => (isIt(known) ? refusal : null));
    }
    return refusal;
  }

  /** The origin or the epochs have changed: notifies the clients that compare them. */
  updateClients(connections: Iterable<Connection>): void {
    const { origin = null } = this.hello(null, false);
    const frame = encodeFrame({
      type: "HistoryUpdate",
      origin,
      epochs: this.#options.store.epochs,
    });
    for (const connection of connections) {
      if (wantsHistory(connection.remoteHello)) connection.sendFrame(frame);
    }
  }

  /** Why nothing may be sent to the node that answered a call with `hello`, or null. */
  judge(hello: Hello): HelloRefused | null {
    return this.#admission.checkAnswer(hello);
  }

  /** `byPeer`: `peer` does not want this node; else this node does not want `peer`. */
  refused(peer: NodeId, refusal: HelloRefused, byPeer: boolean): void {
    if (!byPeer) {
      this.#events.refusesAnswerOf(peer, refusal);
      return;
    }
    this.#events.refusedBy(peer, refusal);
    if (refusal.code !== "retired" || this.isRetired) return;
    this.#isToldRetired = true;
    this.#options.emit(retiredEvent(this.#options.view().configurationIndex));
  }

  /**
   * `message` is about to be taken in. The first entries make an empty log one of the sender's history;
   * that is written before them.
   */
  received(from: NodeId, { type }: RaftMessage): void {
    if (!this.#mayJoin || (type !== "AppendEntries" && type !== "InstallSnapshot")) return;
    this.#mayJoin = this.#admission.joined === null && this.#options.view().lastLogIndex === 0;
    const call = this.#mayJoin ? this.#options.callOf(from) : null;
    if (call?.origin === undefined) return;
    this.#admission.join(call);
    this.recheckPeers();
  }

  /** The origin or the store's level has changed: disconnects the peers that would now be refused. */
  recheckPeers(): void {
    this.#options.recheck((hello) => this.#admission.checkAgain(hello));
  }

  /** Whether the node was removed from its cluster, as far as it knows. */
  get isRetired(): boolean {
    return this.#isToldRetired || isRetired(this.#options.live(), this.#options.identity.nodeId);
  }

  /**
   * The data directory that `peer` ought to have. If it has a new one, of a new cluster, it must not
   * remember this node as its member: it would refuse the one that comes in this node's place.
   */
  #expected(peer: NodeId | null): readonly Founder[] | null {
    const start = peer === null ? null : this.#options.peerStart(peer);
    return peer === null || start === null ? null : [{ id: peer, incarnation: start.incarnation }];
  }

  /** Null: this cluster has begun, and its history tells who belongs to it. */
  #newcomers(): Acquaintances | null {
    const { bootNumber, view } = this.#options;
    return bootNumber === 1 && view().origin === null ? this.#acquaintances : null;
  }
}

function wantsHistory({ role, capabilities }: Hello): boolean {
  return role === "client" && capabilities.includes(HISTORY_CAPABILITY);
}
