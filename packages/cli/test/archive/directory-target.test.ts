import assert from "node:assert/strict";
import { readdirSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { DirectoryTarget } from "../../src/archive/directory-target.ts";
import { checkTargetContract, collect } from "./target-contract.ts";
import { fileHandles, mockBuiltin, systemError } from "../../../node/test/storage/system-faults.ts";

const BYTES = Buffer.from("value");

test("a directory keeps the promises of a target", async (t) => {
  const folder = temporaryFolder(t);
  await checkTargetContract(new DirectoryTarget(join(folder, "new/archive")), folder);
});

test("files and folders are private, and a folder goes with its last file", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  const target = new DirectoryTarget(root);
  await target.put("a/b/c", BYTES);
  const modes = ["", "a", "a/b/c"].map((name) => statSync(join(root, name)).mode & 0o777);
  assert.deepEqual(modes, [0o700, 0o700, 0o600]);
  await target.delete("a/b/c");
  assert.deepEqual(readdirSync(root), []);
});

test("the partial file of a crashed writer is never listed, and is removed once old", async (t) => {
  const root = temporaryFolder(t);
  for (const name of ["old", "new"]) writeFileSync(join(root, `.quorate-partial-${name}`), "");
  utimesSync(join(root, ".quorate-partial-old"), 1, 1);
  const target = new DirectoryTarget(root);
  assert.deepEqual(await collect(target.list("")), []);
  await assert.rejects(target.upload("a", root), { failure: "denied" });
  assert.deepEqual(readdirSync(root), [".quorate-partial-new"]);
});

test("a directory that disappears, as an unmounted one does, is unreachable and not empty", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  const target = new DirectoryTarget(root);
  await target.put("a", BYTES);
  rmSync(root, { recursive: true });
  await assert.rejects(target.put("a", BYTES), { failure: "unreachable" });
  await assert.rejects(target.get("a"), { failure: "unreachable" });
  await assert.rejects(collect(target.list("")), { failure: "unreachable" });
});

test("a file in place of the directory is refused", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  writeFileSync(root, "");
  await assert.rejects(new DirectoryTarget(root).put("a", BYTES), { failure: "denied" });
});

test("a dangling link is not listed, and an old foreign file is not removed", async (t) => {
  const root = temporaryFolder(t);
  await fs.symlink("gone", join(root, "link"));
  writeFileSync(join(root, "notes"), "");
  utimesSync(join(root, "notes"), 1, 1);
  const target = new DirectoryTarget(root);
  await target.put("a", BYTES);
  assert.deepEqual(
    (await collect(target.list(""))).map(({ name }) => name),
    ["a", "notes"],
  );
});

test("without hard links a create still replaces nothing, but a disk error fails it", async (t) => {
  const root = temporaryFolder(t);
  const target = new DirectoryTarget(root);
  let code = "ENOTSUP";
  mockBuiltin(t, fs, "link", () => Promise.reject(systemError(code)));
  await target.create("a", BYTES);
  await assert.rejects(target.create("a", Buffer.of(1)), { failure: "exists" });
  assert.deepEqual(await target.get("a"), BYTES);
  code = "EIO";
  await assert.rejects(target.create("b", BYTES), { failure: "unreachable" });
  assert.deepEqual(readdirSync(root), ["a"]);
});

test("a folder that cannot be synced is tolerated, but a failed sync is not", async (t) => {
  const target = new DirectoryTarget(temporaryFolder(t));
  let error = systemError("EINVAL");
  t.mock.method(await fileHandles(), "sync", () => Promise.reject(error));
  await target.delete("a");
  error = systemError("EIO");
  await assert.rejects(target.delete("a"), { failure: "unreachable" });
  error = new TypeError("a bug, which no retry can cure");
  await assert.rejects(target.delete("a"), error);
});

test("after its signal, a directory fails with the signal's reason", async (t) => {
  const reason = systemError("EINTR");
  const target = new DirectoryTarget(temporaryFolder(t), AbortSignal.abort(reason));
  await assert.rejects(target.put("a", BYTES), reason);
});
