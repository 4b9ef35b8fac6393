import assert from "node:assert/strict";
import { test } from "node:test";
import type { Principal } from "@quorate/wire";
import { testNode } from "../server/test-node.ts";
import { contextOf } from "../service/context-of.ts";
import { unconditional, put } from "../limits/operations.ts";
import { SAMPLES } from "../limits/request-samples.ts";
import { bytes } from "../server/raw-client.ts";
import { ALLOWED, callersOf } from "./permission-table.ts";
import {
  ANONYMOUS,
  finalReply,
  putOf,
  type Request,
  UsersCluster,
  finalReplyCode,
} from "./users-cluster.ts";
import { entriesOf } from "../contracts/storage.ts";

const TYPES = Object.keys(ALLOWED) as (keyof typeof ALLOWED)[];

function sampleOf(type: keyof typeof ALLOWED, { first }: UsersCluster): Request {
  const joiner = type === "Join" ? { id: "n1", address: first.listenAddress } : {};
  return { type, ...SAMPLES[type], ...joiner } as Request;
}

test("every request is refused, unless the caller's role or certificate allows it (security rule 1)", async (t) => {
  const cluster = await UsersCluster.start(t, 1, { hasKey: true });
  const { leaseId } = SAMPLES.LeaseGrant;
  await cluster.asAdmin({ type: "LeaseGrant", leaseId, session: null, ttlMs: 3_600_000 });
  const transaction = unconditional(put(bytes("k"), bytes("v"), { lease: leaseId }));
  await cluster.asAdmin({ type: "Txn", session: null, transaction });

  for (const [name, material] of await callersOf(cluster)) {
    const client = await cluster.connect(material);
    const isValid = !["anonymous", "unrecorded", "revoked"].includes(name);
    for (const type of TYPES) {
      const isRoot = (name === "root" || name === "admin") && type !== "ActAs";
      const refusal = isValid || type === "ActAs" ? "permissionDenied" : "unauthenticated";
      const found = await finalReplyCode(client, sampleOf(type, cluster));
      assert.equal(
        found === "permissionDenied" || found === "unauthenticated" ? found : "allowed",
        isRoot || ALLOWED[type].includes(name) ? "allowed" : refusal,
        `${type} from ${name}`,
      );
    }
  }
});

test("a refused request has no effect, and does not reach the log (security rule 1)", async (t) => {
  const cluster = await UsersCluster.start(t, 1, { allowFaults: true });
  const user = await cluster.connect(await cluster.addUser("plain"));
  const anonymous = await cluster.connect(ANONYMOUS);
  const before = cluster.first.status().lastLogIndex;
  const harmless = new Set(["LeaseKeepAlive", "LeaseRevoke"]);
  for (const type of TYPES) {
    await finalReply(anonymous, sampleOf(type, cluster));
    // Without a lease of that id, those two have nothing to refuse.
    if (!ALLOWED[type].includes("plain") && !harmless.has(type)) {
      await finalReply(user, sampleOf(type, cluster));
    }
  }
  const { subscribers, watches, faults, aimedFaults } = cluster.first.status();
  assert.deepEqual([subscribers, watches, faults, aimedFaults], [0, 0, [], []]);
  const log = await cluster.asAdmin({ type: "ReadLog", lastIndex: null, count: 100 });
  assert.ok(log.type === "ReadLogReply");
  const own = new Set(["maintain", "beginEpoch", "members", "noop"]);
  assert.deepEqual(
    log.entries.filter(({ index, kind }) => index > before && !own.has(kind)),
    [],
  );
});

test("an ordinary user sees only a reduced node status and their own user account (security rule 1)", async (t) => {
  const cluster = await UsersCluster.start(t, 1);
  const shop = await cluster.connect(await cluster.addUser("shop", { prefixes: ["shop/"] }));
  const backup = await cluster.connect(await cluster.addUser("copy", { roles: ["backup"] }));
  await cluster.asAdmin(putOf("secret/a"));

  const [reduced, full] = [
    await finalReply(shop, { type: "Status" }),
    await finalReply(backup, { type: "Status" }),
  ];
  assert.ok(reduced.type === "StatusReply" && full.type === "StatusReply");
  const { leaderId, members, keyCount, storeBytes, stateHash, dataDirectory, pid } = reduced.status;
  assert.deepEqual([leaderId, members], ["n1", full.status.members]);
  assert.deepEqual([keyCount, storeBytes, stateHash, dataDirectory, pid], [0, 0, "", "", 0]);
  assert.equal(full.status.keyCount, 1);

  const access = await finalReply(shop, { type: "ReadAccess" });
  assert.ok(access.type === "AccessReply");
  assert.deepEqual(
    [...access.users, ...access.roles].map(({ name }) => name),
    ["shop", "shop-0"],
  );
});

test("leases: every keep-alive is checked against its sender's permissions, and a refusal reveals none of the lease's keys", async (t) => {
  const cluster = await UsersCluster.start(t, 1);
  const shop = await cluster.connect(await cluster.addUser("shop", { prefixes: ["shop/"] }));
  const mail = await cluster.connect(await cluster.addUser("mail", { prefixes: ["mail/"] }));
  await finalReply(shop, { type: "LeaseGrant", leaseId: "a", session: null, ttlMs: 3_600_000 });
  await finalReply(mail, { type: "LeaseGrant", leaseId: "b", session: null, ttlMs: 3_600_000 });
  const transaction = unconditional(put(bytes("shop/hidden"), bytes("v"), { lease: "a" }));
  await finalReply(shop, { type: "Txn", session: null, transaction });

  const renewals = await Promise.all([
    finalReply(shop, { type: "LeaseKeepAlive", leaseId: "a" }),
    finalReply(mail, { type: "LeaseKeepAlive", leaseId: "b" }),
  ]);
  assert.deepEqual(
    renewals.map((reply) => reply.type === "LeaseReply" && reply.ttlMs),
    [3_600_000, 3_600_000],
  );
  const refused: Request[] = [
    { type: "LeaseKeepAlive", leaseId: "a" },
    { type: "LeaseRevoke", leaseId: "a", session: null },
    { type: "LeaseTimeToLive", leaseId: "a", keys: true },
    { type: "Leases" },
  ];
  for (const request of refused) {
    const reply = await finalReply(mail, request);
    assert.ok(reply.type === "ErrorReply" && reply.code === "permissionDenied", request.type);
    assert.doesNotMatch(reply.message, /shop|hidden/u);
  }
  const withoutKeys = { type: "LeaseTimeToLive", leaseId: "a", keys: false } as const;
  assert.equal(await finalReplyCode(mail, withoutKeys), "LeaseTimeToLiveReply");
});

test("while a restarted node replays its log, only the admin's requests are accepted (security rule 1)", () => {
  const { recovered } = testNode().directory;
  const { policy } = testNode({
    // It has not applied `enableAuth` again yet.
    rows: new Map([["(security)", { incarnation: "auth", bootNumber: 1, bootId: "-" }]]),
    directory: {
      recovered: {
        ...recovered,
        entries: entriesOf(1, 1, 1),
        hardState: { ...recovered.hardState, currentTerm: 1, commitIndex: 1 },
      },
    },
  }).access;
  const codeFor = (principal: Principal | null): string | undefined =>
    policy.authorize({ type: "ReadAccess", requestId: 1 }, { ...contextOf().caller, principal })
      ?.code;
  const user = { kind: "user", name: "u", credential: { kind: "password", version: 1 } } as const;
  assert.deepEqual([user, null, { kind: "admin" } as const].map(codeFor), [
    "behind",
    "unauthenticated",
    undefined,
  ]);
});
