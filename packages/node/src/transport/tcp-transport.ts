import type {
  Hello,
  HelloRefused,
  LinkFault,
  NodeId,
  RaftMessage,
  WireMessage,
} from "@quorate/wire";
import { isRaftMessage, pacedMs, SLOW } from "@quorate/wire";
import type { Connection, ConnectionHandlers, Dialer, NetworkStack } from "@quorate/wire/net";
import { ConnectionError, systemStack } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { Transport, TransportHandlers } from "../ports/transport.ts";
import { assert } from "../raft/index.ts";
import { createDialer } from "./connect.ts";
import { mayStall } from "./congestion.ts";
import { describeRefusal, isFromCopy } from "./copy-refusal.ts";
import { InboundConnections } from "./inbound.ts";
import type { WallClockBounds } from "./peer-clock.ts";
import { LinkFaultInjector } from "./link-fault-injector.ts";
import type { PeerLinkLimits } from "./link-limits.ts";
import type { CutDirections, PeerLink } from "./peer-link.ts";
import { Peer } from "./peer.ts";
import type { PeerAddresses } from "./address-candidates.ts";

/** Another member and its configured `host:port`. */
export interface PeerAddress {
  readonly id: NodeId;
  readonly address: string;
  /** The peer's address according to this node's startup options, if they give one. */
  readonly told?: string | null;
}

/** Decides which Raft messages pass between the node and its peers. */
export interface MessageFilter {
  admits(from: NodeId, message: RaftMessage): boolean;
  /** Returns the message to send instead of `message`, or null to send nothing. */
  outbound(message: RaftMessage, to: NodeId): RaftMessage | null;
}

export interface TcpTransportOptions {
  /** The other members that are known at startup. */
  readonly peers: readonly PeerAddress[];
  /**
   * Builds the handshake message (Hello) for a new connection. `bulk` is true if the connection
   * carries snapshots.
   */
  readonly helloTo: (peer: NodeId, bulk: boolean) => Hello;
  /** Default: plaintext, on `stack`. */
  readonly dialer?: Dialer;
  readonly limits: PeerLinkLimits;
  readonly clock: Clock;
  /** This node's wall clock, in ms since 1970, which its peers read. Default: they get no reading. */
  readonly wallMs?: () => number;
  readonly random: Random;
  /** Validates the Hello that a dialed node replied with. By default, all are accepted. */
  readonly judge?: (hello: Hello) => HelloRefused | null;
  /**
   * Called when a handshake is refused: wrong cluster, wrong data directory, or not a member.
   * `byPeer` is true if the peer refused this node, and false if this node refused the peer.
   */
  readonly onRefused: (peer: NodeId, refusal: HelloRefused, byPeer: boolean) => void;
  /**
   * Called when a peer is reached at `address` instead of `expected`, its configured address. A
   * null `address` means that the peer can dial this node, but this node cannot dial the peer. That
   * case is reported once per inbound connection.
   */
  readonly onElsewhere?: (peer: NodeId, address: string | null, expected: string) => void;
  /** A dial failed. Each distinct failure is reported once until the peer is connected again. */
  readonly onUnreachable?: (peer: NodeId, error: ConnectionError) => void;
  /** Calls `dial` once the node is ready for its first handshake. Default: at once. */
  readonly whenReady?: (dial: () => void) => void;
  /** Default: all messages pass. */
  readonly filter?: MessageFilter;
  /** Default: the operating system's network. */
  readonly stack?: NetworkStack;
}

/** Default {@link PeerLinkLimits}: backoff from 20 ms to 1 s, and one ping per second. */
export const PEER_LINK_DEFAULTS: PeerLinkLimits = {
  connectTimeoutMs: 1000,
  backoffMinMs: 20,
  backoffMaxMs: 1000,
  refusedPauseMs: 5000,
  farewellMs: 5000,
  pingIntervalMs: 1000,
  silenceMs: 5000,
  queueMaxBytes: 32 * 1024 * 1024,
};

/** {@link PeerLinkLimits} for the setting `slow`, which slows Raft down so that people can watch it. */
export const SLOW_PEER_LINK_LIMITS: PeerLinkLimits = {
  ...PEER_LINK_DEFAULTS,
  farewellMs: pacedMs(PEER_LINK_DEFAULTS.farewellMs, true),
  messageDelayMs: SLOW.messageDelayMs,
};

/** What the transport knows of one peer. */
export interface PeerContact {
  readonly connected: boolean;
  readonly roundTripMs: number | null;
  /** Milliseconds since the last message from the peer; null if there has been none. */
  readonly lastContactMs: number | null;
  /** The connected `host:port`, or null. */
  readonly address: string | null;
  /**
   * The latest handshake rejection and its remedy, as human-readable text; null if there is none.
   */
  readonly refusal: string | null;
  readonly refusalCode?: HelloRefused["code"];
}

/**
 * Implements `Transport` over TCP. Each node dials every peer, and messages travel only on the
 * connection that their sender dialed. The listener passes inbound connections to
 * {@link TcpTransport.accept}. Snapshots use separate connections.
 */
export class TcpTransport implements Transport {
  /** Called after each reading of a peer's wall clock. */
  onWallClock: () => void = () => undefined;
  readonly #options: TcpTransportOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #inbound = new InboundConnections();
  readonly #faults: LinkFaultInjector;
  /**
   * Delays every incoming message by `messageDelayMs`, independently of injected faults. Null if
   * there is no delay.
   */
  readonly #latency: LinkFaultInjector | null;
  readonly #lastContactMs = new Map<NodeId, number>();
  /** The members from the last {@link setPeers}. */
  #members: ReadonlySet<NodeId>;
  #handlers: TransportHandlers | null = null;
  #isDialing = false;
  #batchEndScheduled = false;
  #closed = false;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    const { clock, random, limits } = options;
    const { messageDelayMs = 0 } = limits;
    this.#faults = new LinkFaultInjector(clock, random);
    this.#latency =
      messageDelayMs > 0 ? new LinkFaultInjector(clock, random, messageDelayMs) : null;
    this.#members = new Set(options.peers.map(({ id }) => id));
    for (const peer of options.peers) this.#addPeer(peer.id, addressesOf(peer));
  }

  start(handlers: TransportHandlers): void {
    assert(this.#handlers === null, "the transport is already started");
    this.#handlers = handlers;
    const { whenReady = (dial): void => dial() } = this.#options;
    whenReady(() => {
      if (this.#closed) return;
      this.#isDialing = true;
      for (const { messageLink } of this.#peers.values()) messageLink.start();
    });
  }

  /**
   * Sets the other members. New members and addresses are dialed at once, but a working connection
   * is kept until the peer replies at its new address. A member in `retired` stays connected for a
   * few seconds, to learn of its removal. A peer in neither list stays connected, because it may be
   * a new leader that this node's configuration does not have yet.
   */
  setPeers(peers: readonly PeerAddress[], retired: readonly NodeId[]): void {
    const previousMembers = this.#members;
    this.#members = new Set(peers.map(({ id }) => id));
    for (const peer of peers) {
      const known = this.#peers.get(peer.id);
      if (known === undefined) this.#startPeer(peer.id, addressesOf(peer));
      else known.updateAddresses(addressesOf(peer));
    }
    for (const id of retired) {
      if (previousMembers.has(id) || this.#peers.has(id)) this.#dropAfterGrace(id);
    }
  }

  /** The rules from the last {@link setFaults}. */
  get faults(): readonly LinkFault[] {
    return this.#faults.rules;
  }

  /**
   * Replaces the injected link faults. A link that is cut in either direction allows no new
   * connections, and its existing ones go silent. A healed link is dialed at once, and delayed
   * messages are delivered now.
   */
  setFaults(rules: readonly LinkFault[]): void {
    const previouslyCutOff = new Set([...this.#peers.keys()].filter((id) => this.isCutOff(id)));
    this.#faults.setRules(rules);
    for (const [id, peer] of this.#peers) {
      const isHealed = previouslyCutOff.has(id) && !this.isCutOff(id);
      for (const link of peer.links) {
        link.setCutDirections(this.#cutDirections(id));
        if (isHealed) link.skipBackoff();
      }
    }
    for (const connection of this.#inbound.connections) this.#applyCuts(connection);
    this.#faults.flushDelayed();
  }

  /** Whether an injected fault prevents connections to and from `peer`. */
  isCutOff(peer: NodeId): boolean {
    const { sending, receiving } = this.#cutDirections(peer);
    return sending || receiving;
  }

  send(to: NodeId, original: RaftMessage): void {
    const message = this.#filterOutbound(original, to);
    if (message === null) return;
    if (this.#faults.isPassThrough) this.#peers.get(to)?.messageLink.send(message);
    else this.#faults.apply(to, "to", () => this.#peers.get(to)?.messageLink.send(message));
  }

  /**
   * Sends snapshot data. It has its own bounded queue, and the message is dropped if that queue is
   * full.
   */
  sendBulk(to: NodeId, original: RaftMessage): void {
    const message = this.#filterOutbound(original, to);
    if (message === null) return;
    if (this.#faults.isPassThrough) this.#peers.get(to)?.sendBulk(message);
    else this.#faults.apply(to, "to", () => this.#peers.get(to)?.sendBulk(message));
  }

  /** Whether bulk data for `to` is still on its way. */
  isDelivering(to: NodeId): boolean {
    return this.#peers.get(to)?.links.some((link) => link.hasPendingBulkData) === true;
  }

  /**
   * Whether silence from `peer` may be caused by recent bulk traffic. Traffic sent to the other
   * peers counts too, because all outbound connections usually share one uplink.
   */
  isCongested(peer: NodeId): boolean {
    const nowMs = (this.#options.stack ?? systemStack).nowMs();
    const outbound = this.#links().map(({ connection }) => connection);
    return [...outbound, ...this.#inbound.connectionsFrom(peer)].some(
      (connection) => connection !== null && mayStall(connection, nowMs),
    );
  }

  flush(): void {
    for (const { links } of this.#peers.values()) {
      for (const link of links) link.flush();
    }
  }

  /** Closes every connection, after writing what has already been sent. */
  close(): Promise<void> {
    this.#closed = true;
    this.#faults.stop();
    this.#latency?.stop();
    for (const peer of this.#peers.values()) peer.close();
    this.#inbound.close();
    return Promise.resolve();
  }

  /**
   * Takes over an inbound connection whose Hello was accepted. It replaces an older connection of
   * the same peer and kind, whose remaining messages are ignored. The peer's advertised address
   * becomes a candidate for dialing.
   */
  accept(connection: Connection): ConnectionHandlers {
    const { remoteHello } = connection;
    const id = remoteHello.from;
    this.#inbound.add(connection);
    if (this.answerOf(id)?.bootId === remoteHello.bootId) this.#inbound.noteDialSucceeded(id);
    this.#applyCuts(connection);
    if (!this.#closed) {
      (this.#peers.get(id) ?? this.#startPeer(id, NO_ADDRESSES)).onAdmitted(remoteHello);
    }
    const { wallMs } = this.#options;
    return {
      ...(wallMs === undefined ? {} : { wallMs }),
      onMessage: (message) => {
        if (this.#inbound.isCurrent(connection)) this.#receive(id, connection, message);
      },
      // Ignore the end of one connection's batch of messages. `#scheduleBatchEnd` instead reports a
      // single batch for all peers in each event loop iteration.
      onBatchEnd: () => undefined,
      onClose: () => {
        this.#inbound.remove(connection);
        if (!this.#members.has(id) && !this.#inbound.has(id)) this.#drop(id);
      },
    };
  }

  /**
   * Validates all connections again after this node has learned more about its cluster's identity,
   * and closes those that are now rejected.
   */
  recheck(validate: (hello: Hello) => HelloRefused | null): void {
    for (const link of this.#links()) link.revalidateHello(validate);
    for (const { remoteHello } of this.#inbound.connections) {
      const refusal = validate(remoteHello);
      if (refusal !== null) this.#inbound.closeFrom(remoteHello.from, refusal.message);
    }
  }

  /** Reconnects to every peer, to send an updated Hello. */
  greetAgain(): void {
    for (const link of this.#links()) link.repeatHandshake();
  }

  /**
   * The Hello with which `id` answered when this node dialed it. Null if there is no outbound
   * connection.
   */
  answerOf(id: NodeId): Hello | null {
    return this.#peers.get(id)?.messageLink.remoteHello ?? null;
  }

  /** The Hello that `id` sent when it dialed this node. Null if there is no inbound connection. */
  callOf(id: NodeId): Hello | null {
    return this.#inbound.helloOf(id);
  }

  /** The connections that `id` has dialed, and that are open. */
  inboundOf(id: NodeId): Connection[] {
    return this.#inbound.connectionsFrom(id).filter(({ isOpen }) => isOpen);
  }

  /**
   * Whether the first dial to every member has finished: it either succeeded, or failed at all of
   * the member's addresses.
   */
  get hasTriedAll(): boolean {
    return [...this.#members].every(
      (id) => this.#peers.get(id)?.messageLink.hasFinishedFirstDial !== false,
    );
  }

  /** What the peer's wall clock shows now. Null if this node has never read it. */
  wallClockOf(id: NodeId): WallClockBounds | null {
    return this.#peers.get(id)?.messageLink.peerClock.read() ?? null;
  }

  /** Reads the peer's wall clock now. Resolves with false if the peer is not connected. */
  async readWallClock(id: NodeId): Promise<boolean> {
    return (await this.#peers.get(id)?.messageLink.connection?.confirmAlive()) ?? false;
  }

  /** Drops the last reading of a disconnected peer, which no later one would correct. */
  forgetWallClockIfDown(id: NodeId): void {
    const link = this.#peers.get(id)?.messageLink;
    if (link?.isConnected === false) link.peerClock.forget();
  }

  /**
   * The state of the link to `id`, including any handshake refusal.
   *
   * A node that runs on a copied or outdated data directory is banned from Raft, and refuses
   * handshakes. A refusal from a banned peer is left out here, because the peer's own status
   * reports the problem.
   * @param ownBan If this node is banned, the refusal that told it so. It is reported instead of
   * the link's refusal.
   */
  contact(id: NodeId, ownBan: HelloRefused | null = null): PeerContact {
    const link = this.#peers.get(id)?.messageLink;
    const lastMs = this.#lastContactMs.get(id);
    const refusal = ownBan ?? link?.refusal ?? null;
    return {
      connected: link?.isConnected ?? false,
      address: link?.address ?? null,
      roundTripMs: link?.roundTripMs ?? null,
      lastContactMs: lastMs === undefined ? null : this.#options.clock.nowMs() - lastMs,
      ...(refusal === null || isFromCopy(refusal)
        ? { refusal: null }
        : { refusal: describeRefusal(refusal), refusalCode: refusal.code }),
    };
  }

  #filterOutbound(message: RaftMessage, to: NodeId): RaftMessage | null {
    const { filter } = this.#options;
    return filter === undefined ? message : filter.outbound(message, to);
  }

  #links(): PeerLink[] {
    return [...this.#peers.values()].flatMap(({ links }) => links);
  }

  #cutDirections(peer: NodeId): CutDirections {
    const receiving = this.#faults.isCut(peer, "from");
    return { sending: this.#faults.isCut(peer, "to"), receiving };
  }

  /** Makes the connection drop messages in each direction that an injected fault has cut. */
  #applyCuts(connection: Connection): void {
    connection.lose(this.#cutDirections(connection.remoteHello.from));
  }

  #startPeer(id: NodeId, addresses: PeerAddresses): Peer {
    const peer = this.#addPeer(id, addresses);
    if (this.#isDialing) peer.messageLink.start();
    return peer;
  }

  #addPeer(id: NodeId, addresses: PeerAddresses): Peer {
    const { helloTo, limits, clock, random, onRefused, onElsewhere } = this.#options;
    const { judge: validate = (): null => null } = this.#options;
    const peer = new Peer({
      cutDirections: () => this.#cutDirections(id),
      id,
      addresses,
      helloTo,
      validate,
      limits,
      clock,
      random,
      events: {
        onConnected: ({ remoteAddress }) => {
          this.#inbound.noteDialSucceeded(id);
          this.#handlers?.onPeerConnected(id);
          const { preferredAddress } = peer;
          if (preferredAddress !== null && preferredAddress !== remoteAddress) {
            onElsewhere?.(id, remoteAddress, preferredAddress);
          }
        },
        onWallClock: () => this.onWallClock(),
        onDown: (refused) => this.#handlers?.onPeerDown(id, refused),
        onDialRoundFailed: () => {
          const { preferredAddress } = peer;
          if (preferredAddress !== null && this.#inbound.noteDialRoundFailed(id)) {
            onElsewhere?.(id, null, preferredAddress);
          }
        },
        onUnreachable: (error) => this.#options.onUnreachable?.(id, error),
        onHandshakeRejected: (refusal, byPeer) => onRefused(id, refusal, byPeer),
      },
      dialer: this.#options.dialer ?? createDialer({ stack: this.#options.stack ?? systemStack }),
    });
    this.#peers.set(id, peer);
    return peer;
  }

  #dropAfterGrace(id: NodeId): void {
    const { clock, limits } = this.#options;
    clock.after(limits.farewellMs, () => {
      if (this.#closed || this.#members.has(id)) return;
      this.#drop(id);
      this.#inbound.closeFrom(id, `${id} is no longer a member`);
    });
  }

  #drop(id: NodeId): void {
    this.#peers.get(id)?.close();
    this.#peers.delete(id);
    this.#lastContactMs.delete(id);
  }

  #receive(id: NodeId, connection: Connection, message: WireMessage): void {
    const handlers = this.#handlers;
    if (handlers === null || this.#closed) return;
    if (!isRaftMessage(message)) {
      connection.destroy(
        new ConnectionError("protocol", connection.remoteAddress, {
          message: `${id} sent ${message.type}, which is not a Raft message, on a peer connection`,
        }),
      );
      return;
    }
    if (this.#latency === null) this.#deliverThroughFaults(id, message, handlers);
    else this.#latency.apply(id, "from", () => this.#deliverThroughFaults(id, message, handlers));
  }

  #deliverThroughFaults(id: NodeId, message: RaftMessage, handlers: TransportHandlers): void {
    if (this.#faults.isPassThrough) this.#deliver(id, message, handlers);
    else this.#faults.apply(id, "from", () => this.#deliver(id, message, handlers));
  }

  #deliver(id: NodeId, message: RaftMessage, handlers: TransportHandlers): void {
    if (this.#closed) return;
    this.#lastContactMs.set(id, this.#options.clock.nowMs());
    if (this.#options.filter?.admits(id, message) === false) return;
    // The order matters. `onMessage` schedules a step of the Raft driver, and `onBatchEnd` runs a
    // step too. If `onBatchEnd` is scheduled first, the driver needs only one step for both.
    this.#scheduleBatchEnd();
    handlers.onMessage(id, message);
  }

  #scheduleBatchEnd(): void {
    if (this.#batchEndScheduled) return;
    this.#batchEndScheduled = true;
    this.#options.clock.soon(() => {
      this.#batchEndScheduled = false;
      if (!this.#closed) this.#handlers?.onBatchEnd();
    });
  }
}

const NO_ADDRESSES: PeerAddresses = { configured: null, startup: null };

function addressesOf({ address, told = null }: PeerAddress): PeerAddresses {
  return { configured: address, startup: told };
}
