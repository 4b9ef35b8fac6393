import type { Hello, NodeId, RaftMessage } from "@quorate/wire";
import { BULK_QUEUE_MAX_BYTES } from "../ports/transport.ts";
import type { PeerBoot } from "./peer-admission.ts";
import { PeerLink } from "./peer-link.ts";
import type { PeerLinkEvents, PeerLinkOptions } from "./peer-link.ts";
import type { PeerAddresses } from "./address-candidates.ts";
import { AddressCandidates } from "./address-candidates.ts";

export interface PeerOptions extends Omit<
  PeerLinkOptions,
  "peer" | "hello" | "addressCandidates" | "currentPeerProcess"
> {
  readonly id: NodeId;
  readonly addresses: PeerAddresses;
  readonly helloTo: (peer: NodeId, bulk: boolean) => Hello;
}

/** The snapshot connection emits no events: the message connection reports the peer's state. */
const NO_EVENTS: PeerLinkEvents = {
  onConnected: () => undefined,
  onDown: () => undefined,
  onDialRoundFailed: () => undefined,
  onUnreachable: () => undefined,
  onHandshakeRejected: () => undefined,
};

/**
 * This node's two connections to a peer: one for messages, and a "bulk" connection for snapshots,
 * which is opened on first use. They are separate so that a heartbeat never queues behind a
 * snapshot.
 */
export class Peer {
  /** The link for messages. Only its state is reported as the peer's connection state. */
  readonly messageLink: PeerLink;
  /** The message link, and the snapshot link once it exists. */
  readonly links: PeerLink[];
  readonly #options: PeerOptions;
  readonly #addressCandidates: AddressCandidates;
  /**
   * Identifies the run ("boot") of the peer's process from which this node last accepted a
   * connection. Null if the peer has never connected.
   */
  #lastAcceptedBoot: PeerBoot | null = null;
  #snapshotLink: PeerLink | null = null;
  #isClosed = false;

  constructor(options: PeerOptions) {
    this.#options = options;
    this.#addressCandidates = new AddressCandidates(options.addresses);
    this.messageLink = this.#createLink(false);
    this.links = [this.messageLink];
  }

  /** The address at which the peer should be reachable; null if none is known. */
  get preferredAddress(): string | null {
    return this.#addressCandidates.preferred;
  }

  /** Updates the peer's addresses, and redials if the configured one has changed. */
  updateAddresses(addresses: PeerAddresses): void {
    if (!this.#addressCandidates.updateGivenAddresses(addresses)) return;
    for (const link of this.links) link.dialNow();
  }

  /** Called when this node has checked the peer's `hello` and accepted its inbound connection. */
  onAdmitted(hello: Hello): void {
    const { advertiseAddress, incarnation, bootNumber, bootId } = hello;
    this.#lastAcceptedBoot = {
      incarnation: incarnation ?? "",
      bootNumber: bootNumber ?? 0,
      bootId,
    };
    const isNewAddress =
      advertiseAddress !== null && this.#addressCandidates.markAdvertised(advertiseAddress);
    for (const link of this.links) link.onInboundConnectionAccepted(isNewAddress);
  }

  /** Sends on the snapshot connection, which is opened on first use. */
  sendBulk(message: RaftMessage): void {
    if (this.#isClosed) return;
    if (this.#snapshotLink === null) {
      this.#snapshotLink = this.#createLink(true);
      this.links.push(this.#snapshotLink);
      this.#snapshotLink.start();
    }
    this.#snapshotLink.sendWhenConnected(message);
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
      addressCandidates: this.#addressCandidates,
      peer: id,
      currentPeerProcess: () => this.#lastAcceptedBoot,
      hello: () => helloTo(id, bulk),
      limits: bulk ? { ...limits, queueMaxBytes: bulkMaxBytes } : limits,
      events: bulk ? NO_EVENTS : events,
    });
  }
}
