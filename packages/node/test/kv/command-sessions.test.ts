import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import type { Application, CommandContext } from "../../src/ports/application.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { STAMP_TIME_MAX_MS } from "../../src/kv/primitives/stamp.ts";
import { REPLIES_MAX_BYTES, REPLY_MAX_BYTES } from "../../src/kv/state/reply-cache.ts";
import { bytes, readAll, loadInto, StoreUnderTest } from "./store-under-test.ts";

/** The index of the entry that opens it. */
const SESSION = 2;
const TTL_MS = 1000;

/** Replies with as many copies of its count as the command asks for. */
class Tally implements Application {
  count = 0;

  apply(command: Uint8Array): Uint8Array {
    return new Uint8Array(Number(Buffer.from(command).toString())).fill(++this.count);
  }

  save(): Uint8Array {
    return Uint8Array.of(this.count);
  }

  load([count = 0]: Uint8Array): void {
    this.count = count;
  }
}

class Member extends StoreUnderTest {
  readonly tally: Tally;

  constructor(level = 9, tally = new Tally()) {
    super(new KvStateMachine(tally));
    this.tally = tally;
    this.apply({ kind: "upgrade", level });
    this.apply({ kind: "openSession", ttlMs: TTL_MS });
  }

  send(serial: number, replyBytes = 1, ackedBelow = 1, atMs = 0): KvResult {
    const session = { sessionId: SESSION, serial, ackedBelow };
    return this.apply({ kind: "application", command: bytes(`${replyBytes}`) }, { session, atMs });
  }
}

function replyOf(result: KvResult): Uint8Array | string {
  return result.kind === "applicationAnswer" ? result.answer : result.kind;
}

test("application commands: a retry gets the original reply, even after a restore from a snapshot", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = new SeededRandom(`seed ${seed}`);
    let member = new Member();
    const replies = new Map<number, Uint8Array>();
    for (let step = 0, ackedBelow = 1; step < 60; step++) {
      if (replies.has(ackedBelow) && random.chance(0.5)) ackedBelow += 1;
      const [serial, size] = [ackedBelow + random.below(4), random.pick([0, 1, 300])];
      if (!replies.has(serial)) replies.set(serial, new Uint8Array(size).fill(replies.size + 1));
      const snapshot = random.chance(0.3) ? member.machine.snapshot() : null;
      assert.deepEqual(replyOf(member.send(serial, size, ackedBelow)), replies.get(serial));
      assert.equal(member.tally.count, replies.size);
      if (snapshot === null) continue;
      const copy = new Member();
      await loadInto(copy.machine, readAll(snapshot, random.pick([1, 100, 4096])));
      copy.index = member.index - 1;
      assert.deepEqual(replyOf(copy.send(serial, size, ackedBelow)), replies.get(serial));
      assert.equal(copy.machine.stateHash(), member.machine.stateHash());
      assert.equal(copy.machine.replyBytes, member.machine.replyBytes);
      member = copy;
    }
  }
});

test("application commands: a retried command does not run twice, even if its original reply is not in the cache", async () => {
  const member = new Member();
  assert.equal(replyOf(member.send(1, REPLY_MAX_BYTES + 1)).length, REPLY_MAX_BYTES + 1);
  assert.equal(replyOf(member.send(1)), "commandApplied");
  for (let serial = 2; serial <= 17; serial++) member.send(serial, REPLY_MAX_BYTES);
  assert.ok(member.machine.replyBytes <= REPLIES_MAX_BYTES);
  const copy = new Member();
  await loadInto(copy.machine, readAll(member.machine.snapshot(), REPLY_MAX_BYTES));
  copy.index = member.index;
  for (const one of [member, copy]) {
    assert.equal(replyOf(one.send(2)), "commandApplied");
    assert.deepEqual(replyOf(one.send(3)), new Uint8Array(REPLY_MAX_BYTES).fill(3));
    assert.equal(one.tally.count, 17);
  }
});

test("application commands: a cached reply is freed when the client acknowledges it or the session ends", () => {
  const session = { sessionId: SESSION, serial: 9, ackedBelow: 9 };
  const ends: [string, (member: Member) => unknown][] = [
    ["serialDropped", (member) => member.apply({ kind: "delete", key: bytes("k") }, { session })],
    ["sessionExpired", (member) => member.apply({ kind: "closeSession", sessionId: SESSION })],
    ["sessionExpired", (member) => member.send(2, 1, 1, TTL_MS + 1)],
  ];
  for (const [late, end] of ends) {
    const member = new Member();
    member.send(1);
    end(member);
    assert.deepEqual(
      [member.send(1).kind, member.tally.count, member.machine.replyBytes],
      [late, 1, 0],
    );
  }
});

test("application commands: the state hash does not depend on cached replies", () => {
  const mute = Object.assign(new Tally(), { apply: () => null as never });
  const members = [new Member(), new Member(9, mute)];
  for (const member of members) member.send(1);
  assert.equal(members[0]?.machine.stateHash(), members[1]?.machine.stateHash());
});

test("application commands: before store format version 9, retries are not deduplicated, as in release 0.3.0", () => {
  const member = new Member(8);
  const before = member.machine.stateHash();
  member.send(1);
  member.send(1);
  assert.deepEqual(
    [member.tally.count, member.machine.replyBytes, member.machine.stateHash()],
    [2, 0, before],
  );
});

test("application commands: apply() is given each entry's index and timestamp, and out-of-range timestamps are clamped", () => {
  const seen: CommandContext[] = [];
  const machine = new KvStateMachine({
    apply: (command, { index, timeMs }) => {
      seen.push({ index, timeMs });
      return command;
    },
    save: () => bytes(""),
    load: () => undefined,
  });
  new StoreUnderTest(machine).apply({ kind: "upgrade", level: 9 });
  for (const [at, proposedAtMs] of [null, 1e15, -5, 1.8e12].entries()) {
    const envelope = {
      clusterTimeMs: 7,
      session: null,
      ...(proposedAtMs === null ? {} : { proposedAtMs }),
    };
    const data = encodeCommand({ kind: "application", command: bytes("") }, envelope);
    machine.apply({ index: 10 + at, term: 1, kind: "command", data });
  }
  assert.deepEqual(
    seen,
    [0, STAMP_TIME_MAX_MS, 1, 1.8e12].map((timeMs, at) => ({ index: 10 + at, timeMs })),
  );
});
