import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";

import type { Keys } from "@quorate/client/lib";
import { ALL_KEYS, op, QuorateClient } from "@quorate/client/lib";

import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

/** Unlimited in the long tests. */
const PACKAGES_MAX = process.env["QUORATE_LONG_TESTS"] === "1" ? Infinity : 2000;
const APT = "/usr/bin/apt-cache";

/** Names of packages and what the system's list says of them. */
type PackageList = Map<string, string>;

/** The packages that can be installed here, or at least those that are. */
async function readPackages(): Promise<PackageList> {
  const packages: PackageList = new Map();
  const apt = spawn(APT, ["dumpavail"], { stdio: ["ignore", "pipe", "ignore"] });
  const ended = once(apt, "close");
  let entry: string[] = [];
  for await (const line of createInterface({ input: apt.stdout })) {
    if (line !== "") {
      entry.push(line);
      continue;
    }
    const name = entry[0]?.replace("Package: ", "") ?? "";
    packages.set(`packages/${name}`, entry.join("\n"));
    entry = [];
    if (packages.size >= PACKAGES_MAX) break;
  }
  apt.kill();
  await ended;
  return packages;
}

/** Gives some packages a new version, and removes some others. */
function nextRelease(packages: PackageList): PackageList {
  const next = [...packages].flatMap(([key, text], at) => {
    if (at % 40 === 0) return [];
    const upgraded = text.replace(/^Version: .*$/mu, "$&+next");
    return [[key, at % 8 === 0 ? upgraded : text] as const];
  });
  return new Map(next);
}

function writeImport(file: string, packages: PackageList): void {
  const lines = [...packages].map(([key, value]) => JSON.stringify({ key, value }));
  writeFileSync(file, lines.join("\n"));
}

async function readStore(client: QuorateClient, keys: Keys): Promise<[string, string][]> {
  const found: [string, string][] = [];
  for await (const record of client.range(keys)) found.push([record.keyText(), record.text()]);
  return found;
}

function inOrder(packages: PackageList): [string, string][] {
  return [...packages].toSorted(([one], [other]) =>
    Buffer.compare(Buffer.from(one), Buffer.from(other)),
  );
}

/** Reads the store by several ranges; returns its revision. */
async function checkRanges(client: QuorateClient, packages: PackageList): Promise<number> {
  const all = inOrder(packages);
  assert.deepEqual(await readStore(client, ALL_KEYS), all);
  const prefix = "packages/a";
  const withPrefix = all.filter(([key]) => key.startsWith(prefix));
  assert.deepEqual(await readStore(client, { prefix }), withPrefix);
  const [[from] = [""], [to] = [""]] = [all[20], all[45]];
  assert.deepEqual(await readStore(client, { from, to }), all.slice(20, 45));
  const last = await client.list(ALL_KEYS, { limit: 3, order: "descend" });
  assert.equal(last.count, packages.size);
  const lastKeys = last.kvs.map((record) => record.keyText());
  assert.deepEqual(
    lastKeys,
    all
      .slice(-3)
      .map(([key]) => key)
      .toReversed(),
  );
  return last.revision;
}

/** Applies the given number of watch events, from `startRevision` on, to a copy of `packages`. */
async function follow(
  client: QuorateClient,
  packages: PackageList,
  { startRevision, events: expected }: { startRevision: number; events: number },
): Promise<PackageList> {
  const followed = new Map(packages);
  let left = expected;
  for await (const { events } of client.watch(ALL_KEYS, { startRevision })) {
    for (const { type, kv } of events) {
      if (type === "delete") followed.delete(kv.keyText());
      else followed.set(kv.keyText(), kv.text());
    }
    left -= events.length;
    if (left <= 0) break;
  }
  assert.equal(left, 0, "a key changed twice");
  return followed;
}

test("real data: after importing the system's apt package list, range reads and a watch match the source", async (context) => {
  if (!existsSync(APT)) {
    context.skip(`this system has no ${APT}, and so no list of packages`);
    return;
  }
  const packages = await readPackages();
  context.diagnostic(`${packages.size} packages`);
  assert.ok(packages.size > 50);
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const client = new QuorateClient({
    endpoints: [`127.0.0.1:${quorate.basePort}`],
    timeoutMs: GENEROUS_MS,
  });
  context.after(() => client.close());
  const file = join(quorate.stateHome, "packages.ndjson");
  writeImport(file, packages);
  assert.equal(await quorate.succeed("import", file), `imported ${packages.size} keys\n`);
  const revision = await checkRanges(client, packages);

  const next = nextRelease(packages);
  writeImport(file, next);
  const gone = [...packages.keys()].filter((key) => !next.has(key));
  const changed = [...next].filter(([key, text]) => packages.get(key) !== text).length;
  const events = changed + gone.length;
  const following = follow(client, packages, { startRevision: revision + 1, events });
  const told = await quorate.succeed("import", file);
  assert.equal(told, `imported ${changed} keys; ${next.size - changed} already existed\n`);
  for (let at = 0; at < gone.length; at += 100) {
    await client.txn({ success: gone.slice(at, at + 100).map((key) => op.deleteRange(key)) });
  }
  assert.deepEqual(inOrder(await following), inOrder(next));
  await checkRanges(client, next);
  const deleted = await quorate.succeed("del", "", "--prefix", "--in-parts", "-y");
  assert.equal(deleted, `${next.size}\n`);
  assert.equal(await quorate.succeed("ls"), "");
});
