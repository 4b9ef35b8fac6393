import type { Reservation, RestorePlan, WaitingReason, WaitingStatus } from "../founding.ts";
import type { Founder, MemberAddress } from "../log-entry.ts";
import { REPLACES_MAX } from "../log-entry.ts";
import { olderObstacleFields } from "../older-texts.ts";
import {
  asAddress,
  asArray,
  asIdentifier,
  asInteger,
  asText,
  badField,
  orNull,
  TEXT_MAX_UNITS,
} from "./checks.ts";
import type { Shape } from "./shape.ts";
import { asMap, asShape, arrayOf } from "./shape.ts";

const FOUNDER: Shape<Founder> = { id: asIdentifier, incarnation: asIdentifier };
const MEMBER: Shape<MemberAddress> = { id: asIdentifier, address: asAddress };
const RESERVATION: Shape<Omit<Reservation, "restore">> = {
  ballot: asInteger,
  founders: arrayOf(FOUNDER),
};

const RESTORE: Shape<Omit<RestorePlan, "unrecordedSinceMs">> = {
  backupId: asIdentifier,
  sizeBytes: asInteger,
  revision: asInteger,
  replaces: (value, field) => asArray(value, field, asIdentifier),
  addresses: arrayOf(MEMBER),
};

const WAITING: Shape<
  Omit<WaitingStatus, "isSealed" | "needsOperator" | "acceptsUnrecorded" | "memoryLimitBytes">
> = {
  reason: asReason,
  text: (value, field) => asText(value, field, TEXT_MAX_UNITS),
  name: asIdentifier,
  initialCluster: arrayOf(MEMBER),
  reservation: orNull((value, field) => ({
    ...asShape(value, field, RESERVATION),
    ...asRestore(asMap(value, field)["restore"], `${field}.restore`),
  })),
};

export function asWaitingStatus(value: unknown, field: string): WaitingStatus {
  const isSealed = asMap(value, field)["isSealed"] === true;
  const acceptsUnrecorded = asMap(value, field)["acceptsUnrecorded"] === true;
  const limitBytes = asMap(value, field)["memoryLimitBytes"];
  const needsOperator = asMap(value, field)["needsOperator"];
  const status = asShape(value, field, WAITING);
  return {
    ...status,
    ...(typeof needsOperator === "boolean" ? { needsOperator } : olderObstacleFields(status.text)),
    ...(isSealed ? { isSealed } : {}),
    ...(acceptsUnrecorded ? { acceptsUnrecorded } : {}),
    ...(limitBytes === undefined
      ? {}
      : { memoryLimitBytes: asInteger(limitBytes, `${field}.memoryLimitBytes`) }),
  };
}

/** The optional `restore` of a reservation, to spread into it. */
export function asRestore(value: unknown, field: string): Pick<Reservation, "restore"> {
  if (value === undefined || value === null) return {};
  const restore = asShape(value, field, RESTORE);
  if (restore.replaces.length > REPLACES_MAX) {
    throw badField(`${field}.replaces`, `a list of at most ${REPLACES_MAX} origins`);
  }
  const since = asMap(value, field)["unrecordedSinceMs"];
  if (since === undefined) return { restore };
  return {
    restore: { ...restore, unrecordedSinceMs: asInteger(since, `${field}.unrecordedSinceMs`) },
  };
}

/** A reason from a later release must not look like readiness for `init`. */
function asReason(value: unknown, field: string): WaitingReason {
  const reason = asIdentifier(value, field);
  return reason === "init" || reason === "quorum" ? reason : "admission";
}
