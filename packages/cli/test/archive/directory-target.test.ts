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

test("DirectoryTarget satisfies the archive target contract", async (t) => {
  const folder = temporaryFolder(t);
  await checkTargetContract(new DirectoryTarget(join(folder, "new/archive")), folder);
});

test("archive directory: files and folders are owner-only, and deleting a folder's last file removes the folder", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  const target = new DirectoryTarget(root);
  await target.put("a/b/c", BYTES);
  const modes = ["", "a", "a/b/c"].map((name) => statSync(join(root, name)).mode & 0o777);
  assert.deepEqual(modes, [0o700, 0o700, 0o600]);
  await target.delete("a/b/c");
  assert.deepEqual(readdirSync(root), []);
});

test("archive directory: a partial file left by a crashed writer is never listed, and is removed once it is old", async (t) => {
  const root = temporaryFolder(t);
  for (const name of ["old", "new"]) writeFileSync(join(root, `.quorate-partial-${name}`), "");
  utimesSync(join(root, ".quorate-partial-old"), 1, 1);
  const target = new DirectoryTarget(root);
  assert.deepEqual(await collect(target.list("")), []);
  await assert.rejects(target.upload("a", root), { failure: "denied" });
  assert.deepEqual(readdirSync(root), [".quorate-partial-new"]);
});

test("an archive directory that disappears is reported as unreachable, not as empty", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  const target = new DirectoryTarget(root);
  await target.put("a", BYTES);
  rmSync(root, { recursive: true });
  await assert.rejects(target.put("a", BYTES), { failure: "unreachable" });
  await assert.rejects(target.get("a"), { failure: "unreachable" });
  await assert.rejects(collect(target.list("")), { failure: "unreachable" });
});

test("DirectoryTarget refuses a put if its root path is a regular file", async (t) => {
  const root = join(temporaryFolder(t), "archive");
  writeFileSync(root, "");
  await assert.rejects(new DirectoryTarget(root).put("a", BYTES), { failure: "denied" });
});

test("archive directory: dangling symlinks are not listed, and old unrelated files are not deleted", async (t) => {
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

test("archive directory: when hard links are unsupported, create() still never overwrites a file", async (t) => {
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

test("DirectoryTarget ignores an unsupported directory fsync, but fails on an fsync I/O error", async (t) => {
  const target = new DirectoryTarget(temporaryFolder(t));
  let error = systemError("EINVAL");
  t.mock.method(await fileHandles(), "sync", () => Promise.reject(error));
  await target.delete("a");
  error = systemError("EIO");
  await assert.rejects(target.delete("a"), { failure: "unreachable" });
  error = new TypeError("a bug, which no retry can cure");
  await assert.rejects(target.delete("a"), error);
});

test("DirectoryTarget rejects with the abort reason once its signal is aborted", async (t) => {
  const reason = systemError("EINTR");
  const target = new DirectoryTarget(temporaryFolder(t), AbortSignal.abort(reason));
  await assert.rejects(target.put("a", BYTES), reason);
});
