import type { AimedFault, DiskFault, Gate, WeakLink } from "../../aimed-fault.ts";
import { GATED_CLIENT_MESSAGES, GATED_PEER_MESSAGES } from "../../aimed-fault.ts";
import {
  asIdentifierOrNull,
  asInteger,
  asIntegerOrNull,
  asMeasure,
  asWord,
  orNull,
} from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asMap, asShape, type Shape } from "../../codec/shape.ts";
import { LAB_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import { LINK_FAULT } from "./set-faults.ts";

/**
 * Injects a fault into the node, replacing any fault on the same link, disk or messages. The node
 * must have been started with `--allow-faults`.
 */
export interface AimFaultRequest {
  readonly type: "AimFault";
  readonly requestId: RequestId;
  /** Null removes all aimed faults. */
  readonly fault: AimedFault | null;
  /** The fault expires after this time, at most `FAULTS_TTL_MAX_MS`. 0 removes it now. */
  readonly ttlMs: number;
}

export interface AimFaultReply {
  readonly type: "AimFaultReply";
  readonly requestId: RequestId;
}

const WEAK_LINK: Shape<WeakLink> = { kind: () => "link", ...LINK_FAULT, jitterMs: asMeasure };

const DISK_FAULT: Shape<DiskFault> = {
  kind: () => "disk",
  trouble: (value, field) => asWord(value, field, ["slow", "full", "failing"]),
  delayMs: asMeasure,
};

const GATE: Shape<Gate> = {
  kind: () => "gate",
  action: (value, field) => asWord(value, field, ["hold", "drop", "crash"]),
  direction: LINK_FAULT.direction,
  message: (value, field) =>
    asWord(value, field, [...GATED_PEER_MESSAGES, ...GATED_CLIENT_MESSAGES]),
  peer: asIdentifierOrNull,
  index: asIntegerOrNull,
  commit: asIntegerOrNull,
  term: asIntegerOrNull,
};

/** A map with the fields of its `kind`. */
export function asAimedFault(value: unknown, field: string): AimedFault {
  switch (asWord(asMap(value, field)["kind"], `${field}.kind`, ["link", "disk", "gate"])) {
    case "link":
      return asShape(value, field, WEAK_LINK);
    case "disk":
      return asShape(value, field, DISK_FAULT);
    case "gate":
      return asShape(value, field, GATE);
  }
}

export const aimFaultRequest: RequestDefinition<AimFaultRequest, AimFaultReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "faults",
  effect: "read",
  capability: LAB_CAPABILITY,
  request: plainCodec("AimFault", 0x5a, {
    requestId: asInteger,
    fault: orNull(asAimedFault),
    ttlMs: asMeasure,
  }),
  replies: { AimFaultReply: plainCodec("AimFaultReply", 0x6a, { requestId: asInteger }) },
};
