import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry } from "@quorate/wire";
import type { Application } from "../../src/ports/application.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { HostedApplication } from "../../src/kv/application/hosted-application.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { KvSnapshotError } from "../../src/kv/encoding/snapshot-error.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import {
  bytes,
  loadInto,
  readAll,
  restoreInto,
  storeAt,
  StoreUnderTest,
} from "./store-under-test.ts";

/** Its state is the concatenation of all commands. */
class Journal implements Application {
  text = "";

  apply(command: Uint8Array): Uint8Array {
    this.text += Buffer.from(command).toString();
    return bytes(String(this.text.length));
  }

  save(): Uint8Array {
    return bytes(this.text);
  }

  load(state: Uint8Array): void {
    this.text = Buffer.from(state).toString();
  }
}

function storeWith(...commands: string[]): StoreUnderTest {
  const store = new StoreUnderTest(new KvStateMachine(new Journal()));
  store.apply({ kind: "upgrade", level: 2 });
  for (const command of commands) store.apply({ kind: "application", command: bytes(command) });
  return store;
}

test("application: a command returns the application's reply, and does not change the store's revision", () => {
  const store = storeWith("one ");
  const result = store.apply({ kind: "application", command: bytes("two") });
  assert.deepEqual(result, { kind: "applicationAnswer", revision: 0, answer: bytes("7") });
});

test("application: a snapshot contains the application's state as of the start of the snapshot", async () => {
  for (const length of [0, 1, 5000]) {
    const text = "x".repeat(length);
    const store = storeWith(text);
    store.put("key", "value");
    const snapshot = store.machine.snapshot();
    store.apply({ kind: "application", command: bytes("later") });
    const stream = readAll(snapshot, 100);
    const journal = new Journal();
    journal.text = "of before";
    const machine = new KvStateMachine(journal);
    await loadInto(machine, stream);
    assert.equal(journal.text, text);
    assert.equal(machine.keyCount, 1);
  }
});

test("application: a node started without the application module rejects the application's commands and snapshots", () => {
  const stream = readAll(storeWith("one").machine.snapshot());
  const plain = storeAt(2);
  plain.put("key", "value");
  assert.throws(
    () => restoreInto(plain.machine, stream),
    (error) => error instanceof KvSnapshotError && error.code === "application",
  );
  assert.equal(plain.machine.keyCount, 1);
  const command = { kind: "application", command: bytes("one") } as const;
  assert.throws(() => plain.apply(command), /start it with the application/u);
});

/** Keeps the buffers that it is given, and returns the one that it keeps. */
class Aliasing implements Application {
  state: Uint8Array = new Uint8Array(1);

  apply(command: Uint8Array): Uint8Array {
    this.state.set(command);
    command.fill(0);
    return this.state;
  }

  save(): Uint8Array {
    return this.state;
  }

  load(state: Uint8Array): void {
    this.state = new Uint8Array(state.buffer);
  }
}

test("application: the application's buffers are never shared with log entries, replies or snapshots", async () => {
  const machine = new KvStateMachine(new Aliasing());
  const envelope = { clusterTimeMs: 0, session: null };
  const entryOf = (index: number, command: KvCommand): LogEntry => ({
    index,
    term: 1,
    kind: "command",
    data: encodeCommand(command, envelope),
  });
  machine.apply(entryOf(1, { kind: "upgrade", level: 2 }));
  const command = { kind: "application", command: bytes("a") } as const;
  const entry = entryOf(2, command);
  const result = machine.apply(entry);
  const snapshot = machine.snapshot();
  machine.apply(entryOf(3, { kind: "application", command: bytes("b") }));
  assert.deepEqual(entry, entryOf(2, command));
  assert.deepEqual(result, { kind: "applicationAnswer", revision: 0, answer: bytes("a") });
  const restored = new Aliasing();
  await loadInto(new KvStateMachine(restored), readAll(snapshot));
  assert.deepEqual(restored.state, bytes("a"));
});

test("when a method of the application's state machine returns a promise or the wrong type, the application fails permanently", async () => {
  const wrongResults = [
    ["apply", () => Promise.reject(new Error("late")), /apply\(\) returned a promise/u],
    ["save", () => "text", /save\(\) returned 'text' instead of a Uint8Array/u],
    ["save", () => new Uint32Array(1), /save\(\) returned Uint32Array/u],
    ["hash", () => 7, /hash\(\) returned 7/u],
  ] as const;
  for (const [code, method, message] of wrongResults) {
    const hosted = new HostedApplication(Object.assign(new Journal(), { [code]: method }));
    assert.throws(() => hosted[code](bytes(""), { index: 1, timeMs: 1 }), {
      name: "ApplicationError",
      code,
      message,
    });
    await assert.rejects(hosted.load([], systemClock), { code });
  }
});

test("when only the leader's application implements hash(), a follower reports no state divergence", () => {
  const hashing = Object.assign(new Journal(), { hash: () => "same" });
  const stores = [hashing, new Journal()].map((one) => new StoreUnderTest(new KvStateMachine(one)));
  for (const store of stores) {
    store.apply({ kind: "upgrade", level: 2 });
    store.apply({ kind: "maintain", compactRevision: 0, check: null });
  }
  const check = stores[0]?.machine.lastCheck ?? null;
  const maintained = { kind: "maintained", revision: 0, difference: null };
  assert.deepEqual(
    stores.map((store) => store.apply({ kind: "maintain", compactRevision: 0, check })),
    [{ ...maintained, isConfirmed: true }, maintained],
  );
});
