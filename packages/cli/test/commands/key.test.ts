import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import type { UserInfo } from "@quorate/wire";
import { createClusterKey, parseClusterKey, rotateClusterKey } from "@quorate/wire/pki";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { affectedUsers } from "../../src/cluster-key/member-security.ts";
import { type Ended, runHere, TODAY } from "../system/run-here.ts";

interface KeyDocument {
  readonly isChanged: boolean;
  readonly signer: { readonly id: string };
  readonly previous: { readonly id: string } | null;
}

/** A machine without any cluster. None of these commands connects anywhere. */
function prepare(t: TestContext) {
  const folder = temporaryFolder(t);
  const file = join(folder, "cluster.key");
  const around = {
    environment: { XDG_STATE_HOME: folder },
    commandPrefix: "quorate",
    scriptPath: "",
  };
  const run = (...args: string[]): Promise<Ended> => runHere(TODAY, ["key", ...args], around);
  const json = async (...args: string[]): Promise<KeyDocument> => {
    const { code, stdout, stderr } = await run(...args, "-o", "json");
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout, /BEGIN/u);
    return JSON.parse(stdout) as KeyDocument;
  };
  return { folder, file, run, json, text: () => fs.readFileSync(file, "utf8") };
}

test("key create: two concurrent runs write one key, and both report that key", async (t) => {
  const { folder, file, json, text } = prepare(t);
  const both = await Promise.all([1, 2].map(() => json("create", file, "--cluster-id", "prod")));
  assert.equal(both.filter(({ isChanged }) => isChanged).length, 1);
  const { id } = parseClusterKey(text()).signer;
  assert.deepEqual(
    both.map(({ signer }) => signer.id),
    [id, id],
  );
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  assert.deepEqual(fs.readdirSync(folder), ["cluster.key"]);
});

test("key create: another cluster's key, or any other file, is never overwritten", async (t) => {
  const { file, run, json, text } = prepare(t);
  await json("create", file, "--cluster-id", "prod");
  for (const [before, problem] of [
    [text(), /is the key of cluster prod/u],
    ["notes", /is not a cluster key/u],
  ] as const) {
    fs.writeFileSync(file, before);
    const { code, stderr } = await run("create", file, "--cluster-id", "test");
    assert.deepEqual([code, text()], [1, before]);
    assert.match(stderr, problem);
  }
  assert.equal((await run("create", file, "--cluster-id", "a/b")).code, 2);
});

test("running 'key rotate' or 'key retire' a second time changes nothing", async (t) => {
  const { file, run, json, text } = prepare(t);
  const created = await json("create", file, "--cluster-id", "prod");
  const rotated = await json("rotate", file);
  assert.deepEqual([rotated.isChanged, rotated.previous], [true, created.signer]);
  const before = text();
  assert.deepEqual(await json("rotate", file), { ...rotated, isChanged: false });
  const unchecked = await run("retire", file);
  assert.match(unchecked.stderr, /where is cluster prod/u);
  assert.deepEqual([unchecked.code, text()], [2, before]);
  assert.deepEqual((await json("status", file)).previous, created.signer);

  const retired = await json("retire", file, "--force");
  assert.deepEqual(
    [retired.isChanged, retired.signer, retired.previous],
    [true, rotated.signer, null],
  );
  assert.equal(parseClusterKey(text()).previous, null);
  assert.equal((await json("retire", file)).isChanged, false);
});

test("key rotate: when run twice concurrently, exactly one command succeeds, and the key file holds the winner's CA", async (t) => {
  const { file, run, json, text } = prepare(t);
  await json("create", file, "--cluster-id", "prod");
  const both = await Promise.all([run("rotate", file), run("rotate", file)]);
  assert.deepEqual(new Set(both.map(({ code }) => code)), new Set([0, 9]));
  const { id } = parseClusterKey(text()).signer;
  assert.match(
    both.find(({ code }) => code === 0)?.stdout ?? "",
    new RegExp(`CA ${id} signs`, "u"),
  );
});

test("key rotate: exits 3 for a missing key file, and asks which key to use if none is given", async (t) => {
  const { file, run } = prepare(t);
  assert.equal((await run("rotate", file)).code, 3);
  assert.match((await run("rotate")).stderr, /which cluster key/u);
});

test("key retire: expired certificates are ignored when listing the affected users", async () => {
  const key = await rotateClusterKey(await createClusterKey("prod"));
  const [old, next] = [key.previous?.id ?? "", key.signer.id];
  const user = (name: string, ends: Record<string, number>): UserInfo => ({
    name,
    roles: [],
    hasPassword: name === "person",
    revokedSerials: [],
    certificates: Object.entries(ends).map(([issuer, expiresAtMs]) => ({
      serial: "1",
      issuer,
      expiresAtMs,
    })),
  });
  const users = [
    user("stale", { [old]: 9, [next]: 1 }),
    user("both", { [old]: 9, [next]: 9 }),
    user("gone", { [old]: 1 }),
    user("person", {}),
  ];
  const expected = { onlyOld: ["stale"], alsoOld: ["both"], withPassword: ["person"] };
  assert.deepEqual(affectedUsers({ users }, key, 5), expected);
});
