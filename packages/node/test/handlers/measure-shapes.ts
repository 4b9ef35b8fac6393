/** Measures how much memory a member's copy of a state takes, as a multiple of its encoded size. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { defineStateMachine } from "@quorate/client/lib";
import {
  encodeTypedCall,
  packData,
  readReplyStatus,
  readReplyValue,
  stateMachineCodeOf,
  unpackData,
} from "@quorate/wire";
import { mergeState } from "../../src/handlers/object-state/effects.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { BatchRunner } from "../../src/handlers/calls/batch-runner.ts";
import { decodeOutcome } from "../../src/kv/machine/outcome.ts";
import { StateJournal } from "../../src/kv/machine/state-journal.ts";
import { countValues, defineShapes, type Shape } from "./shapes-machine.ts";

/** The heap varies by some 25 KB, which a state of this many values makes negligible. */
const VALUES = 12_000;
const BATCH = {
  kind: "command",
  image: null,
  effects: NO_EFFECTS,
  calls: [],
  timeoutMs: 1,
} as const;
const TERMS = { index: 1, timeMs: 1, outcomeMaxBytes: Infinity, room: { kind: "free" } as const };

/** In a process of its own, so that nobody else's garbage is measured. The worst come first. */
export function measureShapes(shapes: Shape[]): { shape: Shape; factor: number }[] {
  const flags = [
    "--expose-gc",
    "--single-threaded",
    "--conditions=@quorate/source",
    import.meta.filename,
  ];
  const output = execFileSync(process.execPath, flags, { input: JSON.stringify(shapes) });
  const factors = JSON.parse(output.toString()) as number[];
  return shapes
    .map((shape, at) => ({ shape, factor: factors[at] ?? assert.fail() }))
    .toSorted((a, b) => b.factor - a.factor);
}

function usedBytes(): number {
  // The decoder keeps its last input.
  unpackData(packData(0));
  // Buffers are freed after the collection that finds them.
  for (let round = 0; round < 2; round++) globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Returns the encoded size. */
function fill(runner: BatchRunner, empty: Uint8Array, shape: Shape): number {
  const journal = new StateJournal(empty);
  const input = { shape, count: Math.max(30, Math.ceil(VALUES / countValues(shape, true))) };
  const calls = ["add", "finish"].map((name) => encodeTypedCall(name, input));
  for (const call of calls) {
    const result = runner.run({ ...BATCH, calls: [call], commands: TERMS });
    assert.ok(result.kind === "ran");
    const { reply, effects } = decodeOutcome(result.results[0] ?? assert.fail());
    assert.equal(readReplyStatus(reply), "ok", String(readReplyValue(reply)));
    journal.append(effects);
  }
  return mergeState(journal.state).length;
}

if (import.meta.main) {
  const instance = defineShapes(defineStateMachine)();
  const runner = new BatchRunner(stateMachineCodeOf(instance) ?? assert.fail());
  const clear = (): unknown => runner.run({ ...BATCH, image: instance.save() });
  const shapes = JSON.parse(Buffer.concat(await process.stdin.toArray()).toString()) as Shape[];
  clear();
  const factors = shapes.map((shape) => {
    const encodedBytes = fill(runner, instance.save(), shape);
    const fullBytes = usedBytes();
    clear();
    return (fullBytes - usedBytes()) / encodedBytes;
  });
  console.log(JSON.stringify(factors));
}
