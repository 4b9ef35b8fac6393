import assert from "node:assert/strict";
import { test } from "node:test";

import { ALL_KEYS, compare, op, QuorateClient, RequestError } from "@quorate/client/lib";

/** A method and what a program in JavaScript passes to it. */
type Call = readonly [method: string, ...args: unknown[]];

const STEP = op.put("k", "v");
const CONDITION = compare("k", "version", "=", 0);
const USERS = { prefix: "users/" };
const ENDPOINTS = ["127.0.0.1:1"];
const NEW_MEMBER = { kind: "add", id: "n4", address: "127.0.0.1:1" };

/** The error of a call on a closed client: `closed` if its arguments were accepted, or null. */
async function errorOf([method, ...args]: Call): Promise<RequestError | null> {
  const client = new QuorateClient({ endpoints: ENDPOINTS });
  await client.close();
  const [owner, name] = method.startsWith("op.") ? [op, method.slice(3)] : [client, method];
  try {
    if (method === "new") await new QuorateClient(args[0] as never).close();
    else await Reflect.apply(Reflect.get(owner, name) as () => unknown, owner, args);
    return null;
  } catch (error) {
    assert.ok(error instanceof RequestError, String(error));
    return error;
  }
}

async function assertRefused(cases: readonly (readonly [string, ...Call])[]): Promise<void> {
  for (const [advice, ...call] of cases) {
    const error = await errorOf(call);
    const context = `${JSON.stringify(call)}: ${error?.message}`;
    assert.deepEqual([error?.code, error?.outcome], ["invalid", "notApplied"], context);
    assert.ok(error?.message.includes(advice) === true, context);
  }
}

test("an option name from another client library is rejected, and the error names the equivalent Quorate option", () =>
  assertRefused([
    ['expected "ifRevision", was given "cas"', "put", "k", "v", { cas: 0 }],
    ['"ifRevision"', "delete", "k", { modRevision: 4 }],
    ['"prevKv"', "put", "k", "v", { "prev-kv": true }],
    ['"prevKv"', "put", "k", "v", { GET: true }],
    ['"prevKv"', "watch", "k", { withPreviousKV: true }],
    ['"lease"', "op.put", "k", "v", { leaseID: "1a" }],
    ['"keepTtl"', "put", "k", "v", { KEEPTTL: true }],
    ['"revision"', "list", USERS, { rev: 3 }],
    ['"revision"', "op.list", USERS, { rev: 3 }],
    ['"keysOnly"', "range", USERS, { keys: true }],
    ['"minModRevision"', "list", USERS, { min_mod_revision: 3 }],
    ['"sortBy"', "list", USERS, { sort_target: "mod" }],
    ['"startRevision"', "watch", USERS, { rev: 3 }],
    ['"startRevision"', "watch", USERS, { revision: 3 }],
    ['"timeoutMs" (in milliseconds)', "get", "k", { timeout: 5 }],
    ['"timeoutMs" (in milliseconds)', "compact", 3, { deadline: new Date(0) }],
    ['"signal"', "leases", { abortSignal: AbortSignal.abort() }],
    ['"keepAlive"', "grantLease", 5000, { autoKeepAlive: false }],
    ['"keys"', "timeToLive", "1a", { withKeys: true }],
    ['"ttlMs" (in milliseconds)', "lock", "l", { ttl: 10 }],
    ['"ttlMs" (in milliseconds)', "campaign", "l", "v", { ttl: 10 }],
    ['"timeoutMs"', "lock", "l", { lockwaittime: "15s" }],
    ['"ttlMs" (in milliseconds)', "put", "k", "v", { ttl: 60 }],
    ['"ttlMs" (in milliseconds)', "tryLock", "l", { ttl: 60 }],
    ['"maxAttempts"', "transact", () => undefined, { retries: 0 }],
    ['"endpoints"', "new", { hosts: "127.0.0.1:2379" }],
    ['"asLearner"', "changeMembers", { ...NEW_MEMBER, isLearner: true }],
    ['"to"', "deleteRange", { from: "a", end: "b" }],
    ['"from"', "deleteRange", { start: "a", to: "b" }],
  ]));

test("an option that a method does not support is rejected, and the error suggests an alternative", () =>
  assertRefused([
    ["ttlMs", "put", "k", "v", { ttl: 60 }],
    ["ttlMs", "put", "k", "v", { EX: 60 }],
    ["ttlMs", "putIfAbsent", "k", "v", { ttl: 60 }],
    ["ttlMs", "op.put", "k", "v", { ttl: 60 }],
    ["putIfAbsent", "put", "k", "v", { NX: true }],
    ["putIfAbsent", "put", "k", "v", { prevExist: false }],
    ["compare()", "put", "k", "v", { XX: true }],
    ["compare()", "op.put", "k", "v", { cas: 4 }],
    ["lock(name)", "put", "k", "v", { acquire: "session" }],
    ["list(key, { revision })", "get", "k", { rev: 3 }],
    ["list(key, { revision })", "get", "k", { revision: 3 }],
    ["list({ prefix })", "get", "k", { recurse: true }],
    ['consistency: "stale"', "get", "k", { serializable: true }],
    ["deleteRange({ prefix })", "delete", "k", { prefix: true }],
    ["deleteRange({ from, to })", "delete", "k", { range_end: "l" }],
    ["compare()", "deleteRange", USERS, { ifRevision: 4 }],
    ["compare()", "txn", { success: [STEP] }, { ifRevision: 0 }],
    ["every selected key", "deleteRange", USERS, { limit: 10 }],
    ["every selected key", "op.deleteRange", USERS, { maxModRevision: 10 }],
    ["call list", "range", USERS, { order: "descend" }],
    ["call list", "range", USERS, { sortBy: "mod" }],
    ['order: "descend"', "list", USERS, { reverse: true }],
    ["{ prefix }", "list", ALL_KEYS, { match: "user*" }],
    ["noPut", "watch", USERS, { filters: ["NOPUT"] }],
    ["tryLock", "lock", "l", { wait: false }],
    ["namespace(prefix)", "new", { endpoints: ENDPOINTS, keyPrefix: "app:" }],
    ["namespace(prefix)", "new", { endpoints: ENDPOINTS, namespace: "app/" }],
    ["ca is missing", "new", { endpoints: ENDPOINTS, tls: {} }],
    [
      "pass tls: { ca, cert, key }",
      "new",
      { endpoints: ENDPOINTS, credentials: { rootCertificate: "" } },
    ],
  ]));

test("when a client method gets an option in the wrong argument, the error names the right argument", () =>
  assertRefused([
    ["as the first argument", "watch", "users/", { prefix: true }],
    ["as the first argument", "deleteRange", ALL_KEYS, USERS],
    ["as the first argument", "op.list", "a", { to: "b" }],
    ["in the options", "list", { ...USERS, limit: 10 }],
    ["in the options", "watch", { ...USERS, startRevision: 10 }],
    ["in the options", "txn", { success: [STEP], timeoutMs: 10 }],
    ["in the transaction", "txn", { success: [STEP] }, { compare: [CONDITION] }],
    ["in the options", "changeMembers", { kind: "remove", id: "n1", dryRun: true }],
    ["in the change", "changeMembers", NEW_MEMBER, { asLearner: true }],
    ["expected { signal }", "get", "k", new AbortController().signal],
    ["expected { lease }", "put", "k", "v", { id: "1a", revoke: () => undefined }],
  ]));

test("a transaction with misnamed fields is rejected instead of dropping conditions or steps", () => {
  // oxlint-disable-next-line unicorn/no-thenable -- it is what etcd's users write
  const etcdStyle = { compare: [CONDITION], then: [STEP] };
  return assertRefused([
    ['expected "success", was given "then"', "txn", etcdStyle],
    ['"success"', "op.txn", etcdStyle],
    ['"compare"', "txn", { if: [CONDITION], success: [STEP] }],
    ['"failure"', "txn", { success: [STEP], else: [] }],
    ['was given "sucess"', "txn", { compare: [CONDITION], sucess: [STEP] }],
    ['was given "guard"', "txn", { guard: CONDITION, success: [STEP] }],
    ['was given "put"', "txn", { put: { key: "k", value: "v" } }],
    ["was given a Step", "txn", STEP],
    ["was given a Promise", "txn", Promise.resolve({ success: [STEP] })],
  ]);
});

test("the client ignores harmless unknown options", async () => {
  const own = { id: 7, name: "billing", version: "1.2", retries: 3, prefix: "users/", max: 5 };
  const query = { ...USERS, limit: 10 };
  const steps = [STEP];
  const calls: readonly Call[] = [
    ["new", { endpoints: ENDPOINTS, ...own, host: "::", ttl: 60, namespace: "prod", tls: false }],
    ["new", { endpoints: ENDPOINTS, auth: { secret: "s" }, credentials: true }],
    ...["get", "delete", "list", "watch", "lock"].map((name): Call => [name, "users/7", own]),
    ["put", "k", "v", { ...own, ttl: 0, nx: false, cas: null, flags: 0 }],
    ["put", "k", "v", { lease: "1a", ttl: 60 }],
    ["lock", "l", { ttlMs: 60_000, ttl: 60 }],
    ["get", "k", { ifRevision: 4, lease: "1a", prevKv: true, limit: 10, prefix: false }],
    ["list", query, query],
    ["list", { ...USERS, name: "users" }, { prefix: true }],
    ["range", USERS, { order: "ascend", sortBy: "key", countOnly: false }],
    ["txn", {}],
    ["txn", { success: steps, steps, label: "sale" }, { ifRevision: null }],
    ["changeMembers", { ...NEW_MEMBER, ip: "10.0.0.4", voter: true }],
  ];
  for (const call of calls) {
    const error = await errorOf(call);
    assert.equal(error?.code ?? "closed", "closed", `${call[0]}: ${error?.message}`);
  }
});
