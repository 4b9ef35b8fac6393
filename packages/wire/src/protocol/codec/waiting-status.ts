import type { Reservation, WaitingReason, WaitingStatus } from "../founding.ts";
import type { Founder, MemberAddress } from "../log-entry.ts";
import type { Check } from "./checks.ts";
import {
  asAddress,
  asArray,
  asIdentifier,
  asInteger,
  asText,
  orNull,
  TEXT_MAX_UNITS,
} from "./checks.ts";
import type { Shape } from "./shape.ts";
import { asShape } from "./shape.ts";

const FOUNDER: Shape<Founder> = { id: asIdentifier, incarnation: asIdentifier };
const MEMBER: Shape<MemberAddress> = { id: asIdentifier, address: asAddress };
const RESERVATION: Shape<Reservation> = { ballot: asInteger, founders: listOf(FOUNDER) };

const WAITING: Shape<WaitingStatus> = {
  reason: asReason,
  text: (value, field) => asText(value, field, TEXT_MAX_UNITS),
  name: asIdentifier,
  initialCluster: listOf(MEMBER),
  reservation: orNull((value, field) => asShape(value, field, RESERVATION)),
};

export function asWaitingStatus(value: unknown, field: string): WaitingStatus {
  return asShape(value, field, WAITING);
}

/** A reason from a later release must not look like readiness for `init`. */
function asReason(value: unknown, field: string): WaitingReason {
  const reason = asIdentifier(value, field);
  return reason === "init" || reason === "quorum" ? reason : "admission";
}

function listOf<T>(shape: Shape<T>): Check<T[]> {
  return (value, field) => asArray(value, field, (element) => asShape(element, field, shape));
}
