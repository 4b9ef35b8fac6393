import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { DATABASE_FILE, UNFINISHED_SUFFIX } from "../../src/storage/contracts/schema.ts";
import {
  assertCounts,
  Counter,
  EmbeddedMembers,
  FREQUENT_SNAPSHOTS,
  LONG_TIMEOUT,
  send,
  waitForVoters,
} from "./embedded-members.ts";

const BOOTSTRAP = { bootstrap: true };
const LOST_DATA = { name: "StorageError", code: "notBootstrapped", message: /member replace/u };

test("startNode: restarts on its own data, from the log and from a snapshot", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const settings = FREQUENT_SNAPSHOTS;
  const first = await members.start("a", { settings });
  await first.client.put("key", "kept", LONG_TIMEOUT);
  await send(first, 2);
  await first.stop();

  const second = await members.start("a", { settings });
  await assertCounts([second], 2);
  await send(second, 3, 3000);
  await until("a snapshot", () => second.status().snapshotIndex > 0);
  await second.stop();

  const third = await members.start("a", { settings });
  await assertCounts([third], 5);
  assert.equal((await third.client.get("key")).found?.text(), "kept");
});

test("startNode: reusing an application object across a restart applies no command twice", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const counter = new Counter();
  const first = await members.start("a", { counter });
  await send(first, 3);
  await assert.rejects(members.start("a", { counter }), /is in use by a running node/u);
  await first.stop();
  await assertCounts([await members.start("a", { counter })], 3);
});

test("startNode: succeeds even if an earlier attempt crashed or found the port in use", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const directory = join(members.folder, "a");
  mkdirSync(directory);
  writeFileSync(join(directory, `${DATABASE_FILE}${UNFINISHED_SUFFIX}0123`), "half");
  const counter = new Counter();
  const occupier = await members.start("x", { members: { x: members.founders["a"] ?? "" } });
  await assert.rejects(members.start("a", { counter }), { code: "addressInUse" });
  await occupier.stop();
  const node = await members.start("a", { counter, bootstrap: false });
  await assert.rejects(members.start("a"), { code: "locked" });
  await send(node, 1);
});

test("startNode: a cluster can be restarted with its original options after members were added and removed", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const settings = FREQUENT_SNAPSHOTS;
  const [a, b, c] = await members.startThree(() => ({ settings }));
  await send(a, 9, 3000);
  await until("the logs to be cut", () => [a, b, c].every((one) => one.status().firstLogIndex > 2));

  const joining = { settings, join: true, members: { a: a.address, d: members.spareAddress } };
  const d = await members.start("d", joining);
  const add = { kind: "add", id: "d", address: d.address, asLearner: false } as const;
  await a.client.changeMembers(add, LONG_TIMEOUT);
  await waitForVoters(a, "a b c d");
  await assertCounts([d], 10);

  await d.client.changeMembers({ kind: "remove", id: "a" }, LONG_TIMEOUT);
  await waitForVoters(d, "b c d");
  await until("a to know of its removal", () => a.status().retired);
  await Promise.all([a, b, c, d].map((node) => node.stop()));

  // The options still name a, and those of d name no other member.
  const again = [members.start("d", joining), members.start("b"), members.start("c")] as const;
  const restarted = await Promise.all(again);
  await send(restarted[0], 1);
  await assertCounts(restarted, 11);
});

test("startNode: when a member's data directory is wiped, the member cannot restart, but a new member can take over its address", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const [a, b, c] = await members.startThree();
  await c.stop();
  members.wipe("c");
  await assert.rejects(members.start("c", BOOTSTRAP), LOST_DATA);
  assert.equal(existsSync(join(members.folder, "c")), false);

  const { address } = c;
  const d = await members.start("d", { join: true, members: { a: a.address, d: address } });
  await a.client.changeMembers({ kind: "replace", id: "c", withId: "d", address }, LONG_TIMEOUT);
  await waitForVoters(a, "a b d");
  await b.stop();
  await send(d, 1);
  await assertCounts([a, d], 2);
});

test("startNode: a node stops with an explanation if its data directory is a stale copy", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const [, , c] = await members.startThree();
  const [data, image] = [join(members.folder, "c"), join(members.folder, "image")];
  await send(c, 1);
  await c.stop();
  cpSync(data, image, { recursive: true });
  const original = await members.start("c");
  // A peer records a start at its first Raft message. A client's write can bypass the node; this cannot.
  await original.caughtUp();
  await original.stop();
  members.wipe("c");
  cpSync(image, data, { recursive: true });
  await assert.rejects(
    async () => (await members.start("c")).caughtUp(),
    /is a copy: .*boot number.*If the original c still exists, delete this copy/su,
  );
});

test("wiped members that formed a second cluster shut down when an original member returns", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  await Promise.all((await members.startThree()).map((node) => node.stop()));
  for (const id of ["a", "b"]) members.wipe(id);
  await assert.rejects(members.start("a"), { code: "notBootstrapped" });

  const wiped = await Promise.all([members.start("a", BOOTSTRAP), members.start("b", BOOTSTRAP)]);
  // They are a majority, and have a log of their own by now.
  await wiped[0].caughtUp();
  const survivor = await members.start("c");
  for (const node of wiped) {
    await node.failed;
    await assert.rejects(node.caughtUp(), LOST_DATA);
  }
  assert.equal(survivor.failure, null);
});

test("two histories of a cluster whose third founder was late are never merged", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const write = async (ids: string[], key: string): Promise<void> => {
    const nodes = await Promise.all(ids.map((id) => members.start(id, BOOTSTRAP)));
    await nodes[0]?.client.put(key, "1", LONG_TIMEOUT);
    for (const node of nodes) await node.caughtUp();
    await Promise.all(nodes.map((node) => node.stop()));
  };
  await write(["a", "b"], "first");
  members.wipe("b");
  await write(["b", "c"], "second");

  const nodes = await Promise.all([members.start("a"), members.start("c")]);
  await until("a refusal", () =>
    nodes.some((node) => JSON.stringify(node.status()).includes("committed different changes")),
  );
  const { found } = await nodes[1].client.get("second", {
    consistency: "stale",
    endpoint: nodes[1].address,
  });
  assert.equal(found?.text(), "1");
});
