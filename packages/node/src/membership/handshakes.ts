import type { Founder, Hello, HelloRefused, NodeId, RaftMessage } from "@quorate/wire";
import { encodeFrame, HISTORY_CAPABILITY } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { allMembers } from "../raft/index.ts";
import { BootstrapPeers } from "../transport/bootstrap-peers.ts";
import { isRefusedAsCopy } from "../transport/copy-refusal.ts";
import { Admission } from "../transport/peer-admission.ts";
import type { Replacement } from "../transport/succession.ts";
import { isRetired, retiredEvent } from "../reports/member-events.ts";
import { CopyCheck } from "./copy-check.ts";
import { ForkCheck } from "./forked-lineage.ts";
import { dropEpochsToFit, createHello, knownMembersOf } from "./node-hello.ts";
import type { Participation } from "./participation.ts";
import type { Replica } from "./replica.ts";
import type { Roster } from "./roster.ts";
import type { UpgradeGuard } from "./upgrade-guard.ts";
import type { UpgradeHold } from "./upgrade-hold.ts";
import { RefusalEvents } from "../reports/refusal-events.ts";

/**
 * The maximum number of peers listed in a hello (the first message on a connection) to a client.
 *
 * Each bootstrap, restore or recovery starts a new history of the cluster, called a lineage. The
 * lineage gets a unique id, called the origin. A client normally recognizes its cluster by the
 * origin. Until the cluster has an origin, the client uses this list of peers instead.
 */
const PEERS_FOR_CLIENTS_MAX = 16;
/**
 * A hello to a client also lists epochs: one record for each leader that the cluster has had. With
 * this many epochs, the hello omits the peers in order to fit in a frame. A cluster that has had
 * this many leaders already has an origin, so clients do not need the peers.
 */
const OMIT_PEERS_AT_EPOCH_COUNT = 32;

interface HandshakeCallbacks {
  /**
   * Called once, asynchronously, if a peer shows that a recovered or restored cluster has
   * superseded this node's cluster.
   */
  readonly onSuperseded: (replacement: Replacement) => void;
  /**
   * Called if this node and a peer have committed different histories, and the peer's history takes
   * precedence. That is the case if the peer has a leader, and its history lacks changes that this
   * node has applied.
   */
  readonly onLosingFork: (evidence: string) => void;
}

interface Dependencies extends Replica {
  /** Knows the members' addresses. */
  readonly roster: Roster;
  /** Knows which store level peers must support. */
  readonly upgradeGuard: UpgradeGuard;
  /**
   * Keeps the data format at its current version until an operator finishes the upgrade. Members
   * tell each other in their hellos that the upgrade is on hold.
   */
  readonly upgradeHold: UpgradeHold;
  /**
   * Decides whether this node may exchange Raft messages. A node that runs on a stale copy of a
   * data directory is excluded from Raft. `exclusion` then holds the reason, as a refusal message.
   */
  readonly participation: Participation;
}

/**
 * Handles the handshake that opens every connection. Builds this node's hello, admits or refuses
 * the other side based on its hello, and reports refusals as events.
 *
 * A hello's `incarnation` is the id of the sender's data directory. Its `standing` is the sender's
 * term, vote and last log index.
 */
export class Handshakes {
  readonly #callbacks: HandshakeCallbacks;
  readonly #node: Dependencies;
  /** Detects a peer that runs on a copy of a member's data directory, such as a clone or a backup. */
  readonly #directoryCopyCheck: CopyCheck;
  readonly #forkCheck: ForkCheck;
  /**
   * The hello with which each peer was last admitted. `hasLeader` is cleared, because it may become
   * stale.
   */
  readonly #admittedHellos = new Map<NodeId, Hello>();
  readonly #admission: Admission;
  readonly #bootstrapPeers: BootstrapPeers;
  readonly #refusalEvents: RefusalEvents;
  /**
   * Each member's etcd API URL. A URL is kept while its member is down, because etcd's clients
   * replace their endpoints with this list and would otherwise forget that member.
   */
  readonly #etcdUrls = new Map<NodeId, string | undefined>();
  /**
   * Whether a peer has reported that this node was removed from the cluster. The leader that
   * removed the node may have failed before notifying it.
   */
  #isReportedRemoved = false;
  /**
   * A new node with an empty log adopts the lineage of the first leader that sends it entries. This
   * flag turns false once the node is seen to have entries or a lineage, so that later messages
   * skip the check.
   */
  #mayAdoptLineage = true;
  #isClusterSuperseded = false;

  constructor(node: Dependencies, callbacks: HandshakeCallbacks) {
    const { identity, directory, clock, driver, transport } = node;
    const { clusterId, nodeId, incarnation } = identity;
    this.#node = node;
    this.#callbacks = callbacks;
    this.#refusalEvents = new RefusalEvents(node.telemetry);
    this.#etcdUrls.set(nodeId, node.etcdUrl);
    this.#bootstrapPeers = new BootstrapPeers({ id: nodeId, incarnation }, () => {
      clock.soon(() => transport.greetAgain());
    });
    this.#admission = new Admission({
      clusterId,
      nodeId,
      members: () => ({
        ...knownMembersOf(driver.view()),
        level: node.upgradeGuard.requiredPeerLevel,
      }),
      bootstrapPeers: () => this.#peersIfBootstrapping(),
      addressOf: (id) => node.roster.addressOf(id),
      storedBootOf: (id) => directory.peerIdentity(id),
      rememberPeer: (id, start) => new Promise((done) => directory.rememberPeer(id, start, done)),
      checkRestart: (hello) => this.#directoryCopyCheck.check(hello),
    });
    this.#directoryCopyCheck = new CopyCheck(node, this.#admission);
    this.#forkCheck = new ForkCheck(node, callbacks.onLosingFork);
  }

  /**
   * Builds this node's hello. `to` is the peer being dialed, or null when replying on an inbound
   * connection.
   */
  hello(to: NodeId | null, isSnapshotConnection: boolean): Hello {
    const { etcdUrl } = this.#node;
    const knownNodes = this.#peersIfBootstrapping()?.knownNodes ?? this.#expectedIncarnation(to);
    const { joinedOriginId } = this.#admission;
    const hello = createHello(this.#node, { joinedOriginId, knownNodes }, to, isSnapshotConnection);
    if (to === null) return hello;
    const { exclusion, reportedRaftState } = this.#node.participation;
    // An excluded node still dials its peers, so that it finds out when it has been removed from
    // the cluster. But they must not admit it. So it omits `incarnation`, the id of its data
    // directory. Peers of every release refuse such a hello.
    if (exclusion !== null) return { ...hello, incarnation: null };
    return dropEpochsToFit({
      ...hello,
      standing: reportedRaftState,
      electionTimeoutMs: Math.ceil(this.#node.identity.electionTimeoutMs),
      ...this.#forkDetectionFields(),
      ...this.#upgradeHoldFields(),
      ...(etcdUrl === undefined ? {} : { etcdUrl }),
    });
  }

  /** The URL at which a member last reported serving etcd's API. */
  etcdUrlOf(id: NodeId): string | undefined {
    return this.#etcdUrls.get(id);
  }

  /** The reply to the `hello` of an inbound connection. */
  async replyTo(hello: Hello): Promise<Hello | HelloRefused> {
    const isPeer = hello.role === "peer" && hello.clusterId === this.#node.identity.clusterId;
    if (isPeer) this.#checkSuperseded(hello.from, hello);
    const { exclusion } = this.#node.participation;
    // An excluded node refuses every peer. `exclusion` has the code `wrongIncarnation`, but the
    // peer would take that code to mean that the peer's own data directory is at fault. Send
    // `wrongNode` instead.
    if (isPeer && exclusion !== null) return { ...exclusion, code: "wrongNode" };
    // Check for a fork first. Admission uses this node's records of the members, and those say
    // nothing about a peer whose history has diverged.
    const forkRefusal = isPeer ? this.#forkCheck.check(hello) : null;
    if (forkRefusal !== null) {
      this.#refusalEvents.refusesInbound(hello.from, forkRefusal, true);
      return forkRefusal;
    }
    const refusal =
      (await this.#admission.check(hello)) ?? (isPeer ? this.#forkCheck.check(hello, true) : null);
    if (refusal === null) {
      const ownHello = this.hello(null, false);
      if (!isPeer) return wantsLineage(hello) ? this.#withEpochsAndPeers(ownHello) : ownHello;
      this.#etcdUrls.set(hello.from, hello.etcdUrl);
      this.#admittedHellos.set(hello.from, { ...hello, hasLeader: false });
      this.#node.upgradeHold.persistRequestedHold(hello);
      const acknowledged = this.#directoryCopyCheck.acknowledgedBy(hello.from);
      return dropEpochsToFit({
        ...ownHello,
        ...this.#forkDetectionFields(),
        ...this.#upgradeHoldFields(),
        acknowledged,
      });
    }
    return this.#refuse(hello, refusal, isPeer);
  }

  /**
   * Call when the origin or the epochs have changed. Sends both to each client that asked for them
   * in its hello. Such a client uses them to detect a restore or recovery.
   */
  sendHistoryUpdate(connections: Iterable<Connection>): void {
    const { origin = null, replaces } = this.hello(null, false);
    const frame = encodeFrame({
      type: "HistoryUpdate",
      origin,
      epochs: this.#node.store.epochs,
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
    this.#checkSuperseded(hello.from, hello);
    const refusal =
      this.#forkCheck.check(hello) ??
      this.#admission.checkOutbound(hello) ??
      this.#forkCheck.check(hello, true);
    if (refusal !== null) return refusal;
    this.#node.upgradeHold.persistRequestedHold(hello);
    this.#node.participation.excludeSelfIfDataLost(hello);
    return this.#node.participation.exclusion;
  }

  /** `byPeer` is true if `peer` refused this node, and false if this node refused `peer`. */
  onRefusal(peer: NodeId, refusal: HelloRefused, byPeer: boolean): void {
    if (isRefusedAsCopy(refusal)) this.#node.participation.excludeSelf(refusal.message);
    else if (!byPeer) {
      this.#refusalEvents.refusesOutbound(peer, refusal);
      return;
    }
    const exclusion =
      refusal.code === "wrongIncarnation" ? this.#node.participation.exclusion : null;
    this.#refusalEvents.refusedBy(peer, exclusion ?? refusal);
    this.#checkSuperseded(peer, refusal);
    if (refusal.code !== "retired" || this.isRemoved) return;
    this.#isReportedRemoved = true;
    this.#node.telemetry.emit(retiredEvent(this.#node.driver.view().configurationIndex));
  }

  /** Whether a peer's message may be passed to the Raft core. */
  admitsMessage(from: NodeId, message: RaftMessage): boolean {
    if (!this.#node.participation.mayExchangeMessages) return false;
    // Check for a fork again. This node may have been too far behind to see the fork during the
    // handshake, and may have applied more entries since.
    const hello = this.#admittedHellos.get(from);
    const forkRefusal = hello === undefined ? null : this.#forkCheck.check(hello, true);
    if (forkRefusal !== null) {
      this.#node.transport.recheck((peer) => (peer.from === from ? forkRefusal : null));
      return false;
    }
    this.#directoryCopyCheck.onMessage(from, message);
    return true;
  }

  /**
   * Call before the core receives a message. A node with an empty log adopts the lineage of the
   * first peer that sends it entries. That choice is persisted before the entries are.
   */
  adoptLineageIfNew(from: NodeId, { type }: RaftMessage): void {
    if (!this.#mayAdoptLineage || (type !== "AppendEntries" && type !== "InstallSnapshot")) return;
    this.#mayAdoptLineage =
      this.#admission.joinedOriginId === null && this.#node.driver.view().lastLogIndex === 0;
    const hello = this.#mayAdoptLineage
      ? this.#node.transport.inboundOf(from)[0]?.remoteHello
      : null;
    if (hello?.origin === undefined) return;
    this.#admission.recordJoinedOrigin(hello);
    this.recheckPeers();
  }

  /**
   * Call when the origin or the data format version has changed. Disconnects the peers that would
   * now be refused.
   */
  recheckPeers(): void {
    this.#node.transport.recheck((hello) => this.#admission.recheckLineage(hello));
  }

  /** Whether the node was removed from its cluster, as far as it knows. */
  get isRemoved(): boolean {
    const { driver, identity } = this.#node;
    return this.#isReportedRemoved || isRetired(driver.live, identity.nodeId);
  }

  #refuse(hello: Hello, refusal: HelloRefused, isPeer: boolean): HelloRefused {
    if (hello.role === "peer") this.#refusalEvents.refusesInbound(hello.from, refusal);
    if (refusal.code === "otherHistory") {
      // The refused server belongs to another lineage. Also close the connections that were made to
      // it before that was known. A real member with the same name has a different data directory
      // id, and stays connected.
      const isSameServer = ({ from, incarnation }: Hello): boolean =>
        from === hello.from && incarnation === hello.incarnation;
      this.#node.transport.recheck((known) => (isSameServer(known) ? refusal : null));
    }
    // Tell the refused peer which origins this cluster has superseded. A peer from before a restore
    // or recovery then finds out that it is obsolete. Always include these origins, because the
    // peer's hello may not state the peer's own origin.
    const { replaces } = this.#admission.lineage;
    return isPeer && replaces.length > 0 ? { ...refusal, replaces } : refusal;
  }

  /** The fields that a peer needs to detect a fork, and to tell which side is still making progress. */
  #forkDetectionFields(): Pick<Hello, "epochs" | "revision" | "hasLeader"> {
    const { store, driver } = this.#node;
    const { epochs, revision } = store;
    return { epochs, revision, ...(driver.view().leaderId === null ? {} : { hasLeader: true }) };
  }

  #upgradeHoldFields(): Pick<Hello, "heldLevel"> {
    const { blockedLevel } = this.#node.upgradeHold;
    return blockedLevel === 0 ? {} : { heldLevel: blockedLevel };
  }

  /**
   * Calls `onSuperseded` if `reportingPeer` says that its cluster has superseded this node's
   * cluster. `replaces` lists the origins of the superseded clusters.
   */
  #checkSuperseded(reportingPeer: NodeId, { replaces }: Hello | HelloRefused): void {
    if (replaces === undefined || this.#isClusterSuperseded) return;
    const { origin } = this.#admission.lineage;
    if (origin === null || !replaces.includes(origin)) return;
    this.#isClusterSuperseded = true;
    this.#node.clock.soon(() => this.#callbacks.onSuperseded({ origin, witness: reportingPeer }));
  }

  /**
   * The data directory id that this node has recorded for `peer`, to send in the hello. This
   * matters if the peer has been wiped, and is bootstrapping a new cluster with the same member
   * names. On seeing its former id, the peer knows that this node belongs to the old cluster.
   * Otherwise the peer would record this node as a member, and later refuse the new cluster's node
   * of the same name.
   */
  #expectedIncarnation(peer: NodeId | null): readonly Founder[] | null {
    const storedIdentity = peer === null ? null : this.#node.directory.peerIdentity(peer);
    return peer === null || storedIdentity === null
      ? null
      : [{ id: peer, incarnation: storedIdentity.incarnation }];
  }

  /**
   * Adds the epochs and the peers' data directory ids (`acquaintances`) to a hello for a client.
   * Until the cluster has an origin, the client recognizes the cluster by those ids.
   */
  #withEpochsAndPeers(ownHello: Hello): Hello {
    const { store, driver } = this.#node;
    const { epochs } = store;
    const knownIncarnations = allMembers(driver.view().configuration).flatMap(
      (id) => this.#expectedIncarnation(id) ?? [],
    );
    const peersMax = epochs.length < OMIT_PEERS_AT_EPOCH_COUNT ? PEERS_FOR_CLIENTS_MAX : 0;
    return dropEpochsToFit({
      ...ownHello,
      epochs,
      acquaintances: ownHello.acquaintances ?? knownIncarnations.slice(0, peersMax),
    });
  }

  /**
   * The peers met so far, while a new cluster is still forming. Null once the cluster has an
   * origin, or this node has restarted.
   */
  #peersIfBootstrapping(): BootstrapPeers | null {
    const { directory, driver } = this.#node;
    const isNew = directory.identity.bootNumber === 1 && driver.view().origin === null;
    return isNew ? this.#bootstrapPeers : null;
  }
}

function wantsLineage({ role, capabilities }: Hello): boolean {
  return role === "client" && capabilities.includes(HISTORY_CAPABILITY);
}
