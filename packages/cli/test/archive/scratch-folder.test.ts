import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/eventually";

import { makeScratchFolder } from "../../src/process/scratch-folder.ts";

const TMPDIR = tmpdir();
/** No system has such a process id. */
const DEAD_PID = 99_999_999;
const OTHER_PID_SPACE = "0123456789abcdef";

/** Enters an empty TMPDIR. Returns the name that a process of this host or another would choose. */
async function prepare(t: TestContext): Promise<(pid: number, space?: string) => string> {
  const root = fs.mkdtempSync(join(TMPDIR, "scratch-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  process.env["TMPDIR"] = root;
  const own = await makeScratchFolder("restore");
  fs.rmdirSync(own);
  const ownSpace = basename(own).split("-")[3];
  return (pid, space = ownSpace) => `quorate-restore-scratch-${space}-${pid}-abcdef`;
}

function createFolder(name: string, file = "backup"): string {
  const folder = join(tmpdir(), name);
  fs.mkdirSync(folder);
  fs.writeFileSync(join(folder, file), "data");
  return folder;
}

test("scratch folder: cleanup removes the folders of dead processes and keeps those of running processes", async (t) => {
  const nameOf = await prepare(t);
  const running = createFolder(nameOf(process.ppid));
  createFolder(nameOf(DEAD_PID));
  createFolder(nameOf(process.pid), "full.snap.0123abcd.partial");
  const own = await makeScratchFolder("restore");
  assert.deepEqual(new Set(fs.readdirSync(tmpdir())), new Set([basename(running), basename(own)]));
});

test("scratch folder: cleanup keeps an operator's folders and files, including symlink targets", async (t) => {
  const nameOf = await prepare(t);
  const dated = createFolder("quorate-restore-20261230-103027");
  fs.symlinkSync(dated, join(tmpdir(), nameOf(DEAD_PID)));
  const files = [join(dated, "backup"), join(createFolder(nameOf(DEAD_PID + 1), "notes"), "notes")];
  if (process.geteuid?.() === 0) {
    const foreign = createFolder(nameOf(DEAD_PID + 2));
    fs.chownSync(foreign, 12_345, 12_345);
    files.push(join(foreign, "backup"));
  }
  await makeScratchFolder("restore");
  for (const file of files) assert.ok(fs.existsSync(file), file);
});

test("scratch folder: cleanup keeps a recently modified folder that belongs to another host or container", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const nameOf = await prepare(t);
  const live = [DEAD_PID, process.pid].map((pid) => createFolder(nameOf(pid, OTHER_PID_SPACE)));
  const abandoned = createFolder(nameOf(1, OTHER_PID_SPACE));
  fs.utimesSync(abandoned, 0, 0);
  const own = await makeScratchFolder("restore");
  for (const folder of live) assert.ok(fs.existsSync(join(folder, "backup")), folder);
  assert.ok(!fs.existsSync(abandoned));

  fs.utimesSync(own, 0, 0);
  t.mock.timers.tick(600_000);
  await until("the folder to be touched", () => fs.statSync(own).mtimeMs > 0);
});
