import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { storeCluster, storeNode } from "./stored-folders.ts";

function deleteNamed(stateRoot: string, name: string): string[] {
  return LocalCluster.open(stateRoot, name)?.delete() ?? assert.fail(`${name} was not found`);
}

test("deleting a cluster: unrelated files in its folder are kept and reported", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  writeFileSync(join(directory, "notes.txt"), "mine");
  assert.deepEqual(deleteNamed(stateRoot, "demo"), [join(directory, "notes.txt")]);
  assert.deepEqual(readdirSync(directory), ["notes.txt"]);
});

test("deleting a cluster: another cluster's nodes in the same folder are kept", (context) => {
  const stateRoot = temporaryFolder(context);
  const directory = join(temporaryFolder(context), "shared");
  const first = storeCluster(stateRoot, "first", { directory });
  storeCluster(stateRoot, "second", { directory });
  // The second was started over the first, and only its n2 took the place.
  storeNode(first, "n1");
  assert.deepEqual(deleteNamed(stateRoot, "second"), [join(directory, "nodes", "n1")]);
  assert.deepEqual(readdirSync(join(directory, "nodes")), ["n1"]);
});

test("deleting a cluster: another cluster nested in its folder is kept", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "outer");
  storeCluster(stateRoot, "inner", { directory: join(directory, "inner") });
  assert.deepEqual(deleteNamed(stateRoot, "outer"), [join(directory, "inner")]);
  assert.equal(LocalCluster.open(stateRoot, "inner")?.node("n1").dataLost, false);
});

test("deleting a cluster: data behind a symlink to another disk is deleted too", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  const disk = temporaryFolder(context);
  const data = join(directory, "nodes", "n1", "data");
  renameSync(data, join(disk, "n1"));
  symlinkSync(join(disk, "n1"), data);
  assert.deepEqual(deleteNamed(stateRoot, "demo"), []);
  assert.deepEqual([readdirSync(disk), readdirSync(stateRoot)], [[], []]);
});

test("deleting a cluster: unrelated files in a symlinked data directory are kept", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  const disk = join(temporaryFolder(context), "disk");
  const data = join(directory, "nodes", "n1", "data");
  renameSync(data, disk);
  symlinkSync(disk, data);
  mkdirSync(join(disk, "photos"));
  assert.deepEqual(deleteNamed(stateRoot, "demo"), []);
  assert.deepEqual([readdirSync(disk), readdirSync(stateRoot)], [["photos"], []]);
});

for (const where of ["nodes/n1", "nodes/n1/data", "nodes/n1/data/snapshots"]) {
  test(`deleting a cluster: unrelated files in ${where} are kept and reported`, (context) => {
    const stateRoot = temporaryFolder(context);
    const { directory } = storeCluster(stateRoot, "demo");
    const snapshots = join(directory, "nodes/n1/data/snapshots");
    mkdirSync(snapshots);
    writeFileSync(join(snapshots, "7-1.snap"), "a snapshot");
    writeFileSync(join(snapshots, "reserve"), "");
    const photos = join(directory, where, "photos");
    mkdirSync(photos);
    assert.deepEqual(deleteNamed(stateRoot, "demo"), [photos]);
    assert.deepEqual(readdirSync(join(directory, where)), ["photos"]);
    assert.deepEqual(readdirSync(join(directory, "nodes")), ["n1"]);
  });
}

test("deleting a cluster: core dumps and crash reports are deleted too", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  const node = join(directory, "nodes", "n1");
  for (const name of ["core", "core.4711", "report.20260101.120000.4711.0.001.json"]) {
    writeFileSync(join(node, name), "");
  }
  assert.deepEqual(deleteNamed(stateRoot, "demo"), []);
  assert.deepEqual(readdirSync(stateRoot), []);
});

test("deleting a cluster: removes the cluster's folder even if the databases in it are damaged", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  for (const id of ["n1", "n2"]) {
    writeFileSync(join(directory, "nodes", id, "data", "raft.db"), "damaged");
    writeFileSync(join(directory, "nodes", id, "node.log"), "");
  }
  mkdirSync(join(directory, "verify"));
  assert.deepEqual(deleteNamed(stateRoot, "demo"), []);
  assert.deepEqual(readdirSync(stateRoot), []);
});

test("deleting a cluster: an external data directory is kept if nothing shows which cluster owns the data", (context) => {
  const stateRoot = temporaryFolder(context);
  const directory = temporaryFolder(context);
  storeCluster(stateRoot, "demo", { directory });
  const unknown = join(directory, "nodes", "n1");
  writeFileSync(join(unknown, "data", "raft.db"), "damaged");
  writeFileSync(join(unknown, "node.log"), "");
  assert.deepEqual(deleteNamed(stateRoot, "demo"), [unknown]);
  assert.deepEqual(readdirSync(join(unknown, "data")), ["raft.db"]);
  assert.deepEqual(readdirSync(join(directory, "nodes")), ["n1"]);
});

for (const moved of ["nodes", "nodes/n1", "nodes/n1/data"]) {
  test(`deleting a copy of a cluster keeps the original's data, even if ${moved} is a symlink to the same place in both`, (context) => {
    const stateRoot = temporaryFolder(context);
    const { directory } = storeCluster(stateRoot, "demo");
    const disk = join(temporaryFolder(context), "disk");
    const snapshot = join(directory, "nodes/n1/data/snapshots/7-1.snap");
    mkdirSync(dirname(snapshot));
    writeFileSync(snapshot, "a snapshot");
    renameSync(join(directory, moved), disk);
    symlinkSync(disk, join(directory, moved));
    cpSync(directory, join(stateRoot, "copy"), { recursive: true, verbatimSymlinks: true });
    assert.deepEqual(deleteNamed(stateRoot, "copy"), []);
    assert.deepEqual(readdirSync(stateRoot), ["demo"]);
    for (const id of ["n1", "n2"]) {
      assert.ok(existsSync(join(directory, "nodes", id, "data", "raft.db")), id);
    }
    assert.ok(existsSync(snapshot));
    assert.deepEqual(deleteNamed(stateRoot, "demo"), []);
    assert.ok(!existsSync(disk));
  });
}

test("deleting a cluster: when the given name is only a symlink to another cluster's folder, the deletion is refused", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory } = storeCluster(stateRoot, "demo");
  const disk = join(temporaryFolder(context), "disk");
  renameSync(directory, disk);
  symlinkSync(disk, directory);
  // What `cp -a demo copy` makes of it.
  symlinkSync(disk, join(stateRoot, "copy"));
  assert.throws(() => deleteNamed(stateRoot, "copy"), /"copy" is only a link to cluster "demo"/u);
  assert.ok(existsSync(join(disk, "nodes", "n1", "data", "raft.db")));
});

test("removing a node: its data is deleted only with purge", (context) => {
  for (const purge of [false, true]) {
    const stateRoot = temporaryFolder(context);
    const { directory } = storeCluster(stateRoot, "demo");
    const cluster = LocalCluster.open(stateRoot, "demo") ?? assert.fail();
    cluster.removeNode("n2", { wasMember: true, purge });
    const withData = ["n1", "n2"].filter((id) =>
      existsSync(join(directory, "nodes", id, "data", "raft.db")),
    );
    assert.deepEqual(withData, purge ? ["n1"] : ["n1", "n2"]);
  }
});
