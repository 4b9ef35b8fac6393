import { asBoolean, asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { LARGE_REVISIONS_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** Asks the leader to enable the newest data format, although the cluster holds upgrades. */
export interface FinishUpgradeRequest {
  readonly type: "FinishUpgrade";
  readonly requestId: RequestId;
  /** Only check that it is possible. */
  readonly dryRun: boolean;
}

/** The two formats are equal if there was nothing to finish. */
export interface FinishUpgradeReply {
  readonly type: "FinishUpgradeReply";
  readonly requestId: RequestId;
  readonly previousFormat: number;
  /** The format that is enabled now, or would be without `dryRun`. */
  readonly format: number;
}

export const finishUpgradeRequest: RequestDefinition<
  FinishUpgradeRequest,
  FinishUpgradeReply,
  "leader"
> = {
  answeredBy: "leader",
  permission: "operate",
  effect: "write",
  // Both came in one release, and a hello has room for only one more capability.
  capability: LARGE_REVISIONS_CAPABILITY,
  request: plainCodec("FinishUpgrade", 0xb0, { requestId: asInteger, dryRun: asBoolean }),
  replies: {
    FinishUpgradeReply: plainCodec("FinishUpgradeReply", 0xb8, {
      requestId: asInteger,
      previousFormat: asInteger,
      format: asInteger,
    }),
  },
};
