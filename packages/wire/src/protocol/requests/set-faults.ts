import {
  asArray,
  asFraction,
  asIdentifier,
  asInteger,
  asMeasure,
  asWord,
} from "../codec/checks.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import type { Shape } from "../codec/shape.ts";
import { asShape } from "../codec/shape.ts";
import type { NodeId, RequestId } from "../ids.ts";
import type { RequestDefinition } from "./definition.ts";

/** What a node does to its messages with one peer, so that a cut or slow line can be tried out. */
export interface LinkFault {
  readonly peer: NodeId;
  /** `to`: messages that the node sends to the peer. `from`: those that it receives of it. */
  readonly direction: "to" | "from";
  /** Part of them that is lost, 0 to 1. At 1 the line is cut: no new connection comes about. */
  readonly dropRate: number;
  /** What is not lost comes later by this, in ms. */
  readonly delayMs: number;
}

/**
 * Puts `rules` in the place of all faults of the node's lines; none of them: all is well again.
 * Only a node that was started with `--allow-faults` does so.
 */
export interface SetFaultsRequest {
  readonly type: "SetFaults";
  readonly requestId: RequestId;
  /** At most one for each peer and direction. */
  readonly rules: readonly LinkFault[];
  /** The rules end by themselves after this: above 0 and at most `FAULTS_TTL_MAX_MS`. */
  readonly ttlMs: number;
}

/** The faults of the node's lines are these now. */
export interface SetFaultsReply {
  readonly type: "SetFaultsReply";
  readonly requestId: RequestId;
  readonly rules: readonly LinkFault[];
  /** They end by themselves after this; 0 where there are none. */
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
  permission: "administer",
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
