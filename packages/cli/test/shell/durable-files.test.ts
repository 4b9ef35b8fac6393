import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { persistFile } from "@quorate/wire/files";
import { createClusterKey, serializeClusterKey, writeSecretFile } from "@quorate/wire/pki";
import { replaceKeyFile } from "../../src/cluster-key/key-file.ts";
import { DeploymentFolder } from "../../src/deploy/deployment-folder.ts";
import { DOCKERFILE, packThisPackage, TARBALL } from "../../src/deploy/image.ts";
import { caPathOf } from "../../src/local-cluster/folders/stored-cluster.ts";
import { writePrivateFile } from "../../src/shell/private-file.ts";
import { ExportFile } from "../../src/transfer/export-file.ts";

function onSync(t: TestContext, listener: (stats: fs.Stats) => void): void {
  t.mock.method(fs, "fsyncSync", (descriptor: number) => listener(fs.fstatSync(descriptor)));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

/** Returns a check that a file, as it is now, and its names below `root` have all been synced. */
function watchSyncs(t: TestContext, root: string): (path: string) => void {
  const describeFile = ({ ino, size, mode }: fs.Stats): string => `${ino} ${size} ${mode}`;
  const describeName = (path: string): string => `${path} ${fs.lstatSync(path).ino}`;
  const synced = new Set<string>();
  onSync(t, (stats) => {
    synced.add(describeFile(stats));
    for (const name of fs.readdirSync(root, { recursive: true, encoding: "utf8" })) {
      const path = join(root, name);
      if (fs.statSync(dirname(path)).ino === stats.ino) synced.add(describeName(path));
    }
  });
  return (path) => {
    assert.ok(synced.has(describeFile(fs.statSync(path))), `the contents of ${path}`);
    for (let name = path; name !== root; name = dirname(name)) {
      assert.ok(synced.has(describeName(name)), `the name ${name}`);
    }
  };
}

const WRITERS: Readonly<Record<string, (path: string) => Promise<void> | void>> = {
  export: async (path) => {
    const file = await ExportFile.create(path);
    try {
      await file.write("new");
      await file.complete();
    } finally {
      await file.close();
    }
  },
  report: (path) => writePrivateFile(path, "new"),
  secret: (path) => writeSecretFile(path, "new", "replace"),
};

test("a written file is synced with its new folders, also behind a symbolic link", async (t) => {
  const root = temporaryFolder(t);
  const assertDurable = watchSyncs(t, root);
  for (const [name, write] of Object.entries(WRITERS)) {
    const [path, link] = [join(root, name, "new", "file"), join(root, `${name}-link`)];
    fs.mkdirSync(dirname(path), { recursive: true });
    await write(path);
    assertDurable(path);
    fs.symlinkSync(path, link);
    await write(link);
    assertDurable(path);
  }
});

test("a deployment's files and a rotated key's CA file are synced, with their modes", async (t) => {
  const root = temporaryFolder(t);
  const assertDurable = watchSyncs(t, root);
  const folder = new DeploymentFolder(join(root, "sites", "prod"), "prod");
  assertDurable(join(folder.path, (await folder.createKeyIfMissing()).path));
  folder.write(DOCKERFILE, true);
  assertDurable(join(folder.path, DOCKERFILE.path));
  fs.writeFileSync(join(folder.path, TARBALL), "old");
  await packThisPackage(folder.path);
  for (const name of [TARBALL, `${TARBALL}.old`]) assertDurable(join(folder.path, name));

  const [path, key] = [join(root, "other.key"), await createClusterKey("other")];
  writeSecretFile(path, serializeClusterKey(key), "create");
  fs.writeFileSync(caPathOf(path), "old");
  replaceKeyFile({ path, key, commandArgument: "" }, key);
  assertDurable(caPathOf(path));
});

test("a file system that cannot sync is no error, but a failed sync is", async (t) => {
  const path = join(temporaryFolder(t), "file");
  let code = "";
  onSync(t, (stats) => {
    if (stats.isDirectory()) throw Object.assign(new Error(code), { code });
  });
  for (const write of Object.values(WRITERS)) {
    for (code of ["EINVAL", "ENOTSUP"]) await write(path);
    code = "EIO";
    await assert.rejects(async () => await write(path));
  }
});

test("a read-only folder further up is no error, but a file system that has turned read-only is", (t) => {
  const root = temporaryFolder(t);
  const path = join(root, "writable", "file");
  fs.mkdirSync(dirname(path));
  fs.writeFileSync(path, "new");
  let readOnly = root;
  onSync(t, ({ ino }) => {
    if (ino !== fs.statSync(readOnly).ino) return;
    throw Object.assign(new Error("read-only"), { code: "EROFS" });
  });
  persistFile(path);
  for (readOnly of [path, dirname(path)]) assert.throws(() => persistFile(path), { code: "EROFS" });
});

test(
  "persistFile accepts a name that is not UTF-8, a deleted file and a device",
  { skip: process.platform !== "linux" },
  (t) => {
    const folder = Buffer.concat([Buffer.from(`${temporaryFolder(t)}/`), Buffer.of(0xff)]);
    const path = Buffer.concat([folder, Buffer.from("/file")]);
    fs.mkdirSync(folder);
    const descriptor = fs.openSync(path, "w");
    t.after(() => fs.closeSync(descriptor));
    const synced: number[] = [];
    onSync(t, ({ ino }) => synced.push(ino));
    persistFile("/dev/null");
    persistFile(path);
    assert.deepEqual(synced.slice(0, 2), [fs.statSync(path).ino, fs.statSync(folder).ino]);
    fs.rmSync(path);
    persistFile(`/dev/fd/${descriptor}`);
    assert.equal(synced.at(-1), fs.fstatSync(descriptor).ino);
  },
);
