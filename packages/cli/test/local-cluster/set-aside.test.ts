import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join, relative } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { deleteOrPutBackOldCluster } from "../../src/commands/local/old-cluster.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { setAside } from "../../src/local-cluster/set-aside.ts";
import type { CommandContext } from "../../src/input/context.ts";
import { storeCluster } from "./stored-folders.ts";

/** Every file below `folder`, with its contents. */
function filesIn(folder: string): Record<string, string> {
  const entries = fs.readdirSync(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((one) => one.isFile()).map((one) => join(one.parentPath, one.name));
  return Object.fromEntries(paths.map((path) => [path, fs.readFileSync(path, "utf8")]));
}

/** A secure cluster that has been set aside, and the files that it had before. */
function asideCluster(t: TestContext, isOutside: boolean, prepare?: (directory: string) => void) {
  const root = temporaryFolder(t);
  const stateRoot = join(root, "state");
  const own = join(stateRoot, "demo");
  const directory = isOutside ? join(root, "data") : own;
  const { clusterId } = storeCluster(stateRoot, "demo", { directory, secure: true });
  fs.writeFileSync(join(directory, "cluster.key"), clusterId);
  prepare?.(directory);
  const before = filesIn(root);
  setAside(LocalCluster.open(stateRoot, "demo") ?? assert.fail());
  const context = { stateRoot, printer: { line: () => undefined } } as unknown as CommandContext;
  const storeNew = (restoreFrom?: string, waiting: string[] = []): void => {
    const changes = { clusterId: "demo-ba9876543210", directory, secure: true } as const;
    storeCluster(stateRoot, "demo", { ...changes, restoreFrom });
    fs.writeFileSync(join(directory, "cluster.key"), changes.clusterId);
    for (const id of waiting) fs.rmSync(join(directory, "nodes", id, "data", "raft.db"));
  };
  return {
    root,
    own,
    directory,
    before,
    storeNew,
    settle: () => deleteOrPutBackOldCluster(context, "demo"),
  };
}

for (const isOutside of [false, true]) {
  const where = isOutside ? "with --dir" : "in the default folder";

  test(`local restore ${where}: after a crash while the old cluster's files are being moved aside, the files are put back`, async (t) => {
    for (const unmoved of [[], ["cluster.key"], ["nodes"], ["nodes", "cluster.key"]]) {
      const { root, directory, before, settle } = asideCluster(t, isOutside);
      for (const name of unmoved) {
        fs.renameSync(join(directory, "before-restore", name), join(directory, name));
      }
      assert.equal(await settle(), true);
      assert.deepEqual(filesIn(root), before);
      assert.equal(await settle(), false);
    }
  });

  test(`local restore ${where}: an unfinished restore is rolled back, and unrelated files are kept`, async (t) => {
    const { root, directory, before, storeNew, settle } = asideCluster(t, isOutside);
    storeNew("/backup.snap", ["n1", "n2"]);
    fs.writeFileSync(join(directory, "nodes", "notes.txt"), "mine");
    assert.equal(await settle(), true);
    const files = Object.entries(filesIn(root));
    assert.deepEqual(Object.fromEntries(files.filter(([, text]) => text !== "mine")), before);
    assert.equal(files.length, Object.keys(before).length + 1);
  });

  test(`local restore ${where}: cleanup after an interrupted restore deletes nothing if a node has already loaded the backup`, async (t) => {
    for (const waiting of [[], ["n1"]]) {
      const { root, storeNew, settle } = asideCluster(t, isOutside);
      storeNew("/backup.snap", waiting);
      const both = filesIn(root);
      assert.equal(await settle(), false);
      assert.deepEqual(filesIn(root), both);
    }
  });

  test(`local restore ${where}: deletes the old cluster's data even if that data is behind a relative symlink`, async (t) => {
    for (const name of ["nodes", "nodes/n1", "nodes/n1/data"]) {
      const { root, directory, storeNew, settle } = asideCluster(t, isOutside, (folder) => {
        const [link, target] = [join(folder, name), join(folder, "..", "elsewhere")];
        fs.renameSync(link, target);
        fs.symlinkSync(relative(dirname(link), target), link);
      });
      storeNew();
      await settle();
      assert.ok(Object.values(filesIn(root)).every((text) => text.includes("demo-ba9876543210")));
      assert.equal(fs.existsSync(join(directory, "before-restore")), false);
    }
  });

  test(`local restore ${where}: only the new cluster remains once the restore has finished`, async (t) => {
    const { root, own, directory, before, storeNew, settle } = asideCluster(t, isOutside);
    storeNew();
    assert.equal(await settle(), false);
    const files = filesIn(root);
    assert.deepEqual(Object.keys(files).toSorted(), Object.keys(before).toSorted());
    assert.ok(Object.values(files).every((text) => text.includes("demo-ba9876543210")));
    assert.ok([own, directory].every((one) => !fs.existsSync(join(one, "before-restore"))));
  });
}
