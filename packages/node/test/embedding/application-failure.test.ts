import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { ApplicationError } from "../../src/embedding/index.ts";
import type { Member } from "./embedded-members.ts";
import {
  assertCounts,
  Counter,
  EmbeddedMembers,
  FREQUENT_SNAPSHOTS,
  LONG_TIMEOUT,
  send,
} from "./embedded-members.ts";

type Method = "apply" | "save" | "load" | "hash";
const BUG = new Error("a bug of the application");

/** Throws in the method that is named, after it has changed its state. */
class FailingCounter extends Counter {
  failsIn: Method | null = null;

  override apply(command: Uint8Array): Uint8Array {
    return this.#unless("apply", super.apply(command));
  }

  override save(): Uint8Array {
    return this.#unless("save", super.save());
  }

  override load(state: Uint8Array): void {
    super.load(state);
    this.#unless("load", null);
  }

  hash(): string {
    return this.#unless("hash", String(this.count));
  }

  #unless<Result>(method: Method, result: Result): Result {
    if (this.failsIn === method) throw BUG;
    return result;
  }
}

async function assertFailed(node: Member, method: Method): Promise<void> {
  const error = await node.failed;
  assert.ok(error instanceof ApplicationError);
  assert.deepEqual([error.code, error.cause], [method, BUG]);
  assert.equal(/at log index [1-9]/u.test(error.message), method === "apply");
  assert.equal(node.failure, error);
  await assert.rejects(node.caughtUp(), error);
  await assert.rejects(node.client.status(node.address, { timeoutMs: 200 }));
  await node.stop();
}

test("application: an exception stops only the member where it is thrown, and a restart recovers that member", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const counter = new FailingCounter();
  const settings = FREQUENT_SNAPSHOTS;
  const [a, b, first] = await members.startThree((id) => ({
    settings,
    counter: id === "c" ? counter : new FailingCounter(),
  }));
  const restart = (): Promise<Member> => members.start("c", { settings, counter });
  let c = first;
  let count = 1;
  for (const method of ["apply", "save", "hash"] as const) {
    // A command of a leader that fails has an unknown outcome.
    if (c.status().role === "leader") await a.client.moveLeader("a", LONG_TIMEOUT);
    counter.failsIn = method;
    // A follower that is sent a snapshot neither applies nor saves, so one command may not do.
    await until(`${method} to fail`, async () => {
      await send(a, 1, 3000);
      count += 1;
      return c.failure !== null;
    });
    await assertFailed(c, method);
    counter.failsIn = null;
    c = await restart();
    await assertCounts([a, b, c], count);
  }

  await c.stop();
  counter.failsIn = "load";
  await assert.rejects(restart(), { name: "ApplicationError", code: "load" });

  // The same while a leader's snapshot is installed.
  const { lastLogIndex } = a.status();
  await until("the logs to be cut", async () => {
    await send(a, 1, 3000);
    count += 1;
    return [a, b].every((node) => node.status().firstLogIndex > lastLogIndex + 2);
  });
  counter.failsIn = null;
  c = await restart();
  counter.failsIn = "load";
  await assertFailed(c, "load");
  counter.failsIn = null;
  await assertCounts([await restart()], count);
});

test("application: after apply() throws on the leader, no further command is applied or acknowledged", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const counter = new FailingCounter();
  const node = await members.start("a", { counter });
  await send(node, 1);
  counter.failsIn = "apply";
  const sent = [1, 2, 3].map(() => node.client.apply("", { timeoutMs: 500 }));
  const outcomes = (await Promise.allSettled(sent)).map(({ status }) => status);
  assert.deepEqual(outcomes, ["rejected", "rejected", "rejected"]);
  await assertFailed(node, "apply");
  assert.equal(counter.count, 2);
});

test("application: an apply() result that is not a Uint8Array fails only that request", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const counter = Object.assign(new Counter(), { apply: () => "text" });
  const node = await members.start("a", { counter });
  const refusal = { code: "invalid", outcome: "unknown", message: /did not return a Uint8Array/u };
  await assert.rejects(send(node, 1), refusal);
  await node.client.put("key", "value");
});

test("application: a node fails to start if an application method is async or missing", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  for (const method of ["apply", "save", "load", "hash"]) {
    for (const wrong of [async () => await Promise.resolve(), null]) {
      const counter = Object.assign(new Counter(), { [method]: wrong });
      const message = new RegExp(`application.${method} must be`, "u");
      await assert.rejects(members.start("a", { counter }), { name: "TypeError", message });
    }
  }
});

test("when a member's application state differs from the leader's, the mismatch is logged and shown in the status", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const logFile = (id: string): string => join(members.folder, `${id}.log`);
  const nodes = await members.startThree((id) => ({
    counter: new FailingCounter(),
    settings: { "log-file": logFile(id) },
  }));
  const [wrong, right] = nodes.filter((node) => node.status().role !== "leader");
  assert.ok(wrong !== undefined && right !== undefined);
  assert.equal(wrong.status().applicationHash, right.status().applicationHash);
  wrong.counter.apply(new Uint8Array(0));
  await send(right, 1);
  await until("the alarm", () => wrong.status().differsFrom !== null);
  await right.caughtUp();
  assert.notEqual(wrong.status().applicationHash, right.status().applicationHash);
  assert.match(readFileSync(logFile(wrong.id), "utf8"), /has diverged from/u);
  assert.equal(right.status().differsFrom, null);
});

test("a node refuses an application whose apply() has a second parameter of its own", async (t) => {
  class DryRunCounter extends Counter {
    override apply(command: Uint8Array, isDryRun: unknown = false): Uint8Array {
      return isDryRun === true ? command : super.apply(command);
    }
  }
  const members = await EmbeddedMembers.prepare(t, 1);
  await assert.rejects(members.start("a", { counter: new DryRunCounter() }), /second parameter/u);
  await members.start("a");
});
