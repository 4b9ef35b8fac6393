import type { Hello, NodeId, RaftMessage } from "@quorate/wire";
import type { PeerStart } from "./peer-admission.ts";
import { PeerLink } from "./peer-link.ts";
import type { PeerLinkEvents, PeerLinkOptions } from "./peer-link.ts";
import type { PeerAddresses } from "./peer-places.ts";
import { PeerPlaces } from "./peer-places.ts";

export interface PeerOptions extends Omit<PeerLinkOptions, "peer" | "hello" | "places" | "start"> {
  readonly id: NodeId;
  readonly addresses: PeerAddresses;
  readonly helloTo: (peer: NodeId, bulk: boolean) => Hello;
}

/** Of snapshots: pieces are sent one after the other, so that more than a few never wait. */
const BULK_QUEUE_MAX_BYTES = 4 * 1024 * 1024;

/** Nobody depends on the connection for snapshots: the other one tells how the peer is. */
const UNHEARD: PeerLinkEvents = {
  onConnected: () => undefined,
  onDown: () => undefined,
  onMissed: () => undefined,
  onUnreachable: () => undefined,
  onRefused: () => undefined,
};

/**
 * This node's connections to one peer: one for messages, and from the first snapshot on one for
 * snapshots, so that a heartbeat never queues behind their bytes.
 */
export class Peer {
  /** For messages. What it tells of the peer holds for both. */
  readonly link: PeerLink;
  /** All that there are. */
  readonly links: PeerLink[];
  readonly #options: PeerOptions;
  readonly #places: PeerPlaces;
  /** How it was let in last; null: it has not called. */
  #start: PeerStart | null = null;
  #bulk: PeerLink | null = null;
  #isClosed = false;

  constructor(options: PeerOptions) {
    this.#options = options;
    this.#places = new PeerPlaces(options.addresses);
    this.link = this.#createLink(false);
    this.links = [this.link];
  }

  /** Where it ought to be reached; null: nobody has named a place. */
  get wanted(): string | null {
    return this.#places.wanted;
  }

  /** Others know this of where the peer is. */
  learn(addresses: PeerAddresses): void {
    if (!this.#places.learn(addresses)) return;
    for (const link of this.links) link.dialNow();
  }

  /** The peer was let in with `hello`. */
  met(hello: Hello): void {
    const { advertiseAddress, incarnation, bootNumber, bootId } = hello;
    this.#start = { incarnation: incarnation ?? "", bootNumber: bootNumber ?? 0, bootId };
    const isNews = advertiseAddress !== null && this.#places.say(advertiseAddress);
    for (const link of this.links) link.met(isNews);
  }

  /** On the connection for snapshots, which is opened for the first of them. */
  sendBulk(message: RaftMessage): void {
    if (this.#isClosed) return;
    if (this.#bulk === null) {
      this.#bulk = this.#createLink(true);
      this.links.push(this.#bulk);
      this.#bulk.start();
    }
    this.#bulk.sendFirst(message);
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.links) link.close();
  }

  #createLink(bulk: boolean): PeerLink {
    const { id, helloTo, limits, events } = this.#options;
    const bulkMaxBytes = Math.min(BULK_QUEUE_MAX_BYTES, limits.queueMaxBytes);
    return new PeerLink({
      ...this.#options,
      places: this.#places,
      peer: id,
      start: () => this.#start,
      hello: () => helloTo(id, bulk),
      limits: bulk ? { ...limits, queueMaxBytes: bulkMaxBytes } : limits,
      events: bulk ? UNHEARD : events,
    });
  }
}
