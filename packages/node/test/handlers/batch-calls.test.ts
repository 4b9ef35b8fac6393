import assert from "node:assert/strict";
import { test } from "node:test";
import { defineStateMachine } from "@quorate/client/lib";
import { readReplyValue, stateMachineCodeOf } from "@quorate/wire";
import { decodeState } from "../../src/handlers/object-state/effects.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { BatchRunner } from "../../src/handlers/calls/batch-runner.ts";
import type { CallBatch } from "../../src/handlers/messages/call-batch.ts";
import { decodeOutcome } from "../../src/kv/machine/outcome.ts";
import { StateJournal } from "../../src/kv/machine/state-journal.ts";

const createState = () => ({ list: [1, 2, 3], set: new Set([1]), map: new Map([[1, "a"]]) });
type State = ReturnType<typeof createState>;

function batchOf(image: Uint8Array, names: readonly string[]): CallBatch {
  const calls = names.map((name) => Buffer.from(name));
  const commands = {
    index: 7,
    timeMs: 1,
    outcomeMaxBytes: Infinity,
    room: { kind: "free" } as const,
  };
  return { kind: "command", image, effects: NO_EFFECTS, calls, timeoutMs: 1000, commands };
}

/** Returns the replies, and the state that the logged effects lead to. */
function runBatch(handler: (state: State, index: number) => unknown, count = 1) {
  const instance = defineStateMachine(createState()).command("run", (state, _, { index }) =>
    handler(state, index),
  )();
  const runner = new BatchRunner(stateMachineCodeOf(instance) ?? assert.fail());
  const journal = new StateJournal(instance.save());
  const result = runner.run(
    batchOf(
      instance.save(),
      Array.from({ length: count }, () => "run"),
    ),
  );
  assert.ok(result.kind === "ran");
  const outcomes = result.results.map((outcome) => decodeOutcome(outcome));
  for (const { effects } of outcomes) journal.append(effects);
  return {
    replies: outcomes.map(({ reply }) => readReplyValue(reply)),
    state: decodeState(journal.state)[1],
  };
}

/** For methods that are newer than the compiler's library. */
function callMethod(target: object, name: string, ...args: unknown[]): unknown {
  return Reflect.apply(Reflect.get(target, name) as () => unknown, target, args);
}

const HANDLERS: Record<string, (state: State) => unknown> = {
  "includes after a push": ({ list }) => [list.push(9), list.includes(9)],
  "indexOf after an assignment": ({ list }) => [(list[0] = 7), list.indexOf(7)],
  "a long splice": ({ list }) => list.splice(1, 1, ...Array.from({ length: 1500 }, () => 5)),
  "union after an add": ({ set }) => callMethod(set.add(2), "union", new Set([3])),
  "a Map's forEach": ({ map, list }) => map.forEach((_, key) => list.push(key)),
  getOrInsert: ({ map }) => [
    callMethod(map, "getOrInsert", 1, "b"),
    callMethod(map, "getOrInsert", 2, "c"),
  ],
};

for (const [name, handler] of Object.entries(HANDLERS)) {
  test(`handlers: ${name} works as on plain data`, () => {
    const state = createState();
    assert.deepEqual(runBatch(handler), { replies: [handler(state)], state });
  });
}

test("handlers: each command of a batch gets its own index", () => {
  assert.deepEqual(runBatch((_, index) => index, 3).replies, [7, 8, 9]);
});
