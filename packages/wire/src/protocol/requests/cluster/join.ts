import {
  asAddress,
  asBoolean,
  asIdentifier,
  asInteger,
  asText,
  asWord,
  TEXT_MAX_UNITS,
} from "../../codec/checks.ts";
import { withoutDefaults } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { FOUNDING_CAPABILITY } from "../../founding.ts";
import type { NodeId, RequestId } from "../../ids.ts";
import { olderObstacleFields } from "../../older-texts.ts";
import type { RequestDefinition } from "../definition.ts";

/** A node asks the leader for the next step towards membership. It repeats this until it is done. */
export interface JoinRequest {
  readonly type: "Join";
  readonly requestId: RequestId;
  /** The node's name with its suffix. */
  readonly id: NodeId;
  readonly address: string;
  /** Whether it may replace a silent member of the same name. */
  readonly mayReplace: boolean;
  /** What the reply that admitted it said. False until then. */
  readonly staysLearner: boolean;
}

/**
 * `waiting`: it is not a member. `admitted`: it is a learner, and steps remain. `done`: none remain.
 * `retired`: its id was removed.
 */
export type JoinState = "waiting" | "admitted" | "done" | "retired";

export interface JoinReply {
  readonly type: "JoinReply";
  readonly requestId: RequestId;
  readonly state: JoinState;
  /** It takes the place of a learner that was not meant to vote. */
  readonly staysLearner: boolean;
  /** What holds it up, for the operator. Empty if nothing does. */
  readonly obstacle: string;
  /** The obstacle stays until an operator acts. Absent means false. */
  readonly needsOperator?: boolean;
}

const STATES: readonly JoinState[] = ["waiting", "admitted", "done", "retired"];

const REPLY = plainCodec<Omit<JoinReply, "needsOperator">>("JoinReply", 0x89, {
  requestId: asInteger,
  state: (value, field) => asWord(value, field, STATES),
  staysLearner: asBoolean,
  obstacle: (value, field) => asText(value, field, TEXT_MAX_UNITS),
});

export const joinRequest: RequestDefinition<JoinRequest, JoinReply, "anyMember"> = {
  // Only the leader serves it, but it is never forwarded: the leader must see the certificate.
  answeredBy: "anyMember",
  permission: "node",
  effect: "write",
  capability: FOUNDING_CAPABILITY,
  request: plainCodec("Join", 0x81, {
    requestId: asInteger,
    id: asIdentifier,
    address: asAddress,
    mayReplace: asBoolean,
    staysLearner: asBoolean,
  }),
  replies: {
    JoinReply: {
      code: REPLY.code,
      toFields: (m, code) =>
        withoutDefaults([...REPLY.toFields(m, code), m.needsOperator], [undefined]),
      fromFields: (fields) => {
        const reply = REPLY.fromFields(fields);
        const needsOperator = fields[5];
        if (typeof needsOperator === "boolean") return { ...reply, needsOperator };
        return { ...reply, ...olderObstacleFields(reply.obstacle) };
      },
    },
  },
};
