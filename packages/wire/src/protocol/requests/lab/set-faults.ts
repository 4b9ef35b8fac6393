import {
  asArray,
  asFraction,
  asIdentifier,
  asInteger,
  asMeasure,
  asWord,
} from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { Shape } from "../../codec/shape.ts";
import { asShape } from "../../codec/shape.ts";
import type { NodeId, RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * An injected fault on a node's link to one peer, which simulates a partition or a slow network.
 */
export interface LinkFault {
  readonly peer: NodeId;
  /**
   * `to`: messages that the node sends to the peer. `from`: those that it receives from the peer.
   */
  readonly direction: "to" | "from";
  /**
   * Fraction of messages dropped, from 0 to 1. At 1 the link is cut, and new connections fail too.
   */
  readonly dropRate: number;
  /** Delay of the remaining messages, in ms. */
  readonly delayMs: number;
}

/**
 * Replaces the node's link faults with `rules`. An empty list heals all links. The node must have
 * been started with `--allow-faults`.
 */
export interface SetFaultsRequest {
  readonly type: "SetFaults";
  readonly requestId: RequestId;
  /** At most one per peer and direction. */
  readonly rules: readonly LinkFault[];
  /** The rules expire after this time, which must be above 0 and at most `FAULTS_TTL_MAX_MS`. */
  readonly ttlMs: number;
}

/** The link faults that are now in effect. */
export interface SetFaultsReply {
  readonly type: "SetFaultsReply";
  readonly requestId: RequestId;
  readonly rules: readonly LinkFault[];
  /** Time until the rules expire, or 0 if there are none. */
  readonly ttlMs: number;
}

const DIRECTIONS: readonly LinkFault["direction"][] = ["to", "from"];

export const LINK_FAULT: Shape<LinkFault> = {
  peer: asIdentifier,
  direction: (value, field) => asWord(value, field, DIRECTIONS),
  dropRate: asFraction,
  delayMs: asMeasure,
};

/** A list of faults: each is a map. */
export function asLinkFaults(value: unknown, field: string): LinkFault[] {
  return asArray(value, field, (element) => asShape(element, field, LINK_FAULT));
}

export const setFaultsRequest: RequestDefinition<SetFaultsRequest, SetFaultsReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "faults",
  effect: "read",
  request: plainCodec("SetFaults", 0x2b, {
    requestId: asInteger,
    rules: asLinkFaults,
    ttlMs: asMeasure,
  }),
  replies: {
    SetFaultsReply: plainCodec("SetFaultsReply", 0x37, {
      requestId: asInteger,
      rules: asLinkFaults,
      ttlMs: asMeasure,
    }),
  },
};
