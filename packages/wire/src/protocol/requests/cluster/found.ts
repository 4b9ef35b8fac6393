import { asInteger, asWord } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { asFounders, foundersToFields } from "../../codec/configuration.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asRestore } from "../../codec/waiting-status.ts";
import type { Reservation } from "../../founding.ts";
import { FOUNDING_CAPABILITY } from "../../founding.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** A step of `quorate init` at one blank node. Both steps are durable before the reply. */
export interface FoundRequest extends Reservation {
  readonly type: "Found";
  readonly requestId: RequestId;
  /**
   * `create` may be sent only once every founder has accepted `reserve` with this ballot and, in a
   * restore, has prepared its first state.
   */
  readonly step: "reserve" | "create";
}

export interface FoundReply {
  readonly type: "FoundReply";
  readonly requestId: RequestId;
}

const STEPS: readonly FoundRequest["step"][] = ["reserve", "create"];

/** Fields: requestId, step, ballot, founders (arrays of id and incarnation, sorted by id), restore (a map). */
const foundCodec: Codec<FoundRequest> = {
  code: 0x80,
  toFields: (m, code) => [
    code,
    m.requestId,
    m.step,
    m.ballot,
    foundersToFields(m.founders),
    ...(m.restore === undefined ? [] : [m.restore]),
  ],
  fromFields: (fields) => ({
    type: "Found",
    requestId: asInteger(fields[1], "Found.requestId"),
    step: asWord(fields[2], "Found.step", STEPS),
    ballot: asInteger(fields[3], "Found.ballot"),
    founders: asFounders(fields[4], "Found.founders"),
    ...asRestore(fields[5], "Found.restore"),
  }),
};

export const foundRequest: RequestDefinition<FoundRequest, FoundReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "root",
  effect: "write",
  capability: FOUNDING_CAPABILITY,
  request: foundCodec,
  replies: { FoundReply: plainCodec("FoundReply", 0x88, { requestId: asInteger }) },
};
