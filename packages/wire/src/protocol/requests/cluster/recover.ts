import { asInteger, asWord, orNull } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asRecoveryPlan, asSurvivorState } from "../../codec/recovery.ts";
import type { RequestId } from "../../ids.ts";
import type { RecoveryPlan, SurvivorState } from "../../recovery.ts";
import { RECOVERY_CAPABILITY } from "../../recovery.ts";
import type { RequestDefinition } from "../definition.ts";

/** A step of `quorate recover` at one node. Each is idempotent, and durable before the reply. */
export interface RecoverRequest {
  readonly type: "Recover";
  readonly requestId: RequestId;
  /** `inspect` changes nothing. `unseal` returns a sealed node to its lineage. */
  readonly step: "inspect" | "seal" | "unseal";
  /** Required for `seal`. */
  readonly plan: RecoveryPlan | null;
}

export interface RecoverReply {
  readonly type: "RecoverReply";
  readonly requestId: RequestId;
  /** Null from a blank node. */
  readonly state: SurvivorState | null;
}

const STEPS: readonly RecoverRequest["step"][] = ["inspect", "seal", "unseal"];

export const recoverRequest: RequestDefinition<RecoverRequest, RecoverReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "root",
  effect: "write",
  capability: RECOVERY_CAPABILITY,
  request: plainCodec("Recover", 0xa0, {
    requestId: asInteger,
    step: (value, field) => asWord(value, field, STEPS),
    plan: orNull(asRecoveryPlan),
  }),
  replies: {
    RecoverReply: plainCodec("RecoverReply", 0xa8, {
      requestId: asInteger,
      state: orNull(asSurvivorState),
    }),
  },
};
