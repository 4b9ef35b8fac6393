import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { claimPorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { createCluster, openForUp } from "../../src/local-cluster/create.ts";
import type { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { findFreeBasePort } from "../../src/local-cluster/processes/ports.ts";
import { storeCluster } from "./stored-folders.ts";

interface Fixture {
  readonly stateRoot: string;
  readonly elsewhere: string;
  readonly create: (name: string, directory: string) => Promise<LocalCluster>;
}

async function createFixture(context: TestContext): Promise<Fixture> {
  const stateRoot = join(temporaryFolder(context), "quorate");
  const claim = await claimPorts(10_000, 20_000, 100);
  context.after(() => claim.release());
  const basePort = await findFreeBasePort("127.0.0.1", 1, claim.firstPort);
  return {
    stateRoot,
    elsewhere: temporaryFolder(context),
    create: (name, directory) =>
      createCluster(stateRoot, name, { nodeCount: 1, basePort, directory }),
  };
}

test("up --dir: leaves no files behind if the folder cannot be created", async (context) => {
  const { stateRoot, elsewhere, create } = await createFixture(context);
  writeFileSync(join(elsewhere, "file"), "mine");
  symlinkSync("loop", join(elsewhere, "loop"));
  symlinkSync("absent/disk", join(elsewhere, "link"));
  storeCluster(stateRoot, "other");
  const before = readdirSync(elsewhere);
  const refusals: readonly (readonly [string, RegExp])[] = [
    [join(elsewhere, "file"), /cannot be created/u],
    [join(elsewhere, "file", "below"), /cannot be created/u],
    [join(elsewhere, "loop", "x"), /cannot be/u],
    [join(elsewhere, "link"), /cannot be created/u],
    ["/proc/quorate", /cannot be created/u],
    ["", /not a valid folder name/u],
    ["two\nlines", /not a valid folder name/u],
  ];
  for (const [directory, message] of refusals) {
    await assert.rejects(create("demo", directory), message, JSON.stringify(directory));
  }
  assert.deepEqual([readdirSync(elsewhere), readdirSync(stateRoot)], [before, ["other"]]);
});

test("up --dir: refuses another cluster's folder, or a folder inside a node's data", async (context) => {
  const { stateRoot, elsewhere, create } = await createFixture(context);
  const taken = join(elsewhere, "taken");
  storeCluster(stateRoot, "other", { directory: taken });
  const places = [
    taken,
    join(taken, "nodes", "n1", "data", "deep", "down"),
    join(stateRoot, "other"),
    join(stateRoot, "third"),
    stateRoot,
  ];
  for (const directory of places) {
    await assert.rejects(create("demo", directory), { code: "localConflict" }, directory);
  }
  assert.deepEqual(readdirSync(stateRoot), ["other"]);
  const { file } = await create("demo", join(elsewhere, "free"));
  assert.equal(file.directory, join(elsewhere, "free"));
});

test("up --dir: reuses a deleted cluster's folder even if unrelated files remain in it", async (context) => {
  const { elsewhere, create } = await createFixture(context);
  const before = await create("demo", elsewhere);
  const notes = join(elsewhere, "nodes", "n1", "notes");
  mkdirSync(notes, { recursive: true });
  assert.deepEqual(before.delete(), [notes]);
  const { file } = await create("demo", elsewhere);
  assert.equal(file.directory, elsewhere);
});

test("up --dir: finds a cluster's moved node data and remembers the new location", async (context) => {
  const { stateRoot, elsewhere } = await createFixture(context);
  const directory = join(elsewhere, "data");
  storeCluster(stateRoot, "demo", { directory });
  const moved = join(elsewhere, "moved");
  renameSync(directory, moved);
  const shape = { nodeCount: null, basePort: null, directory: moved };
  assert.equal(openForUp(stateRoot, "demo", shape)?.node("n1").dataLost, false);
  const remembered = openForUp(stateRoot, "demo", { ...shape, directory: null });
  assert.equal(remembered?.file.directory, moved);
});

test("up --dir: reconstructs a lost cluster.json from the nodes' folders", async (context) => {
  const { stateRoot, elsewhere } = await createFixture(context);
  const directory = join(elsewhere, "data");
  const file = storeCluster(stateRoot, "demo", { directory });
  const shape = { nodeCount: null, basePort: null, directory };
  writeFileSync(join(stateRoot, "demo", "cluster.json"), "");
  assert.deepEqual(openForUp(stateRoot, "demo", shape)?.file, file);
  rmSync(join(stateRoot, "demo"), { recursive: true });
  assert.deepEqual(openForUp(stateRoot, "demo", shape)?.file, file);
  assert.equal(openForUp(stateRoot, "second", shape), null);
  mkdirSync(join(elsewhere, "empty"));
  assert.equal(
    openForUp(stateRoot, "demo", { ...shape, directory: join(elsewhere, "empty") }),
    null,
  );
});
