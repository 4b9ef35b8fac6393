/* The messages of `quorate recover`, for arbitraries.ts. */
import * as fc from "fast-check";

import type { MessageOf, RecoveryPlan, SurvivorState } from "../src/index.ts";
import {
  address,
  bytes,
  identifier,
  integer,
  message,
  orNull,
  record,
} from "./arbitrary-values.ts";

const few = { maxLength: 3 };
const ids = fc.array(identifier, few);

const planned = {
  id: identifier,
  incarnation: identifier,
  lastLogIndex: integer,
  lastLogTerm: integer,
  name: identifier,
  address,
};

const recoveryPlan: fc.Arbitrary<RecoveryPlan> = record({
  id: identifier,
  survivors: fc.array(record(planned), few),
  lost: ids,
});

const survivorState: fc.Arbitrary<SurvivorState> = record<SurvivorState>({
  phase: fc.constantFrom("leader", "member", "retired", "sealing", "sealed", "reserved"),
  log: record({
    ...planned,
    origin: orNull(identifier),
    replaces: ids,
    commitIndex: integer,
    commitTerm: integer,
    revision: integer,
    logTail: fc.array(record({ term: integer, count: integer }), few),
    damagedUpTo: orNull(integer),
    voters: ids,
    votersOutgoing: ids,
    members: fc.array(record({ id: identifier, address }), few),
  }),
  connected: ids,
  plan: orNull(recoveryPlan),
});

type Recovery = "Recover" | "RecoverReply" | "ReadCopy" | "CopyReply";

export const recoveryMessages: { [T in Recovery]: fc.Arbitrary<MessageOf<T>> } = {
  Recover: message("Recover", {
    requestId: integer,
    step: fc.constantFrom("inspect", "seal", "unseal"),
    plan: orNull(recoveryPlan),
  }),
  RecoverReply: message("RecoverReply", { requestId: integer, state: orNull(survivorState) }),
  ReadCopy: message("ReadCopy", { requestId: integer, offset: integer }),
  CopyReply: message("CopyReply", {
    requestId: integer,
    sizeBytes: orNull(integer),
    workedBytes: integer,
    data: bytes(),
  }),
};
