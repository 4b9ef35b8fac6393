import assert from "node:assert/strict";
import { test } from "node:test";
import type { Compare, Operation } from "@quorate/wire";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { bytes } from "../kv/store-under-test.ts";
import {
  ADMIN,
  nested,
  put,
  putStep,
  rangeOf,
  readStep,
  SecuredStore,
  txn,
} from "./secured-store.ts";

function compare(range: string): Compare {
  return { ...rangeOf(range), target: "version", result: "equal", operand: 0 };
}

function deleteStep(range: string, prevKv = false): Operation {
  return { kind: "deleteRange", ...rangeOf(range), prevKv };
}

const store = new SecuredStore();
const ann = store.addUser("ann", ["readwrite", "both..boti"], ["read", "r"], ["write", "w"]);
for (const key of ["r", "w", "secret"]) store.apply(ADMIN, put(key));
store.apply(ADMIN, { kind: "leaseGrant", leaseId: "a", ttlMs: 60_000 });
store.apply(ADMIN, txn(putStep("secret", { lease: "a" })));

const ALLOWED: readonly Operation[] = [
  readStep("r"),
  putStep("w"),
  deleteStep("w"),
  putStep("both", { prevKv: true }),
  deleteStep("both..boti", true),
  nested({ compare: [compare("r")] }),
];
const DENIED: Readonly<Record<string, Operation>> = {
  "a read without READ": readStep("w"),
  "a count without READ": { ...readStep("secret"), countOnly: true } as Operation,
  "a put without WRITE": putStep("r"),
  "a delete without WRITE": deleteStep("r"),
  "a delete beyond its range": deleteStep("both..c"),
  "a compare without READ": nested({ compare: [compare("w")] }),
  "a compare beyond its range": nested({ compare: [compare("r..")] }),
  "a put's prevKv without READ": putStep("w", { prevKv: true }),
  "a delete's prevKv without READ": deleteStep("w", true),
  "a put with the lease of a forbidden key": putStep("w", { lease: "a" }),
};

/** The step in either branch, at depths up to 3, after a write that is allowed. */
function everywhere(step: Operation, depth = 3): Operation[] {
  const inner = depth === 0 ? [] : everywhere(step, depth - 1);
  return [
    step,
    ...inner.flatMap((one) => [nested({ success: [one] }), nested({ failure: [one] })]),
  ];
}

function commandsWith(step: Operation): KvCommand[] {
  return everywhere(step).flatMap((one) => [
    txn(one),
    { kind: "txn", transaction: nested({ success: [putStep("both/first")], failure: [one] }) },
  ]);
}

for (const [name, step] of Object.entries(DENIED)) {
  test(`Rule 2: ${name} is refused in any branch of a nested transaction, and nothing is applied`, () => {
    for (const command of commandsWith(step)) {
      assert.equal(store.verdict(ann, command), "permissionDenied");
    }
  });
}

test("a user can run permitted operations in any branch of a nested transaction (security rule 2)", () => {
  for (const command of ALLOWED.flatMap(commandsWith)) {
    assert.equal(store.verdict(ann, command), "txnAnswer");
  }
});

test("a put or delete needs WRITE permission, and also READ permission if it is conditional (security rule 2)", () => {
  const verdicts = ["r", "w", "both"].map((key) =>
    [put(key), { kind: "delete" as const, key: bytes(key) }].flatMap((command) => [
      store.verdict(ann, command),
      store.verdict(ann, { ...command, ifRevision: 1 }),
    ]),
  );
  const denied = "permissionDenied";
  assert.deepEqual(verdicts, [
    [denied, denied, denied, denied],
    ["put", denied, "deleted", denied],
    ["put", "conditionFailed", "deleted", "conditionFailed"],
  ]);
});

test("a user cannot read a forbidden key by disguising the read as a retry of a permitted read (security rule 2)", () => {
  const session = store.openSession(ann);
  assert.equal(store.apply(ann, txn(readStep("r")), session).kind, "txnAnswer");
  const forged = store.apply(ann, txn(readStep("secret")), session);
  assert.ok(forged.kind === "refusal");
  assert.equal(forged.refusal.code, "permissionDenied");
});
