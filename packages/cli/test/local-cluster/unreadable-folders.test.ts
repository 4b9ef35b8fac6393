import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { raceForFolders } from "@quorate/testkit/folder-race";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { CommandError } from "../../src/shell/errors.ts";
import { openAllClusters } from "../../src/local-cluster/all-clusters.ts";
import { fileFailure } from "../../src/shell/file-failure.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { readLogTail } from "../../src/local-cluster/folders/node-log.ts";
import { readRunFile } from "../../src/local-cluster/folders/run-file.ts";
import {
  listClusterNames,
  makePrivateDirectory,
  replaceFile,
} from "../../src/local-cluster/folders/state-directory.ts";
import { withoutRights } from "./without-rights.ts";
import { storeCluster } from "./stored-folders.ts";

test("an unreadable cluster folder is reported, and does not stop other clusters from opening", (context) => {
  const stateRoot = temporaryFolder(context);
  chmodSync(stateRoot, 0o755);
  const theirs = storeCluster(stateRoot, "theirs").directory;
  const mine = storeCluster(stateRoot, "mine").directory;
  const found = withoutRights(theirs, [mine], () => openAllClusters(stateRoot));
  assert.deepEqual(
    found.clusters.map(({ name }) => name),
    ["mine"],
  );
  const [unreadable] = found.unreadable;
  assert.equal(unreadable?.name, "theirs");
  assert.match(unreadable.error.why.join("\n"), /EACCES: permission denied/u);
  assert.doesNotMatch(unreadable.error.remedies.join("\n"), /--fresh|--purge|\brm\b/u);
});

test("a node's data without read permission is reported as unreadable, not as lost", (context) => {
  const stateRoot = temporaryFolder(context);
  chmodSync(stateRoot, 0o755);
  const { directory } = storeCluster(stateRoot, "demo");
  const data = join(directory, "nodes", "n1", "data");
  const cluster = LocalCluster.open(stateRoot, "demo");
  const report = withoutRights(data, [], () => cluster?.node("n1"));
  assert.deepEqual([report?.dataLost, report?.state], [false, "down"]);
  assert.match(report?.folderProblem ?? "", /cannot be read: EACCES/u);
});

test("files created under sudo in a user's folder are owned by that user", (context) => {
  const folder = temporaryFolder(context);
  if (process.geteuid?.() === 0) chownSync(folder, 65_534, 65_534);
  makePrivateDirectory(join(folder, "deep", "down"));
  replaceFile(join(folder, "deep", "down", "run.json"), "{}");
  const { uid } = statSync(folder);
  for (const name of ["deep", "deep/down", "deep/down/run.json"]) {
    assert.equal(statSync(join(folder, name)).uid, uid, name);
  }
});

test("two commands that create the same folders concurrently both succeed", async (context) => {
  const url = new URL("../../src/local-cluster/folders/state-directory.ts", import.meta.url).href;
  const maker = { url, name: "makePrivateDirectory" };
  assert.deepEqual(await raceForFolders(temporaryFolder(context), maker), []);
});

test("a permission error never suggests chown for a folder that does not belong to Quorate", () => {
  const error = Object.assign(new Error("EACCES"), { code: "EACCES", syscall: "open" });
  const advice = (path: string): string => {
    const failure = fileFailure(path, "read", error);
    assert.ok(failure instanceof CommandError);
    return failure.remedies.join("\n");
  };
  assert.doesNotMatch(advice("/proc/1/x"), /chown/u);
  assert.doesNotMatch(advice("/x"), /chown/u);
});

test("a log file without read permission causes an error instead of appearing empty", (context) => {
  const { directory } = storeCluster(temporaryFolder(context), "demo");
  const folder = join(directory, "nodes", "n1");
  const read = (): unknown => readLogTail(join(folder, "node.log"), 10);
  assert.throws(() => withoutRights(folder, [], read), /node\.log cannot be read/u);
  assert.deepEqual(readLogTail(join(folder, "absent.log"), 10), []);
});

test("an unreadable state folder causes an error instead of an empty cluster list", (context) => {
  const folder = temporaryFolder(context);
  writeFileSync(join(folder, "file"), "");
  symlinkSync("loop", join(folder, "loop"));
  assert.throws(() => listClusterNames(join(folder, "file", "quorate")), /cannot be read/u);
  assert.throws(() => listClusterNames(join(folder, "loop", "quorate")), /cannot be read/u);
  assert.deepEqual(listClusterNames(join(folder, "absent")), []);
});

for (const left of ["", '{"formatVersion": 2, "clus']) {
  const what = left === "" ? "empty" : "cut short";
  test(`a cluster.json that is ${what} after a power cut is rebuilt from the nodes' logs`, (context) => {
    const stateRoot = temporaryFolder(context);
    const file = storeCluster(stateRoot, "demo", { removedIds: [] });
    const path = join(stateRoot, "demo", "cluster.json");
    writeFileSync(path, left);
    const [cluster] = openAllClusters(stateRoot).clusters;
    assert.deepEqual(cluster?.file, file);
    cluster.prepareForChange();
    assert.match(readFileSync(path, "utf8"), /"clusterId": "demo-0123456789ab"/u);
  });

  test(`an unrecoverable cluster.json (${what}) is reported, and other clusters still open`, (context) => {
    const stateRoot = temporaryFolder(context);
    storeCluster(stateRoot, "demo");
    mkdirSync(join(stateRoot, "broken"));
    writeFileSync(join(stateRoot, "broken", "cluster.json"), left);
    const { clusters, unreadable } = openAllClusters(stateRoot);
    assert.deepEqual([clusters[0]?.name, unreadable[0]?.name], ["demo", "broken"]);
    assert.match(unreadable[0]?.error.message ?? "", /is damaged/u);
  });

  test(`a run.json that is ${what} after a power cut is treated as absent`, (context) => {
    const folder = temporaryFolder(context);
    writeFileSync(join(folder, "run.json"), left);
    assert.equal(readRunFile(folder), null);
  });
}
