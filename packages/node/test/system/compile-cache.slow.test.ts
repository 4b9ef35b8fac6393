import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { SOFTWARE_VERSION } from "@quorate/wire";
import { smallDisk } from "../storage/small-disk.ts";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const CACHE = ".cache/quorate-compiled";

/** Starts a program, which must succeed. Returns what the cache did for its main module. */
function start(HOME: string, program = "dist/quorated.js", variables = {}): "hit" | "miss" | "off" {
  const env = { HOME, NODE_DEBUG_NATIVE: "COMPILE_CACHE", ...variables };
  const options = { cwd: ROOT, env, encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, "--version"], options);
  assert.equal(status, 0, stderr);
  assert.ok(stdout.includes(SOFTWARE_VERSION), stdout);
  if (!stderr.includes("reading cache")) return "off";
  return /dist\/(?:daemon|quorate)\.js was accepted/u.test(stderr) ? "hit" : "miss";
}

function filesIn(folder: string): string[] {
  return fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
}

test("compile cache: a program's first start creates a cache with owner-only permissions, and the second start uses it", (t) => {
  for (const program of ["bin/quorate.js", "bin/quorated.js", "dist/quorated.js"]) {
    const home = temporaryFolder(t);
    assert.deepEqual([start(home, program), start(home, program)], ["miss", "hit"], program);
    assert.equal(fs.statSync(join(home, CACHE)).mode & 0o777, 0o700);
  }
});

test("the compile cache works in a symlinked folder (as under systemd) and on a container's volume", (t) => {
  const [volume, link] = [temporaryFolder(t), join(temporaryFolder(t), "link")];
  fs.chmodSync(volume, 0o1777);
  fs.symlinkSync(volume, link);
  assert.equal(start("", undefined, { XDG_CACHE_HOME: link }), "miss");
  assert.equal(start("", undefined, { XDG_CACHE_HOME: volume }), "hit");
});

test("compile cache: a damaged or mismatched cache entry is replaced", (t) => {
  const home = temporaryFolder(t);
  start(home);
  const files = filesIn(home).toSorted((a, b) => fs.statSync(a).size - fs.statSync(b).size);
  const ofOtherCode = fs.readFileSync(files[0] ?? "");
  for (const damage of [
    (bytes: Buffer) => bytes.subarray(0, bytes.length >> 1),
    (bytes: Buffer) => bytes.fill(0, bytes.length >> 1),
    () => ofOtherCode,
  ]) {
    for (const file of files) fs.writeFileSync(file, damage(fs.readFileSync(file)));
    assert.deepEqual([start(home), start(home)], ["miss", "hit"]);
  }
});

test("compile cache: nothing is created without a home directory, or when the cache is disabled", (t) => {
  const home = temporaryFolder(t);
  for (const path of ["", join(home, "absent"), process.execPath]) assert.equal(start(path), "off");
  assert.equal(start(home, undefined, { NODE_DISABLE_COMPILE_CACHE: "1" }), "off");
  assert.deepEqual(fs.readdirSync(home), []);
});

test("the compile cache is not used if other users can write to its folder or a parent folder", (t) => {
  const home = temporaryFolder(t);
  start(home);
  for (const name of [CACHE, ".cache", "."]) {
    for (const mode of [0o770, 0o707]) {
      fs.chmodSync(join(home, name), mode);
      assert.equal(start(home), "off", name);
    }
    fs.chmodSync(join(home, name), 0o700);
  }
  assert.equal(start(home), "hit");
  fs.renameSync(join(home, CACHE), join(home, "elsewhere"));
  fs.symlinkSync(join(home, "elsewhere"), join(home, CACHE));
  assert.equal(start(home), "off");
});

const AS_ROOT = { skip: process.geteuid?.() === 0 ? false : "needs root" };

test(
  "compile cache: root neither uses nor creates a cache in another user's folder",
  AS_ROOT,
  (t) => {
    for (const name of [CACHE, ".cache", "."]) {
      const home = temporaryFolder(t);
      fs.mkdirSync(join(home, name), { recursive: true, mode: 0o700 });
      fs.chownSync(join(home, name), 12_345, 12_345);
      assert.deepEqual([start(home), fs.readdirSync(join(home, name))], ["off", []], name);
    }
  },
);

test("compile cache: files from earlier versions are deleted once they exceed a size or count limit", (t) => {
  for (const [count, bytes] of [
    [4, 9e6],
    [600, 0],
  ] as const) {
    const home = temporaryFolder(t);
    const earlier = join(home, CACHE, "v24.0.0");
    fs.mkdirSync(earlier, { recursive: true, mode: 0o700 });
    for (let at = 0; at < count; at += 1) {
      fs.writeFileSync(join(earlier, String(at)), Buffer.alloc(bytes));
    }
    assert.deepEqual([start(home), fs.existsSync(earlier), start(home)], ["miss", false, "hit"]);
  }
});

test("the compile cache is not created on a full disk, and is still read on a read-only disk", (t) => {
  const disk = smallDisk(t, 160);
  if (disk === null) return;
  const home = dirname(disk.ballast);
  assert.throws(() => fs.writeFileSync(disk.ballast, Buffer.alloc(2e8)), { code: "ENOSPC" });
  assert.deepEqual([start(home), filesIn(join(home, CACHE))], ["off", []]);
  fs.rmSync(disk.ballast);
  assert.equal(start(home), "miss");
  execFileSync("mount", ["-o", "remount,ro", home]);
  assert.deepEqual([start(home), start(home, "bin/quorate.js")], ["hit", "miss"]);
});

test("compile cache: the libraries and an embedded node do not enable the cache in the host process", (t) => {
  const program = `
    import { getCompileCacheDir } from "node:module";
    import "quorate/client";
    import "quorate/replay";
    import { startCluster } from "quorate/node";
    await (await startCluster({ size: 1 })).stop();
    console.log(getCompileCacheDir());`;
  const options = { cwd: ROOT, env: { HOME: temporaryFolder(t) }, encoding: "utf8" } as const;
  const printed = execFileSync(process.execPath, ["--input-type=module", "-e", program], options);
  assert.deepEqual([printed, fs.readdirSync(options.env.HOME)], ["undefined\n", []]);
});

test("compile cache: stack traces are identical with a cold and a warm cache", (t) => {
  const hook = "data:text/javascript,process.stdout.write = () => console.error(new Error().stack)";
  const args = ["--import", hook, "dist/quorated.js", "--version"];
  const options = { cwd: ROOT, env: { HOME: temporaryFolder(t) }, encoding: "utf8" } as const;
  const [cold, warm = ""] = [1, 2].map(() => spawnSync(process.execPath, args, options).stderr);
  assert.equal(warm, cold);
  const lines = fs.readFileSync(join(ROOT, "dist/daemon.js"), "utf8").split("\n");
  const line = lines[Number(/daemon\.js:(\d+)/u.exec(warm)?.[1]) - 1] ?? "";
  assert.match(line, /^if \(commandLine\?\.kind === "version"\)/u);
});
