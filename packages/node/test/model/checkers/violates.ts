import assert from "node:assert/strict";
import type { Invariant } from "../../../src/lab/model/checkers/invariant-violation.ts";
import { InvariantViolation } from "../../../src/lab/model/checkers/invariant-violation.ts";

/** `act` breaks this invariant, and no other. */
export function assertViolates(invariant: Invariant, act: () => void): void {
  assert.throws(act, (error) => {
    assert.ok(error instanceof InvariantViolation, String(error));
    assert.equal(error.invariant, invariant);
    return true;
  });
}
