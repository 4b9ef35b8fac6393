import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { inflateRawSync } from "node:zlib";
import { packData, unpackData } from "@quorate/wire";
import { LEAN, type LeanRoot } from "../../src/handlers/object-state/effects.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import type { Listing } from "../../src/handlers/messages/side-jobs.ts";
import { buildListing } from "../../src/handlers/side-thread/listing.ts";
import { MissingCommands } from "../../src/handlers/timers/timer-views.ts";
import { timersOf } from "../../src/handlers/timers/stored-timer.ts";

function list(state: object, selector = ""): Listing {
  const image = packData([Object.keys(state), state]);
  const lastErrors = new Map<string, string>();
  return buildListing({ image, effects: NO_EFFECTS, subject: "state", selector, lastErrors });
}

function textOf(listing: Listing): string {
  if (typeof listing === "string") return listing;
  return Buffer.concat(listing.map((page) => inflateRawSync(page))).toString();
}

const jsonOf = (state: object, path = ""): unknown => JSON.parse(textOf(list(state, path)));

test("a listing of the state has a line for each item of a field, and JSON for every kind of value", () => {
  const orders = new Map([["lamp", { tags: new Set(["a"]) }]]);
  assert.equal(
    textOf(list({ orders, none: [], n: 1 })),
    '{\n  "orders": {\n    "lamp": {"tags":["a"]}\n  },\n  "none": [],\n  "n": 1\n}',
  );
  const values = [undefined, 2n, Number.NaN, new Date(0), Buffer.from("é"), Uint8Array.of(255)];
  const twins = new Map<unknown, string>().set(1, "number").set("1", "text");
  assert.deepEqual(jsonOf({ values, twins, byNumber: new Map([[7, "\uD800"]]) }), {
    values: [null, "2", "NaN", "1970-01-01T00:00:00.000Z", "é", { base64: "/w==" }],
    twins: [
      [1, "number"],
      ["1", "text"],
    ],
    byNumber: { 7: "\uD800" },
  });
});

test("a path passes through arrays, numbers and keys with dots, or says where it ends", () => {
  const users = new Map([
    ["ann@example", { carts: [] }],
    ["ann@example.com", { carts: [new Map([[7, null]])] }],
  ]);
  const state = { users, digits: [0, 1, 2, 3, 4, 5, 6] };
  assert.equal(jsonOf(state, "users.ann@example.com.carts.0.7"), null);
  assert.deepEqual(jsonOf(state, "users.ann@example"), { carts: [] });
  assert.equal(jsonOf({ users: new Map([["", 1]]) }, "users."), 1);
  assert.match(list(state, "users.") as string, /^the state has no users\.: users has ann/);
  assert.equal(list(state, "user"), "the state has no user: it has users, digits");
  assert.equal(list(state, "digits.9"), "the state has no digits.9: digits has 0, 1, 2, 3, 4, …");
  assert.equal(list(state, "digits.1.x"), "the state has no digits.1.x: digits.1 has no keys");
});

test("cycles, shared objects and long linked lists take space in proportion to the state", () => {
  const ann = { friends: [] as object[] };
  ann.friends.push(ann);
  assert.deepEqual(jsonOf({ users: { ann }, owner: ann }), {
    users: { ann: { friends: [{ $ref: "users.ann" }] } },
    owner: { $ref: "users.ann" },
  });
  assert.deepEqual(jsonOf({ users: { ann }, owner: ann }, "owner"), {
    friends: [{ $ref: "owner" }],
  });
  let head: object = {};
  for (let at = 0; at < 20_000; at++) head = { next: head, again: head };
  assert.ok(textOf(list({ head })).length < 20_000 * 250);
});

test("a long value is split into pages of bounded size, without loss", () => {
  const text = "😀é".repeat(200_000);
  const pages = list({ text }) as readonly Uint8Array[];
  assert.ok(pages.length > 4 && pages.every((page) => inflateRawSync(page).length <= 256 * 1024));
  assert.deepEqual(JSON.parse(textOf(pages)), { text });
});

test("missing commands: a search is paid for by changes, and a name goes with its last timer", () => {
  const timerOf = (name: string): unknown[] => [0, 0, name, new Uint8Array(0)];
  const timers = new Map(
    ["gone", "kept", "gone", "kept"].map((name, at) => [`t${at}`, timerOf(name)]),
  );
  const root = unpackData(packData([[], {}, false, timers]), LEAN) as LeanRoot;
  let lookups = 0;
  const missing = new MissingCommands((name) => ++lookups > 0 && name === "kept");
  assert.deepEqual(missing.find(root, 100), ["gone"]);
  timersOf(root)?.delete("t2");
  assert.deepEqual(missing.find(root, 1), ["gone"]);
  timersOf(root)?.set("t0", timerOf("kept"));
  assert.deepEqual([missing.find(root, 1), lookups], [[], 4]);
  timersOf(root)?.set("t4", timerOf("new"));
  assert.deepEqual(missing.find(root, 3), ["new"]);
});

test("a linked list of the largest state that 512 MiB allow is printed within that node's heap", async () => {
  let head: object | null = null;
  for (let at = 0; at < 400_000; at++) head = { next: head };
  const job = {
    image: packData([["head"], { head }]),
    effects: NO_EFFECTS,
    subject: "state",
    selector: "",
    lastErrors: new Map(),
  };
  const thread = new Worker(new URL("../../../../dist/side-thread.js", import.meta.url), {
    workerData: { job: { kind: "listing", listing: job } },
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: 170 },
  });
  const [listing] = await once(thread, "message");
  assert.equal(textOf(listing).split("next").length - 1, 400_000);
});
