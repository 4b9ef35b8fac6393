import assert from "node:assert/strict";
import crypto from "node:crypto";
import { test } from "node:test";
import type { AccessChange, Principal } from "@quorate/wire";
import { PASSWORD_MAX_BYTES } from "@quorate/wire";
import { ManualTime } from "@quorate/testkit/manual-time";
import { AccessState } from "../../src/kv/access/access-state.ts";
import { FAILURE_INTERVAL_MS, FAILURES_BURST } from "../../src/service/access/failure-budget.ts";
import { HASHES_WAITING_MAX, HashQueue } from "../../src/service/access/hash-queue.ts";
import { hashPassword, verifyPassword } from "../../src/service/access/password-hash.ts";
import { Passwords } from "../../src/service/access/passwords.ts";
import { sourceKey } from "../../src/service/access/source-key.ts";
import type { Refusal } from "../../src/service/refusal.ts";
import { times } from "../limits/operations.ts";

/** A hash with the lowest cost, as a version with other parameters would have stored it. */
function cheapHash(message: string): string {
  const nonce = Buffer.alloc(16, 7);
  const tag = crypto.argon2Sync("argon2id", {
    message,
    nonce,
    memory: 16,
    passes: 1,
    parallelism: 1,
    tagLength: 32,
  });
  return `$argon2id$v=19$m=16,t=1,p=1$${nonce.toString("base64")}$${tag.toString("base64")}`.replaceAll(
    /=+(?=\$|$)/gu,
    "",
  );
}

function setUp() {
  const time = new ManualTime();
  const store = { access: new AccessState() };
  const change = (one: AccessChange): void => {
    const changed = store.access.changed([one], 0);
    assert.ok(changed instanceof AccessState);
    store.access = changed;
  };
  change({ kind: "addUser", user: "ann", password: cheapHash("right") });
  const passwords = new Passwords(store, time.stack);
  const check = (password: string, address = "10.0.0.1:1", user = "ann") =>
    new Promise<Principal | Refusal>((resolve) => {
      passwords.check({ type: "Authenticate", requestId: 1, user, password }, address, resolve);
    });
  const codeOf = async (...given: Parameters<typeof check>): Promise<string> => {
    const result = await check(...given);
    return "code" in result ? result.code : result.kind;
  };
  return { time, store, change, check, codeOf };
}

test("a login fails if the password changes during verification (security rule 8)", async () => {
  const { change, codeOf } = setUp();
  const login = codeOf("right");
  change({ kind: "setPassword", user: "ann", password: cheapHash("other") });
  assert.equal(await login, "unauthenticated");
  const second = codeOf("other");
  change({ kind: "deleteUser", user: "ann" });
  assert.equal(await second, "unauthenticated");
});

test("a user's login stays valid when the user gains a role, but not when the password is reset (security rule 8)", async () => {
  const { store, change, check } = setUp();
  const login = check("right");
  change({ kind: "grantRole", user: "ann", role: "monitor" });
  const principal = await login;
  assert.ok("kind" in principal);
  assert.equal(store.access.rightsOf(principal)?.name, "ann");
  change({ kind: "setPassword", user: "ann", password: cheapHash("right") });
  assert.equal(store.access.rightsOf(principal), null);
});

test("passwords are hashed with salted argon2id, and each hash includes its parameters (security rule 10)", async () => {
  const [one, two] = [await hashPassword("pässword"), await hashPassword("pässword")];
  assert.match(one, /^\$argon2id\$v=19\$m=19456,t=2,p=1\$/u);
  assert.notEqual(one, two);
  assert.equal(await verifyPassword("pässword".normalize("NFD"), one), true);
  assert.equal(await verifyPassword("a", cheapHash("a")), true);
  assert.equal(await verifyPassword("b", cheapHash("a")), false);
  assert.equal(await verifyPassword("a", "a"), false);
});

test("a login as an unknown user computes a full hash and fails like a wrong password (security rule 11)", async () => {
  const { check } = setUp();
  // A hash ends in a later turn of the event loop. A shortcut would end before the microtasks do.
  let isDone = false;
  const dummy = verifyPassword("any", null).finally(() => (isDone = true));
  for (let turn = 0; turn < 100; turn += 1) await Promise.resolve();
  assert.equal(isDone, false);
  assert.equal(await dummy, false);
  assert.deepEqual(await check("wrong", "10.0.0.1:1", "nobody"), await check("wrong"));
});

test("after repeated failed logins from one address, only that address is rate-limited, even with the right password (security rule 11)", async () => {
  const { time, codeOf } = setUp();
  const codes = await Promise.all(
    times(FAILURES_BURST + 5, (at) => codeOf("wrong", `10.0.0.1:${at}`)),
  );
  assert.deepEqual(codes, [
    ...times(FAILURES_BURST, () => "unauthenticated"),
    ...times(5, () => "overloaded"),
  ]);
  assert.equal(await codeOf("right"), "overloaded");
  assert.equal(await codeOf("right", "10.0.0.2:1"), "user");
  time.advance(FAILURE_INTERVAL_MS);
  assert.deepEqual(
    [await codeOf("right"), await codeOf("wrong"), await codeOf("wrong")],
    ["user", "unauthenticated", "overloaded"],
  );
});

test("a password's length is bounded (security rule 11)", async () => {
  const { codeOf } = setUp();
  assert.equal(await codeOf("é".repeat(PASSWORD_MAX_BYTES / 2)), "unauthenticated");
  assert.equal(await codeOf("é".repeat(PASSWORD_MAX_BYTES / 2 + 1)), "tooLarge");
  assert.equal(await codeOf(""), "invalid");
});

test("passwords are hashed one at a time, and a flood of logins from one address does not starve other addresses (security rule 11)", () => {
  const queue = new HashQueue({ soon: (fn) => fn() });
  const [started, rejected]: [string[], string[]] = [[], []];
  const running: (() => void)[] = [];
  const add = (source: string): void =>
    queue.add(source, {
      run: (finished) => {
        started.push(source);
        assert.equal(running.push(finished), 1);
      },
      reject: () => void rejected.push(source),
    });
  for (const source of [...times(200, () => "flood"), "other"]) add(source);
  while (running.length > 0) running.pop()?.();
  assert.deepEqual(started.slice(0, 4), ["flood", "flood", "other", "flood"]);
  assert.equal(started.length, 1 + HASHES_WAITING_MAX);
  assert.deepEqual(
    rejected,
    times(200 - HASHES_WAITING_MAX, () => "flood"),
  );
});

test("login rate limits treat all addresses of an IPv6 /64 as one source (security rule 11)", () => {
  assert.equal(sourceKey("[2001:db8::1]:1"), sourceKey("[2001:db8:0:0:ffff::2]:2"));
  assert.notEqual(sourceKey("[2001:db8::1]:1"), sourceKey("[2001:db8:0:1::1]:1"));
  assert.equal(sourceKey("[::ffff:10.0.0.1]:1"), sourceKey("10.0.0.1:2"));
  assert.notEqual(sourceKey("[::ffff:10.0.0.1]:1"), sourceKey("[::ffff:10.0.0.2]:1"));
});
