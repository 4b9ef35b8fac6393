import type { MemberAddress } from "../log-entry.ts";
import type { TermRun } from "../node-status.ts";
import type {
  PlannedSurvivor,
  RecoveryPlan,
  SurvivorLog,
  SurvivorPhase,
  SurvivorState,
} from "../recovery.ts";
import {
  asAddress,
  asArray,
  asBoolean,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
  asIntegerOrNull,
  asWord,
  orNull,
} from "./checks.ts";
import type { Shape } from "./shape.ts";
import { asMap, asShape, arrayOf } from "./shape.ts";

const PHASES: readonly SurvivorPhase[] = [
  "leader",
  "member",
  "retired",
  "sealing",
  "sealed",
  "reserved",
];

const PLANNED: Shape<PlannedSurvivor> = {
  id: asIdentifier,
  incarnation: asIdentifier,
  lastLogIndex: asInteger,
  lastLogTerm: asInteger,
  name: asIdentifier,
  address: asAddress,
};

const LOG: Shape<SurvivorLog> = {
  ...PLANNED,
  origin: asIdentifierOrNull,
  replaces: asIdentifiers,
  commitIndex: asInteger,
  commitTerm: asInteger,
  revision: asInteger,
  logTail: arrayOf<TermRun>({ term: asInteger, count: asInteger }),
  damagedUpTo: asIntegerOrNull,
  voters: asIdentifiers,
  votersOutgoing: asIdentifiers,
  members: arrayOf<MemberAddress>({ id: asIdentifier, address: asAddress }),
};

const PLAN: Shape<RecoveryPlan> = {
  id: asIdentifier,
  survivors: arrayOf(PLANNED),
  lost: asIdentifiers,
};

const STATE: Shape<Omit<SurvivorState, "isExcluded">> = {
  phase: (value, field) => asWord(value, field, PHASES),
  log: (value, field) => asShape(value, field, LOG),
  connected: asIdentifiers,
  plan: orNull(asRecoveryPlan),
};

export function asRecoveryPlan(value: unknown, field: string): RecoveryPlan {
  return asShape(value, field, PLAN);
}

export function asSurvivorState(value: unknown, field: string): SurvivorState {
  const isExcluded = asBoolean(asMap(value, field)["isExcluded"] ?? false, `${field}.isExcluded`);
  return { ...asShape(value, field, STATE), ...(isExcluded ? { isExcluded } : {}) };
}

function asIdentifiers(value: unknown, field: string): string[] {
  return asArray(value, field, asIdentifier);
}
