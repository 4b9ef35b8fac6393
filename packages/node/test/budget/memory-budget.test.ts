import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import type { Account, Reservation, MemoryRefusal } from "../../src/budget/account.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import { WAIT_MAX_MS } from "../../src/budget/pool.ts";
import type { Owner, MemoryUse } from "../../src/budget/shares.ts";
import { MEMORY_USES } from "../../src/budget/shares.ts";
import { SimClock } from "../server/sim-clock.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

function setUp() {
  const clock = new SimClock();
  const budget = new MemoryBudget({ totalBytes: 48 * MIB, clock });
  const evicted: string[] = [];
  const open = (name: string, kind: Owner["kind"] = "user") =>
    budget.openAccount({ kind, name }, () => evicted.push(name));
  /** Takes all that `name` can get without disconnecting anyone, on any number of connections. */
  const fill = (name: string, use: MemoryUse, kind: Owner["kind"] = "user") => {
    const accounts = [];
    for (
      let account = open(name, kind);
      account.hasRoom(use, 16 * KIB);
      account = open(name, kind)
    ) {
      while (account.hasRoom(use, 16 * KIB)) account.charge(use, 16 * KIB);
      accounts.push(account);
    }
    return accounts;
  };
  return { clock, budget, evicted, open, fill };
}

function wait(account: Account, use: MemoryUse, bytes: number) {
  const result: { outcome?: MemoryRefusal | null; reservation: Reservation } = {
    reservation: account.reserve(use, bytes, (outcome) => (result.outcome = outcome)),
  };
  return result;
}

test("a single user cannot exhaust the memory budget by opening many connections", () => {
  const { budget, open, fill, evicted } = setUp();
  fill("hog", "replies");
  assert.ok(budget.usedBytes <= 0.76 * budget.authenticatedPool.capacityBytes);
  assert.ok(open("other").hasRoom("requests", 2 * MIB));
  assert.deepEqual(evicted, []);
});

test("a user's watches always leave enough memory for that user's connections and requests", () => {
  const { open, fill } = setUp();
  fill("app", "watches");
  const next = open("app");
  assert.equal(next.tryCharge("watches", 16 * KIB)?.code, "overloaded");
  assert.equal(next.tryCharge("connections", 64 * KIB), null);
  assert.ok(next.hasRoom("requests", 2 * MIB));
});

test("lease renewals, deletes, small requests and administrators are admitted when the memory budget is full", () => {
  const { open, fill, evicted } = setUp();
  const [hog] = ["a", "b", "c", "d", "e", "f"].flatMap((name) => fill(name, "pending"));
  assert.ok(hog !== undefined && !hog.hasRoom("requests", KIB));
  assert.equal(hog.tryCharge("requests", KIB, true), null);
  assert.equal(open("a").tryCharge("requests", KIB), null);
  assert.equal(open("new").tryCharge("connections", 64 * KIB)?.code, "overloaded");
  assert.equal(open("admin", "privileged").tryCharge("connections", 64 * KIB), null);
  assert.deepEqual(evicted, []);
});

test("unauthenticated clients and logged-in users have separate memory budgets", () => {
  const { budget, open, fill } = setUp();
  for (const host of ["h1", "h2", "h3", "h4"]) fill(host, "pending", "stranger");
  assert.ok(budget.usedBytes <= 8 * MIB);
  assert.ok(open("app").hasRoom("replies", 20 * MIB));
  const refusal = open("h1", "stranger").tryCharge("requests", MIB);
  assert.match(refusal?.message ?? "", /8 MiB for clients that have not logged in.*log in/u);
});

test("memory budget: when several users are waiting for memory, freed memory goes to the user with the lowest usage", () => {
  const { clock, open, fill } = setUp();
  const [large] = fill("large", "pending");
  const [middle] = ["b", "c", "d"].flatMap((name) => fill(name, "pending"));
  assert.ok(large !== undefined && middle !== undefined);
  const [first, second] = [wait(large, "requests", MIB), wait(open("small"), "requests", MIB)];
  middle.release("pending", 2 * MIB);
  clock.pass(1);
  assert.deepEqual([first.outcome, second.outcome], [undefined, null]);
  clock.pass(WAIT_MAX_MS + 200);
  assert.match(first.outcome?.message ?? "", /memory budget of 48 MiB has no room/u);
});

test("when client memory is exhausted, the heaviest user loses a connection so that a light user can connect", () => {
  const { clock, open, fill, evicted } = setUp();
  for (const name of ["a", "b", "c", "d", "e", "f"]) fill(name, "watches");
  const small = wait(open("small"), "requests", 2 * MIB);
  assert.equal(small.reservation.isGranted, false);
  clock.pass(1000);
  assert.deepEqual([small.outcome, evicted], [null, ["a"]]);
});

test("memory budget: when even a small request from a light user no longer fits, a heavy user is evicted", () => {
  const { clock, open, fill, evicted } = setUp();
  const app = open("app");
  app.charge("replies", 500 * KIB);
  fill("a", "watches");
  fill("b", "pending");
  assert.equal(app.tryCharge("pending", 500 * KIB), null);
  const deletes = open("b");
  while (deletes.hasRoom("pending", KIB, true)) deletes.charge("pending", KIB);
  clock.pass(1);
  assert.deepEqual(evicted, []);
  assert.equal(app.tryCharge("pending", KIB), null);
  clock.pass(1);
  assert.deepEqual(evicted, ["a"]);
});

test("the memory budget evicts a stalled connection, but not one that is merely slow", () => {
  for (const isReading of [true, false]) {
    const { clock, open, fill, evicted } = setUp();
    const readers = fill("app", "replies");
    const next = wait(open("app"), "requests", 2 * MIB);
    for (let second = 0; second < 5; second++) {
      if (isReading) for (const reader of readers) reader.noteProgress();
      clock.pass(1000);
    }
    assert.deepEqual(evicted, isReading ? [] : ["app"]);
    assert.equal(next.outcome?.code, isReading ? "overloaded" : undefined);
  }
});

test("a request that can never fit in the memory budget is rejected immediately", () => {
  const { clock, open } = setUp();
  const account = open("app");
  const huge = wait(account, "replies", account.maxReservationBytes + 1);
  clock.pass(1);
  assert.equal(huge.outcome?.code, "tooLarge");
  assert.ok(wait(account, "replies", account.maxReservationBytes).reservation.isGranted);
});

test("an accepted write still counts against the memory budget after its client disconnects", () => {
  const { budget, open } = setUp();
  const account = open("app");
  account.charge("pending", MIB);
  account.charge("replies", MIB);
  account.close();
  account.release("replies", MIB);
  assert.equal(budget.usedBytes, MIB);
  account.release("pending", MIB);
  assert.deepEqual([budget.usedBytes, budget.authenticatedPool.users.size], [0, 0]);
});

test("under a random workload the memory budget is not exceeded, every waiter gets one reply, and nothing leaks", () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new SeededRandom(`budget ${seed}`);
    const pick = <T>(from: readonly T[]): T => from[random.below(Math.max(1, from.length))] as T;
    const owner = (): Owner => ({
      kind: pick(["stranger", "user", "user", "privileged"] as const),
      name: `u${random.below(4)}`,
    });
    const { clock, budget } = setUp();
    const accounts: Account[] = [];
    const claims: { reservation: Reservation; replies: number; expected: number }[] = [];
    for (let step = 0; step < 600; step++) {
      if (accounts.length === 0 || random.chance(0.1)) {
        accounts.push(budget.openAccount(owner(), () => {}));
      }
      const [account, action, claim] = [pick(accounts), random.below(20), pick(claims)];
      const bytes = 2 ** random.between(6, 24);
      if (action < 9) {
        const reservation = account.reserve(
          pick(MEMORY_USES),
          bytes,
          () => added.replies++,
          action === 0,
        );
        const added = { reservation, replies: 0, expected: reservation.isGranted ? 0 : 1 };
        claims.push(added);
      } else if (action < 13 && claim !== undefined) {
        claim.reservation.release();
        claim.expected = Math.min(claim.expected, claim.replies);
      } else if (action === 13) claim?.reservation.resize(bytes, "replies");
      else if (action === 14) account.tryCharge("watches", bytes);
      else if (action === 15) account.changeOwner(owner());
      else if (action === 16) account.close();
      else clock.pass(random.below(700));
      for (const { usage, capacityBytes } of [
        budget.authenticatedPool,
        budget.unauthenticatedPool,
      ]) {
        assert.ok(usage.total <= Math.max(capacityBytes, usage.pending), `seed ${seed}`);
      }
      assert.equal(
        budget.usedBytes,
        accounts.reduce((sum, { usage }) => sum + usage.total, 0),
      );
    }
    clock.pass(WAIT_MAX_MS + 200);
    for (const { replies, expected } of claims) assert.equal(replies, expected, `seed ${seed}`);
    for (const account of accounts) account.close();
    for (const { reservation } of claims) reservation.release();
    const left = [
      budget.usedBytes,
      budget.authenticatedPool.users.size,
      budget.unauthenticatedPool.users.size,
    ];
    assert.deepEqual(left, [0, 0, 0], `seed ${seed}`);
  }
});
