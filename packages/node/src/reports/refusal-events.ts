import type { HelloRefused, NodeId } from "@quorate/wire";
import { isFromCopy } from "../transport/copy-refusal.ts";
import type { Telemetry } from "./telemetry.ts";

/** Maximum number of peers whose last rejection is remembered. */
const PEERS_MAX = 64;

/**
 * Rejections that only an operator can resolve. Others may be transient: for example, a peer that
 * is rejected as a non-member may be about to be added.
 */
const PERMANENT: readonly HelloRefused["code"][] = [
  "otherHistory",
  "wrongCluster",
  "protocolVersion",
];

/** Reports rejected peer handshakes, with their remedy. */
export class RefusalEvents {
  readonly #telemetry: Telemetry;
  /** The last rejection reported for each connecting peer, oldest first. */
  readonly #lastRejections = new Map<string, string>();

  constructor(telemetry: Telemetry) {
    this.#telemetry = telemetry;
  }

  /**
   * Reports that `peer` refused this node's connection. If `isFromCopy`, the problem is the peer's
   * own: it runs on a copied data directory, and is therefore excluded from Raft.
   */
  refusedBy(peer: NodeId, refusal: HelloRefused): void {
    const what = isFromCopy(refusal) ? `found that ${peer} is excluded` : `was refused by ${peer}`;
    this.#report(peer, what, refusal);
  }

  /** This node connected to `peer`, and rejected the server that replied. */
  refusesOutbound(peer: NodeId, refusal: HelloRefused): void {
    this.#report(peer, `refused the handshake reply of ${peer}`, refusal);
  }

  /** `peer` connected and was rejected. It keeps retrying, so each reason is reported once. */
  refusesInbound(
    peer: NodeId,
    refusal: HelloRefused,
    isPermanent: boolean = PERMANENT.includes(refusal.code) || refusal.isCopy === true,
  ): void {
    if (!isPermanent || this.#lastRejections.get(peer) === refusal.message) return;
    this.#lastRejections.delete(peer);
    this.#lastRejections.set(peer, refusal.message);
    for (const oldest of this.#lastRejections.keys()) {
      if (this.#lastRejections.size <= PEERS_MAX) break;
      this.#lastRejections.delete(oldest);
    }
    this.#report(peer, `refused a connection from ${peer}`, refusal);
  }

  #report(peer: NodeId, what: string, { code, message, remedy }: HelloRefused): void {
    this.#telemetry.emit({
      kind: "peerRefused",
      severity: "bad",
      text: `${what}: ${message}; ${remedy}`,
      details: { peer, code },
    });
  }
}
