import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import type { RequestRouter } from "../../src/service/request-router.ts";
import { writableTestNode } from "../server/test-node.ts";
import { contextOf } from "./context-of.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type { ProposalOutcome } from "../../src/driver/driver-outcomes.ts";
import { viewOf } from "../model/checkers/view-of.ts";

/** A leader whose proposals all end with `outcome`. */
function routerOf(outcome: ProposalOutcome<KvResult>): RequestRouter {
  const view = viewOf({ role: "leader", currentTerm: 3 });
  return writableTestNode({ view: () => view, driver: { propose: (_data, done) => done(outcome) } })
    .router;
}

/** The reply to a put whose proposal ends with `outcome`. */
function replyTo(outcome: ProposalOutcome<KvResult>): ClientReply | undefined {
  const router = routerOf(outcome);
  const replies: ClientReply[] = [];
  const write = { key: new Uint8Array(1), value: new Uint8Array(1) };
  const put = { ...write, ifRevision: null, session: null };
  router.handle({ type: "Put", requestId: 7, ...put }, (reply) => replies.push(reply), contextOf());
  assert.equal(replies.length, 1);
  return replies[0];
}

// Rules: 27
test("RequestRouter: a write that may still be applied is reported with the outcome 'unknown', never 'notApplied'", () => {
  for (const code of ["leadershipLost", "stopping"] as const) {
    const reply = replyTo({ kind: "unknown", code, leaderId: null });
    assert.ok(reply?.type === "ErrorReply");
    assert.deepEqual([reply.requestId, reply.code, reply.outcome], [7, code, "unknown"]);
  }
});

test("RequestRouter: a dropped proposal is reported as not applied, with the leader's address", () => {
  const reply = replyTo({ kind: "notApplied", code: "proposalDropped", leaderId: "n2" });
  assert.ok(reply?.type === "ErrorReply");
  assert.deepEqual([reply.code, reply.outcome], ["proposalDropped", "notApplied"]);
  assert.deepEqual([reply.leaderId, reply.leaderAddress], ["n2", "n2:1"]);
});

test("RequestRouter: a stopping server refuses new writes and leadership transfers", () => {
  const router = routerOf({ kind: "unknown", code: "leadershipLost", leaderId: null });
  router.beginStop();
  const session = { ifRevision: null, session: null };
  const put = { key: new Uint8Array(1), value: new Uint8Array(1), ...session };
  const replies: ClientReply[] = [];
  for (const request of [
    { type: "Put", requestId: 1, ...put },
    { type: "MoveLeader", requestId: 2, target: null },
    { type: "MoveLeader", requestId: 3, target: "n2" },
  ] as const) {
    router.handle(request, (reply) => replies.push(reply), contextOf());
  }
  assert.deepEqual(
    replies.map((reply) => reply.type === "ErrorReply" && [reply.code, reply.outcome]),
    Array.from({ length: 3 }, () => ["stopping", "notApplied"]),
  );
});
