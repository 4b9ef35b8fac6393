import type { Founder, Hello, HelloRefused, NodeId, RaftMessage } from "@quorate/wire";
import { encodeFrame, HISTORY_CAPABILITY } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import type { ReadOutcome } from "../driver/driver-outcomes.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import type { LiveView, RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import { BootstrapPeers } from "../transport/bootstrap-peers.ts";
import { excludesDialer } from "../transport/copy-refusal.ts";
import { Admission } from "../transport/peer-admission.ts";
import type { Replacement } from "../transport/succession.ts";
import type { EventDraft } from "../reports/event-text.ts";
import { retiredEvent } from "../reports/member-events.ts";
import type { PeerConnection } from "./copy-check.ts";
import { CopyCheck } from "./copy-check.ts";
import type { PeerTable } from "./copy-records.ts";
import { ForkCheck } from "./forked-lineage.ts";
import { fitted, helloOf, knownMembersOf } from "./node-hello.ts";
import { Participation } from "./participation.ts";
import type { UpgradeHold } from "./upgrade-hold.ts";
import type { NodeIdentity } from "../reports/node-status.ts";
import { isRetired } from "../reports/node-status.ts";
import { RefusalEvents } from "../reports/refusal-events.ts";

/** A Hello has room for this many peers only beside this many epochs. By then, clients know the origin. */
const PEERS_FOR_CLIENTS_MAX = 16;
const EPOCHS_BESIDE_PEERS_MAX = 32;

export interface HandshakesOptions extends PeerTable {
  readonly identity: NodeIdentity;
  /** Number of starts on this data directory, including this one. */
  readonly bootNumber: number;
  readonly store: Pick<KvStateMachine, "epochs" | "revision">;
  /** The store level that a peer must support. */
  readonly requiredLevel: () => number;
  readonly hold: Pick<UpgradeHold, "heldLevel" | "record">;
  /** Where this node serves etcd's API, if it does. */
  readonly etcdUrl?: string | undefined;
  readonly view: () => RaftView;
  readonly live: () => LiveView;
  readonly clock: Clock;
  readonly emit: (event: EventDraft) => void;
  /** The open connections that a peer has dialed. */
  readonly inboundOf: (id: NodeId) => readonly PeerConnection[];
  readonly addressOf: (id: NodeId) => string | null;
  /** Whether every peer has been reached, or has been dialed in vain at all its addresses. */
  readonly hasTriedAllPeers: () => boolean;
  readonly readIndex: (done: (outcome: ReadOutcome) => void) => void;
  /** Makes the core step down, and never campaign again. */
  readonly withdraw: () => void;
  /** Repeats the handshake with every peer. */
  readonly repeatHandshakes: () => void;
  /**
   * Closes the connections in both directions with every peer for which `validate` returns a refusal.
   */
  readonly recheck: (validate: (hello: Hello) => HelloRefused | null) => void;
  /** Called once, in a turn of its own, if a peer shows that this node's lineage was replaced. */
  readonly onReplaced: (replacement: Replacement) => void;
  /** A lineage that has a leader lacks changes that this node has applied. */
  readonly onContradicted: (evidence: string) => void;
}

/**
 * The node's side of handshakes: builds its hello, admits or refuses others, and reports refusals
 * as events.
 */
export class Handshakes {
  readonly participation: Participation;
  readonly #options: HandshakesOptions;
  readonly #copies: CopyCheck;
  readonly #forks: ForkCheck;
  /** The hello with which each peer was last admitted, without what may cease to be true. */
  readonly #admitted = new Map<NodeId, Hello>();
  readonly #admission: Admission;
  readonly #bootstrapPeers: BootstrapPeers;
  readonly #events: RefusalEvents;
  /** Kept while a peer is down, because etcd's clients replace their endpoints with these. */
  readonly #etcdUrls = new Map<NodeId, string | undefined>();
  /**
   * A peer reported the removal. The leader that removed this node may have failed before notifying
   * it.
   */
  #isReportedRetired = false;
  /** At the last check, the log was empty and the node had joined no lineage. */
  #mayJoin = true;
  #isReplaced = false;

  constructor(options: HandshakesOptions) {
    const { identity, view, clock, peerStart, rememberPeer, emit, repeatHandshakes } = options;
    const { clusterId, nodeId, incarnation } = identity;
    this.#options = options;
    this.#events = new RefusalEvents(emit);
    this.#etcdUrls.set(nodeId, options.etcdUrl);
    this.#bootstrapPeers = new BootstrapPeers({ id: nodeId, incarnation }, () => {
      clock.soon(repeatHandshakes);
    });
    this.#admission = new Admission({
      clusterId,
      nodeId,
      members: () => ({ ...knownMembersOf(view()), level: options.requiredLevel() }),
      bootstrapPeers: () => this.#peersIfBootstrapping(),
      addressOf: options.addressOf,
      peerStart,
      rememberPeer: (id, start) => new Promise((resolve) => rememberPeer(id, start, resolve)),
      checkRestart: (hello) => this.#copies.check(hello),
    });
    this.#copies = new CopyCheck({
      ...options,
      nodeId,
      recordedStart: (id) => this.#admission.lastStartOf(id),
      record: (id, start) => void this.#admission.remember(id, start),
    });
    this.participation = new Participation({
      ...options,
      nodeId,
      onExcluded: (refusal) => options.recheck(() => refusal),
    });
    const exclude = (reason: string): void => this.participation.exclude(reason);
    this.#forks = new ForkCheck({ ...options, nodeId, exclude });
  }

  /** The hello for the peer `to`, or for an inbound connection (null). */
  hello(to: NodeId | null, bulk: boolean): Hello {
    const { identity, bootNumber, view, etcdUrl } = this.#options;
    const acquaintances = this.#peersIfBootstrapping()?.all ?? this.#expected(to);
    const { joined } = this.#admission;
    const hello = helloOf({ identity, bootNumber, view: view(), joined, acquaintances }, to, bulk);
    if (to === null) return hello;
    const { exclusion, standing } = this.participation;
    // An excluded node still dials, to learn of its removal. No release admits it without an incarnation.
    if (exclusion !== null) return { ...hello, incarnation: null };
    return fitted({
      ...hello,
      standing,
      ...this.#lineage(),
      ...this.#levels(),
      ...(etcdUrl === undefined ? {} : { etcdUrl }),
    });
  }

  /** Where a member serves etcd's API, as far as this node has been told. */
  etcdUrlOf(id: NodeId): string | undefined {
    return this.#etcdUrls.get(id);
  }

  /** The reply to the `hello` of an inbound connection. */
  async replyTo(hello: Hello): Promise<Hello | HelloRefused> {
    const isPeer = hello.role === "peer" && hello.clusterId === this.#options.identity.clusterId;
    if (isPeer) this.#checkReplaced(hello.from, hello);
    const { exclusion } = this.participation;
    // With the code `wrongIncarnation`, the peer would take the refusal for one of its own data.
    if (isPeer && exclusion !== null) return { ...exclusion, code: "wrongNode" };
    // First, because what a node knows about members holds only within its own lineage.
    const fork = isPeer ? this.#forks.check(hello) : null;
    if (fork !== null) {
      this.#events.refusesInbound(hello.from, fork, true);
      return fork;
    }
    const refusal = await this.#admission.check(hello);
    if (refusal === null) {
      const own = this.hello(null, false);
      if (!isPeer) return wantsLineage(hello) ? this.#withLineage(own) : own;
      this.#etcdUrls.set(hello.from, hello.etcdUrl);
      this.#admitted.set(hello.from, { ...hello, hasLeader: false });
      this.#options.hold.record(hello);
      const acknowledged = this.#copies.acknowledgedBy(hello.from);
      return fitted({ ...own, ...this.#lineage(), ...this.#levels(), acknowledged });
    }
    return this.#refuse(hello, refusal, isPeer);
  }

  /** The origin or the epochs have changed: notifies the clients that compare them. */
  updateClients(connections: Iterable<Connection>): void {
    const { origin = null, replaces } = this.hello(null, false);
    const frame = encodeFrame({
      type: "HistoryUpdate",
      origin,
      epochs: this.#options.store.epochs,
      ...(replaces === undefined ? {} : { replaces }),
    });
    for (const connection of connections) {
      if (wantsLineage(connection.remoteHello)) connection.sendFrame(frame);
    }
  }

  /**
   * Validates the `hello` that an outbound connection got in reply. Returns the refusal, or null.
   */
  validateOutbound(hello: Hello): HelloRefused | null {
    this.#checkReplaced(hello.from, hello);
    const refusal = this.#forks.check(hello) ?? this.#admission.checkOutbound(hello);
    if (refusal !== null) return refusal;
    this.#options.hold.record(hello);
    this.participation.checkReply(hello);
    return this.participation.exclusion;
  }

  /** `byPeer` is true if `peer` refused this node, and false if this node refused `peer`. */
  refused(peer: NodeId, refusal: HelloRefused, byPeer: boolean): void {
    if (excludesDialer(refusal)) this.participation.exclude(refusal.message);
    else if (!byPeer) {
      this.#events.refusesOutbound(peer, refusal);
      return;
    }
    const exclusion = refusal.code === "wrongIncarnation" ? this.participation.exclusion : null;
    this.#events.refusedBy(peer, exclusion ?? refusal);
    this.#checkReplaced(peer, refusal);
    if (refusal.code !== "retired" || this.isRetired) return;
    this.#isReportedRetired = true;
    this.#options.emit(retiredEvent(this.#options.view().configurationIndex));
  }

  /** Whether the core may receive a message. */
  admits(from: NodeId, message: RaftMessage): boolean {
    if (!this.participation.isAllowed) return false;
    // A node that lagged at the handshake may have applied its way past a fork since.
    const hello = this.#admitted.get(from);
    const fork = hello === undefined ? null : this.#forks.check(hello);
    if (fork !== null) {
      this.#options.recheck((peer) => (peer.from === from ? fork : null));
      return false;
    }
    this.#copies.received(from, message);
    return true;
  }

  /**
   * Call before the core receives a message. With its first entries, a node with an empty log joins
   * the sender's lineage, and that is persisted before the entries.
   */
  received(from: NodeId, { type }: RaftMessage): void {
    if (!this.#mayJoin || (type !== "AppendEntries" && type !== "InstallSnapshot")) return;
    this.#mayJoin = this.#admission.joined === null && this.#options.view().lastLogIndex === 0;
    const hello = this.#mayJoin ? this.#options.inboundOf(from)[0]?.remoteHello : null;
    if (hello?.origin === undefined) return;
    this.#admission.join(hello);
    this.recheckPeers();
  }

  /** The origin or the store's level has changed: disconnects the peers that would now be refused. */
  recheckPeers(): void {
    this.#options.recheck((hello) => this.#admission.checkAgain(hello));
  }

  /** Whether the node was removed from its cluster, as far as it knows. */
  get isRetired(): boolean {
    return (
      this.#isReportedRetired || isRetired(this.#options.live(), this.#options.identity.nodeId)
    );
  }

  #refuse(hello: Hello, refusal: HelloRefused, isPeer: boolean): HelloRefused {
    if (hello.role === "peer") this.#events.refusesInbound(hello.from, refusal);
    if (refusal.code === "otherHistory") {
      // Also close connections that were made to it before its lineage was known. The real member
      // of that name has another incarnation, and stays connected.
      const isSameServer = ({ from, incarnation }: Hello): boolean =>
        from === hello.from && incarnation === hello.incarnation;
      this.#options.recheck((known) => (isSameServer(known) ? refusal : null));
    }
    // Sent whatever the reason is: a former member may not have shown its origin.
    const { replaces } = this.#admission.lineage;
    return isPeer && replaces.length > 0 ? { ...refusal, replaces } : refusal;
  }

  /** What a peer needs to notice a fork, and to tell which side has gone on. */
  #lineage(): Pick<Hello, "epochs" | "revision" | "hasLeader"> {
    const { store, view } = this.#options;
    const { epochs, revision } = store;
    return { epochs, revision, ...(view().leaderId === null ? {} : { hasLeader: true }) };
  }

  #levels(): Pick<Hello, "heldLevel"> {
    const { heldLevel } = this.#options.hold;
    return heldLevel === 0 ? {} : { heldLevel };
  }

  #checkReplaced(witness: NodeId, { replaces }: Hello | HelloRefused): void {
    if (replaces === undefined || this.#isReplaced) return;
    const { origin } = this.#admission.lineage;
    if (origin === null || !replaces.includes(origin)) return;
    this.#isReplaced = true;
    this.#options.clock.soon(() => this.#options.onReplaced({ origin, witness }));
  }

  /**
   * The data directory that `peer` should have. If it has a new one, in a new cluster, it must not
   * record this node as a member: it would then refuse this node's replacement.
   */
  #expected(peer: NodeId | null): readonly Founder[] | null {
    const start = peer === null ? null : this.#options.peerStart(peer);
    return peer === null || start === null ? null : [{ id: peer, incarnation: start.incarnation }];
  }

  /** A client that knows no origin identifies its cluster by the members' data directories. */
  #withLineage(own: Hello): Hello {
    const { store, view } = this.#options;
    const { epochs } = store;
    const admitted = allMembers(view().configuration).flatMap((id) => this.#expected(id) ?? []);
    const max = epochs.length < EPOCHS_BESIDE_PEERS_MAX ? PEERS_FOR_CLIENTS_MAX : 0;
    return fitted({ ...own, epochs, acquaintances: own.acquaintances ?? admitted.slice(0, max) });
  }

  /** Null once the cluster is established, and its lineage determines who belongs to it. */
  #peersIfBootstrapping(): BootstrapPeers | null {
    const { bootNumber, view } = this.#options;
    return bootNumber === 1 && view().origin === null ? this.#bootstrapPeers : null;
  }
}

function wantsLineage({ role, capabilities }: Hello): boolean {
  return role === "client" && capabilities.includes(HISTORY_CAPABILITY);
}
