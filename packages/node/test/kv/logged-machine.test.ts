import assert from "node:assert/strict";
import { test } from "node:test";
import { packData } from "@quorate/wire";
import { encodeOutcome } from "../../src/kv/machine/outcome.ts";
import type { MachineEntry } from "../../src/kv/commands/kv-command.ts";
import { LoggedMachine } from "../../src/kv/machine/logged-machine.ts";

const EMPTY = new Uint8Array(0);
const ENTRY: MachineEntry = {
  kind: "machine",
  step: "part",
  base: 0,
  offset: 0,
  label: EMPTY,
  body: Uint8Array.of(1, 2, 3),
};

function hashAfter(...effects: readonly number[]): unknown {
  const machine = new LoggedMachine();
  machine.applyEntry({ ...ENTRY, step: "state", body: packData([[], {}]) });
  for (const effect of effects) {
    const body = encodeOutcome(EMPTY, Uint8Array.of(effect));
    machine.applyEntry({ ...ENTRY, step: "outcome", base: machine.version, body });
  }
  return machine.hash();
}

test("a state machine's hash covers every effect, and their order", () => {
  assert.equal(hashAfter(1, 2), hashAfter(1, 2));
  for (const other of [hashAfter(3, 2), hashAfter(1, 3), hashAfter(2, 1)]) {
    assert.notEqual(other, hashAfter(1, 2));
  }
});

test("a state machine's entry must start where the parts so far end", () => {
  const machine = new LoggedMachine();
  machine.applyEntry(ENTRY);
  for (const step of ["part", "state", "outcome"] as const) {
    assert.deepEqual(
      [0, 3, 6].filter((offset) => machine.isOnBase({ ...ENTRY, step, offset })),
      [3],
    );
  }
});
