import assert from "node:assert/strict";
import { test } from "node:test";
import { expandGuardedWrite } from "@quorate/wire";
import { decodeCommand, encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";

const [key, value] = [Buffer.from("k"), Buffer.from("v")];
const STEPS = { clusterTimeMs: 1, session: null };
const GUARDED = { ...STEPS, allowsCompactCasEncoding: true };

function putIf(operand: number, lease: string | null = null) {
  const transaction = expandGuardedWrite({ flags: 64 + 3, operand, lease, key, value });
  return { kind: "txn", transaction: transaction ?? assert.fail() } as const;
}

test("conditional writes: the compact log encoding has a fixed byte layout, and decoding rejects truncated or oversized fields", () => {
  const data = Buffer.from(encodeCommand(putIf(7, "100000002"), GUARDED));
  const layout = "030104 0000000000000001 0043 0001 0000000000000007 0000000100000002 6b 76";
  assert.equal(data.toString("hex"), layout.replaceAll(" ", ""));
  assert.deepEqual(decodeCommand(data), { ...putIf(7, "100000002"), ...STEPS });
  for (let length = 0; length < data.length - value.length; length++) {
    assert.equal(decodeCommand(data.subarray(0, length)).kind, "invalid");
  }
  // The kind, the flags, the key's length and the operand.
  for (const at of [1, 11, 13, 15]) assert.equal(decodeCommand(data.with(at, 8)).kind, "invalid");
});

test("a conditional write is applied only once, even if its retry uses a different log encoding", () => {
  for (const envelopes of [
    [STEPS, GUARDED],
    [GUARDED, STEPS],
  ]) {
    const store = new KvStateMachine();
    let index = 0;
    const apply = (...command: Parameters<typeof encodeCommand>) =>
      store.apply({ index: ++index, term: 1, kind: "command", data: encodeCommand(...command) });
    apply({ kind: "upgrade", level: 10 });
    apply({ kind: "openSession", ttlMs: 60_000 });
    const session = { sessionId: index, serial: 1, ackedBelow: 1 };
    const [first, retry] = envelopes.map((envelope) => apply(putIf(0), { ...envelope, session }));
    assert.ok(first?.kind === "txnAnswer" && first.answer.succeeded);
    assert.deepEqual(retry, first);
    assert.equal(store.revision, 1);
  }
});
