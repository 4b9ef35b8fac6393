import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeferredEnvelope } from "../../src/raft/index.ts";
import { Outbox } from "../../src/raft/outbox.ts";
import { appendReply } from "../harness/hand-driven/server-under-test.ts";

function acknowledgement(
  parts: Partial<Parameters<typeof appendReply>[0]>,
  afterSequence = 1,
): DeferredEnvelope {
  return { to: "n2", message: appendReply({ term: 1, ...parts }), afterSequence };
}

/** The deferred messages that remain after coalescing, once their batches are handed out. */
function coalesce(...envelopes: readonly DeferredEnvelope[]): DeferredEnvelope[] {
  const outbox = new Outbox();
  for (const envelope of envelopes) outbox.defer(envelope);
  return outbox.takeDeferred(Number.MAX_SAFE_INTEGER);
}

test("Outbox: when several acknowledgements wait for the same disk write, only the latest is sent (Raft §5.3)", () => {
  const earlier = acknowledgement({ matchIndex: 4, round: 1 });
  const later = acknowledgement({ prevLogIndex: 4, matchIndex: 6, round: 1 });
  assert.deepEqual(coalesce(earlier, later), [later]);
});

test("Outbox: does not merge two AppendEntries replies if that would lose information (Raft §5.3, Diss. §6.4)", () => {
  const later = acknowledgement({ matchIndex: 4, round: 3 });
  const rejection = { success: false, matchIndex: 0, prevLogIndex: 9, conflictIndex: 5 };
  for (const earlier of [
    acknowledgement({ matchIndex: 5, round: 3 }),
    acknowledgement({ matchIndex: 4, round: 4 }),
    acknowledgement(rejection),
    acknowledgement({ matchIndex: 4, round: 3, term: 2 }),
    acknowledgement({ matchIndex: 4, round: 3 }, 2),
    { ...acknowledgement({ matchIndex: 4, round: 3 }), to: "n3" },
  ]) {
    assert.deepEqual(coalesce(earlier, later), [earlier, later]);
  }
});

test("Outbox: repeated replies to a server are coalesced, so a stalled disk does not grow the queue", () => {
  const refusal = { success: false, matchIndex: 0, prevLogIndex: 9, conflictIndex: 5 };
  const vote = (term: number): DeferredEnvelope => ({
    to: "n3",
    message: { type: "RequestVoteReply", term, voteGranted: true },
    afterSequence: term,
  });
  const waiting = Array.from({ length: 100 }, (_, at) => [
    acknowledgement({ ...refusal, round: at }),
    vote(at),
  ]).flat();
  assert.deepEqual(coalesce(...waiting), waiting.slice(-2));
  const other = acknowledgement({ ...refusal, prevLogIndex: 4, conflictIndex: 3, round: 100 });
  assert.deepEqual(
    coalesce(...waiting, other),
    [...waiting.slice(-2), other],
    "it has another hint",
  );
});

test("Outbox: when a message must wait for a disk write, it is sent exactly once, after that write completes", () => {
  const outbox = new Outbox();
  const [first, second] = [
    acknowledgement({ matchIndex: 1 }),
    acknowledgement({ matchIndex: 2 }, 2),
  ];
  outbox.defer(first);
  outbox.defer(second);
  assert.equal(outbox.isEmpty(0), true);
  assert.equal(outbox.isEmpty(1), false);
  assert.deepEqual(outbox.takeDeferred(1), [first]);
  assert.deepEqual(outbox.takeDeferred(1), []);
  assert.deepEqual(outbox.takeDeferred(2), [second]);
});
