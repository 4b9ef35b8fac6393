import type {
  Hello,
  HelloRefused,
  LinkFault,
  NodeId,
  RaftMessage,
  WireMessage,
} from "@quorate/wire";
import { isRaftMessage } from "@quorate/wire";
import type { Connection, ConnectionHandlers, NetworkStack } from "@quorate/wire/net";
import { ConnectionError, systemStack } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { Transport, TransportHandlers } from "../ports/transport.ts";
import { assert } from "../raft/index.ts";
import { mayStall } from "./congestion.ts";
import { Inbound } from "./inbound.ts";
import { LineFaults } from "./line-faults.ts";
import type { LostDirections, PeerLink, PeerLinkLimits } from "./peer-link.ts";
import { Peer } from "./peer.ts";
import type { PeerAddresses } from "./peer-places.ts";

/** Another member, and where it is reached: `host:port`. */
export interface PeerAddress {
  readonly id: NodeId;
  readonly address: string;
  /** Where this node was told that it is, when it was started. Absent: nowhere. */
  readonly told?: string | null;
}

export interface TcpTransportOptions {
  /** Every other member that is known at the start. */
  readonly peers: readonly PeerAddress[];
  /** What this node says first to a peer, each time; `bulk`: on a connection for snapshots. */
  readonly helloTo: (peer: NodeId, bulk: boolean) => Hello;
  readonly limits: PeerLinkLimits;
  readonly clock: Clock;
  readonly random: Random;
  /** Why nothing may be sent to the node that answered a call, or null. Default: null. */
  readonly judge?: (answer: Hello) => HelloRefused | null;
  /**
   * A peer does not want this node: wrong cluster, wrong data directory, no member. `byPeer` false:
   * this node does not want the peer.
   */
  readonly onRefused: (peer: NodeId, refusal: HelloRefused, byPeer: boolean) => void;
  /**
   * A peer was met at `address`, and not where the members expect it: `expected` is wrong. Null: it
   * calls, and is met nowhere; told once for each call.
   */
  readonly onElsewhere?: (peer: NodeId, address: string | null, expected: string) => void;
  /** A dial failed. Each distinct failure is reported once until the peer is connected again. */
  readonly onUnreachable?: (peer: NodeId, error: ConnectionError) => void;
  /** Default: the machine's own. */
  readonly stack?: NetworkStack;
}

/** Defaults of {@link PeerLinkLimits}: pauses of 20 ms to 1 s, pings each second. */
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

/** What the transport knows of one peer. */
export interface PeerContact {
  readonly connected: boolean;
  readonly roundTripMs: number | null;
  /** Milliseconds since a message of the peer came in, or null: never. */
  readonly lastContactMs: number | null;
  /** Where it is connected, as `host:port`; null: it is not. */
  readonly address: string | null;
  /** Why it refuses this node, and what helps, for people; null: it does not. */
  readonly refusal: string | null;
}

/**
 * The Transport port over TCP. Each node dials every peer, and messages travel only on the
 * connection that their sender dialed; who listens hands the other ones to
 * {@link TcpTransport.accept}. Snapshots have connections of their own.
 */
export class TcpTransport implements Transport {
  readonly #options: TcpTransportOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #inbound = new Inbound();
  readonly #faults: LineFaults;
  readonly #lastContactMs = new Map<NodeId, number>();
  /** As {@link setPeers} was told last. */
  #members: ReadonlySet<NodeId>;
  #handlers: TransportHandlers | null = null;
  #batchEndScheduled = false;
  #closed = false;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#faults = new LineFaults(options.clock, options.random);
    this.#members = new Set(options.peers.map(({ id }) => id));
    for (const peer of options.peers) this.#addPeer(peer.id, addressesOf(peer));
  }

  start(handlers: TransportHandlers): void {
    assert(this.#handlers === null, "a transport is started once");
    this.#handlers = handlers;
    for (const { link } of this.#peers.values()) link.start();
  }

  /**
   * The other members are these from now on. New ones and new addresses are dialed at once; a
   * connection that works is kept until the peer answers at its new address. A former member stays
   * connected for a few seconds, to be told so, and is dropped then. Nobody else is dropped: a
   * leader may be one whom this node has not heard of yet.
   */
  setPeers(peers: readonly PeerAddress[], retired: readonly NodeId[]): void {
    const before = this.#members;
    this.#members = new Set(peers.map(({ id }) => id));
    for (const peer of peers) {
      const known = this.#peers.get(peer.id);
      if (known === undefined) this.#meet(peer.id, addressesOf(peer));
      else known.learn(addressesOf(peer));
    }
    for (const id of retired) {
      if (before.has(id) || this.#peers.has(id)) this.#bidFarewell(id);
    }
  }

  /** What {@link setFaults} was told last. */
  get faults(): readonly LinkFault[] {
    return this.#faults.rules;
  }

  /**
   * From now on the lines to peers fail like this, and like nothing before. A line that is cut in
   * either direction carries no new connection, and those that there are fall silent. One that is
   * cut no more is dialed at once; what waited on a slow line passes now.
   */
  setFaults(rules: readonly LinkFault[]): void {
    const cut = new Set([...this.#peers.keys()].filter((id) => this.isCutOff(id)));
    this.#faults.set(rules);
    for (const [id, peer] of this.#peers) {
      const isHealed = cut.has(id) && !this.isCutOff(id);
      for (const link of peer.links) {
        link.lose(this.#lostWith(id));
        if (isHealed) link.wake();
      }
    }
    for (const connection of this.#inbound.connections) this.#loseOn(connection);
    this.#faults.release();
  }

  /** Whether no connection to or from `peer` can come about. */
  isCutOff(peer: NodeId): boolean {
    const { sending, receiving } = this.#lostWith(peer);
    return sending || receiving;
  }

  send(to: NodeId, message: RaftMessage): void {
    if (this.#faults.areNone) this.#peers.get(to)?.link.send(message);
    else this.#faults.apply(to, "to", () => this.#peers.get(to)?.link.send(message));
  }

  /** Queued up to a bound beside the other messages; beyond it, dropped. */
  sendBulk(to: NodeId, message: RaftMessage): void {
    if (this.#faults.areNone) this.#peers.get(to)?.sendBulk(message);
    else this.#faults.apply(to, "to", () => this.#peers.get(to)?.sendBulk(message));
  }

  isDelivering(to: NodeId): boolean {
    return this.#peers.get(to)?.links.some((link) => link.isDelivering) === true;
  }

  /** What this node sends to any peer counts: all of it usually leaves by one uplink. */
  isCongested(peer: NodeId): boolean {
    const nowMs = (this.#options.stack ?? systemStack).nowMs();
    const outbound = this.#links().map(({ connection }) => connection);
    return [...outbound, ...this.#inbound.of(peer)].some(
      (connection) => connection !== null && mayStall(connection, nowMs),
    );
  }

  flush(): void {
    for (const { links } of this.#peers.values()) {
      for (const link of links) link.flush();
    }
  }

  /** Ends every connection; what was sent before is still written. */
  close(): Promise<void> {
    this.#closed = true;
    this.#faults.stop();
    for (const peer of this.#peers.values()) peer.close();
    this.#inbound.close();
    return Promise.resolve();
  }

  /**
   * Takes over a connection that a peer dialed and whose hello was accepted. It replaces an older
   * one of that peer and kind: what still comes in on the old one is ignored. Where the peer says
   * that it is reached is tried as well as where others say so.
   */
  accept(connection: Connection): ConnectionHandlers {
    const { remoteHello } = connection;
    const id = remoteHello.from;
    this.#inbound.add(connection);
    this.#loseOn(connection);
    if (!this.#closed) (this.#peers.get(id) ?? this.#meet(id, NOWHERE)).met(remoteHello);
    return {
      onMessage: (message) => {
        if (this.#inbound.isCurrent(connection)) this.#receive(id, connection, message);
      },
      // One batch a turn, whatever number of peers wrote: see #scheduleBatchEnd.
      onBatchEnd: () => undefined,
      onClose: () => {
        this.#inbound.remove(connection);
        if (!this.#members.has(id) && !this.#inbound.has(id)) this.#drop(id);
      },
    };
  }

  /**
   * What this node knows of its history has changed: connections to and from those whom `judge` would
   * not let in any more end.
   */
  recheck(judge: (hello: Hello) => HelloRefused | null): void {
    for (const link of this.#links()) link.recheck(judge);
    for (const { remoteHello } of this.#inbound.connections) {
      const refusal = judge(remoteHello);
      if (refusal !== null) this.#inbound.end(remoteHello.from, refusal.message);
    }
  }

  /** Every peer hears the hello of this node once more. */
  greetAgain(): void {
    for (const link of this.#links()) link.greetAgain();
  }

  /** What `id` answered when it was called last; null: there is no connection to it. */
  answerOf(id: NodeId): Hello | null {
    return this.#peers.get(id)?.link.answer ?? null;
  }

  /** What `id` said when it called last; null: it is not connected. */
  callOf(id: NodeId): Hello | null {
    return this.#inbound.helloOf(id);
  }

  contact(id: NodeId): PeerContact {
    const link = this.#peers.get(id)?.link;
    const lastMs = this.#lastContactMs.get(id);
    const refusal = link?.refusal ?? null;
    return {
      connected: link?.isConnected ?? false,
      address: link?.address ?? null,
      roundTripMs: link?.roundTripMs ?? null,
      lastContactMs: lastMs === undefined ? null : this.#options.clock.nowMs() - lastMs,
      refusal: refusal === null ? null : `${refusal.message}; ${refusal.remedy}`,
    };
  }

  #links(): PeerLink[] {
    return [...this.#peers.values()].flatMap(({ links }) => links);
  }

  #lostWith(peer: NodeId): LostDirections {
    const receiving = this.#faults.isCut(peer, "from");
    return { sending: this.#faults.isCut(peer, "to"), receiving };
  }

  #loseOn(connection: Connection): void {
    connection.lose(this.#lostWith(connection.remoteHello.from));
  }

  #meet(id: NodeId, addresses: PeerAddresses): Peer {
    const peer = this.#addPeer(id, addresses);
    if (this.#handlers !== null) peer.link.start();
    return peer;
  }

  #addPeer(id: NodeId, addresses: PeerAddresses): Peer {
    const { helloTo, limits, clock, random, onRefused, onElsewhere } = this.#options;
    const { judge = (): null => null } = this.#options;
    const peer = new Peer({
      lost: () => this.#lostWith(id),
      id,
      addresses,
      helloTo,
      judge,
      limits,
      clock,
      random,
      events: {
        onConnected: ({ remoteAddress }) => {
          this.#handlers?.onPeerConnected(id);
          const { wanted } = peer;
          if (wanted !== null && wanted !== remoteAddress) onElsewhere?.(id, remoteAddress, wanted);
        },
        onDown: (refused) => this.#handlers?.onPeerDown(id, refused),
        onMissed: () => {
          const { wanted } = peer;
          if (wanted !== null && this.#inbound.isNews(id)) onElsewhere?.(id, null, wanted);
        },
        onUnreachable: (error) => this.#options.onUnreachable?.(id, error),
        onRefused: (refusal, byPeer) => onRefused(id, refusal, byPeer),
      },
      stack: this.#options.stack ?? systemStack,
    });
    this.#peers.set(id, peer);
    return peer;
  }

  #bidFarewell(id: NodeId): void {
    const { clock, limits } = this.#options;
    clock.after(limits.farewellMs, () => {
      if (this.#closed || this.#members.has(id)) return;
      this.#drop(id);
      this.#inbound.end(id, `${id} is no member any more`);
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
          message: `${id} sent ${message.type} as a peer`,
        }),
      );
      return;
    }
    if (this.#faults.areNone) this.#handOver(id, message, handlers);
    else this.#faults.apply(id, "from", () => this.#handOver(id, message, handlers));
  }

  #handOver(id: NodeId, message: RaftMessage, handlers: TransportHandlers): void {
    if (this.#closed) return;
    this.#lastContactMs.set(id, this.#options.clock.nowMs());
    handlers.onMessage(id, message);
    this.#scheduleBatchEnd();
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

const NOWHERE: PeerAddresses = { agreed: null, told: null };

function addressesOf({ address, told = null }: PeerAddress): PeerAddresses {
  return { agreed: address, told };
}
