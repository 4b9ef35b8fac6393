import assert from "node:assert/strict";
import { test } from "node:test";
import { MUTANTS } from "../../mutants/catalogue/index.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

/** Each mutant of the etcd front end, and the invariant that it must violate. */
const VIOLATIONS = {
  "etcd-write-is-retried-without-a-session": "Exactly Once",
  "etcd-write-in-doubt-moves-to-a-new-session": "Exactly Once",
  "etcd-retry-takes-a-new-serial": "Exactly Once",
  "etcd-write-in-doubt-gets-a-definite-error": "Honest Outcomes",
  "etcd-follower-reads-behind-its-own-replies": "Fresh Reads",
  "etcd-failed-write-keeps-its-slot": "Nothing Leaks",
  "etcd-session-serves-one-write": "Nothing Leaks",
  "etcd-unused-lane-keeps-its-connection": "Nothing Leaks",
};

for (const [name, invariant] of Object.entries(VIOLATIONS)) {
  test(`simulations with etcd clients catch the mutant ${name}`, async (t) => {
    const mutant = MUTANTS.find((one) => one.name === name);
    assert.ok(mutant !== undefined);
    await firstBrokenSeed(t, mutant, "etcd", new RegExp(`^${invariant}$`, "u"));
  });
}
