import assert from "node:assert/strict";
import { test } from "node:test";
import { UsageError } from "../terminal/read-options.ts";
import { FAULTS } from "./fault-kinds.ts";
import { FAULT_KINDS } from "./faults/fault.ts";
import { readOptions } from "./options.ts";

test("chaos options: the default is five minutes of all fault kinds on five nodes", () => {
  const options = readOptions([]);
  assert.equal(options?.durationMs, 300_000);
  assert.equal(options.nodes, 5);
  assert.deepEqual(options.faults, [...FAULT_KINDS]);
  assert.equal(options.keep, null);
});

test("chaos options: an invalid number or fault kind is named in the usage error", () => {
  for (const [args, message] of [
    [["--minutes", "soon"], /--minutes is soon/u],
    [["--minutes", "0"], /--minutes is 0/u],
    [["--nodes", "2"], /--nodes is 2, not a whole number from 3 to 9/u],
    [["--clients", "0"], /--clients is 0/u],
    [["--faults", "kill,flood"], /"flood" is none of kill, pause/u],
  ] as const) {
    assert.throws(
      () => readOptions(args),
      (error) => error instanceof UsageError && message.test(error.message),
    );
  }
});

test("chaos: every fault kind has an implementation, and fault names are unique", () => {
  assert.deepEqual([...new Set(FAULTS.map(({ kind }) => kind))].toSorted(), FAULT_KINDS.toSorted());
  const names = FAULTS.map(({ kind, shape }) => `${kind} ${shape}`);
  assert.equal(new Set(names).size, names.length);
});
