import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { listClusterNames } from "../../src/local-cluster/folders/state-directory.ts";
import { asFirstRelease, storeCluster } from "./stored-folders.ts";

function opened(stateRoot: string, name: string): LocalCluster {
  const cluster = LocalCluster.open(stateRoot, name);
  assert.ok(cluster !== null, `${name} was not found`);
  return cluster;
}

function kindOf(stateRoot: string, name: string): string {
  return opened(stateRoot, name).location.kind;
}

/** As this version writes it, and as the first release did. */
const WRITERS: readonly (readonly [string, (stateRoot: string, name: string) => void])[] = [
  ["", () => undefined],
  [" of the first release", asFirstRelease],
];

function stateRootIn(context: TestContext): string {
  return join(temporaryFolder(context), "state", "quorate");
}

for (const [writer, asWritten] of WRITERS) {
  test(`a moved state folder${writer}: clusters use their data at the new location`, (context) => {
    const stateRoot = stateRootIn(context);
    storeCluster(stateRoot, "demo");
    asWritten(stateRoot, "demo");
    const moved = join(temporaryFolder(context), "quorate");
    renameSync(stateRoot, moved);
    const cluster = opened(moved, "demo");
    assert.equal(cluster.file.directory, join(moved, "demo"));
    assert.equal(cluster.node("n1").dataLost, false);
    cluster.prepareForChange();
    assert.deepEqual(opened(moved, "demo").location, { ...cluster.location, isRecorded: true });
  });

  test(`a copied cluster folder${writer}: cannot start while the original exists`, (context) => {
    const stateRoot = stateRootIn(context);
    storeCluster(stateRoot, "demo");
    asWritten(stateRoot, "demo");
    cpSync(join(stateRoot, "demo"), join(stateRoot, "backup"), { recursive: true });
    assert.equal(kindOf(stateRoot, "demo"), "own");
    assert.throws(
      () => opened(stateRoot, "backup").prepareForChange(),
      (error: Error & { readonly code: string; readonly why: readonly string[] }) => {
        assert.equal(error.code, "localConflict");
        assert.match(error.message, /"backup" is a copy: .*\/demo$/u);
        assert.match(error.why.join("\n"), /\/backup/u);
        return true;
      },
    );
  });

  test(`a copied cluster folder${writer}: deleting the copy leaves the original intact`, (context) => {
    const stateRoot = stateRootIn(context);
    const { directory } = storeCluster(stateRoot, "demo");
    asWritten(stateRoot, "demo");
    cpSync(directory, join(stateRoot, "backup"), { recursive: true });
    const before = readdirSync(directory, { recursive: true });
    assert.deepEqual(opened(stateRoot, "backup").delete(), []);
    assert.deepEqual(readdirSync(stateRoot), ["demo"]);
    assert.deepEqual(readdirSync(directory, { recursive: true }), before);
  });

  test(`a copied cluster.json${writer}: deleting the duplicate cluster keeps the original cluster's data`, (context) => {
    const stateRoot = stateRootIn(context);
    const outside = join(temporaryFolder(context), "data");
    const places = { demo: join(stateRoot, "demo"), far: outside };
    for (const [name, directory] of Object.entries(places)) {
      storeCluster(stateRoot, name, { directory });
      asWritten(stateRoot, name);
      const copy = join(stateRoot, `${name}-copy`);
      mkdirSync(copy);
      cpSync(join(stateRoot, name, "cluster.json"), join(copy, "cluster.json"));
      assert.equal(kindOf(stateRoot, `${name}-copy`), "copy");
      opened(stateRoot, `${name}-copy`).delete();
      assert.deepEqual(readdirSync(join(directory, "nodes")), ["n1", "n2"]);
    }
    assert.deepEqual(listClusterNames(stateRoot), ["demo", "far"]);
  });

  test(`a copied cluster folder${writer}: becomes usable once the original is deleted`, (context) => {
    const stateRoot = stateRootIn(context);
    const { directory } = storeCluster(stateRoot, "demo");
    asWritten(stateRoot, "demo");
    cpSync(directory, join(stateRoot, "backup"), { recursive: true });
    rmSync(directory, { recursive: true });
    opened(stateRoot, "backup").prepareForChange();
    assert.equal(kindOf(stateRoot, "backup"), "own");
  });
}

test("when a cluster's folder is copied and then renamed, the CLI can still tell the original from the copy", (context) => {
  const stateRoot = stateRootIn(context);
  const { directory } = storeCluster(stateRoot, "demo");
  cpSync(directory, join(stateRoot, "a-copy"), { recursive: true });
  renameSync(directory, join(stateRoot, "renamed"));
  assert.deepEqual([kindOf(stateRoot, "renamed"), kindOf(stateRoot, "a-copy")], ["own", "copy"]);
});

test("a cluster whose folder was copied twice and then deleted does not start until only one copy remains", (context) => {
  const stateRoot = stateRootIn(context);
  const { directory } = storeCluster(stateRoot, "demo");
  for (const name of ["one", "two"]) cpSync(directory, join(stateRoot, name), { recursive: true });
  rmSync(directory, { recursive: true });
  assert.throws(
    () => opened(stateRoot, "one").prepareForChange(),
    /\/one and .*\/two hold the same cluster/u,
  );
  renameSync(join(stateRoot, "two"), join(temporaryFolder(context), "two"));
  opened(stateRoot, "one").prepareForChange();
});

test("a symlink to a cluster folder opens that cluster under its real name", (context) => {
  const stateRoot = stateRootIn(context);
  const { directory } = storeCluster(stateRoot, "demo");
  symlinkSync("demo", join(stateRoot, "alias"));
  assert.equal(opened(stateRoot, "alias").name, "demo");
  assert.deepEqual(listClusterNames(stateRoot), ["demo"]);
  assert.throws(
    () => opened(stateRoot, "alias").delete(),
    /"alias" is only a link to cluster "demo"/u,
  );
  const disk = join(temporaryFolder(context), "disk");
  renameSync(directory, disk);
  symlinkSync(disk, directory);
  const cluster = opened(stateRoot, "demo");
  assert.deepEqual([cluster.location.kind, cluster.node("n1").dataLost], ["own", false]);
  assert.deepEqual(cluster.delete(), []);
  assert.deepEqual(readdirSync(stateRoot), ["alias"]);
});

test("after its state folder is moved, the CLI still finds cluster data that is stored outside that folder", (context) => {
  const home = temporaryFolder(context);
  const stateRoot = join(home, "state", "quorate");
  storeCluster(stateRoot, "demo", { directory: join(home, "data") });
  const moved = join(temporaryFolder(context), "home");
  mkdirSync(moved);
  renameSync(join(home, "state"), join(moved, "state"));
  const movedRoot = join(moved, "state", "quorate");
  assert.equal(opened(movedRoot, "demo").file.directory, join(home, "data"));
  renameSync(join(home, "data"), join(moved, "data"));
  assert.equal(opened(movedRoot, "demo").file.directory, join(moved, "data"));
});
