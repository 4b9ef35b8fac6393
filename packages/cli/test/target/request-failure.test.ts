import assert from "node:assert/strict";
import { test } from "node:test";
import { AnswerError, RequestError } from "@quorate/client/lib";
import type { ErrorReason, RequestErrorCode } from "@quorate/wire";

import { explainFailure } from "../../src/target/request-failure.ts";

/** The advice after a request was refused until its timeout. */
async function adviceFor(code: RequestErrorCode, reason: ErrorReason | null): Promise<string> {
  const message = "… or raise --store-max-bytes";
  const outcome = "notApplied";
  const reply = { type: "ErrorReply", requestId: 1, leaderId: null, leaderAddress: null } as const;
  const refusal = new AnswerError({ ...reply, code, reason, outcome, message });
  const attempts = [{ endpoint: "n1:7001", nodeId: "n1", error: refusal }];
  const error = new RequestError(code, outcome, { message, attempts });
  const target = { endpoints: [], endpointsSource: "", cluster: null };
  return (await explainFailure({ error, target, tookMs: 1, isWrite: true })).remedies.join();
}

test("a CLI error suggests 'quorate del' only when the storage quota is exceeded", async () => {
  assert.match(await adviceFor("storageFull", "storeQuota"), /why read-only,quorate del.*if keys/u);
  assert.doesNotMatch(await adviceFor("overloaded", null), /quorate del/u);
  assert.equal(
    await adviceFor("overloaded", "tooManyLeases"),
    "quorate lease list,quorate lease revoke ID",
  );
});

test("a CLI error suggests 'quorate status' once, with or without a note", async () => {
  assert.match(await adviceFor("notUpgraded", null), /^quorate status {3}\([^,]*\)$/u);
  assert.equal(await adviceFor("notMember", null), "quorate status");
});
