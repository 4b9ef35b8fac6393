import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import type { ServerResponse } from "node:http";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { REPOSITORY } from "./manual.ts";

const PACKAGE = `node-${process.platform}-${process.arch}`;
/** The pin of an earlier Quorate, which another platform still has. */
const OLD_VERSION = "98.0.0";
const VERSION = "99.0.0";
const MISSING_LOADER = "#!/lib64/ld-linux-absent.so.2\n";
const MISSING_LIBRARY = `#!/bin/sh
echo "node: error while loading shared libraries: libatomic.so.1: cannot open" >&2; exit 127\n`;

/** Stands for the command: it prints which Node.js was chosen, its arguments and its input. */
const PROGRAM = `import { readFileSync } from "node:fs";
console.log(process.env.CHOSEN, ...process.argv.slice(2), readFileSync(0, "utf8"));`;

/** A fake Node.js that reports `version`, and passes `name` in CHOSEN to the programs that it runs. */
function fakeNode(name: string, version: string): string {
  return `#!/bin/sh
[ "$1" = --version ] && echo v${version} && exit
CHOSEN=${name} exec "${process.execPath}" "$@"\n`;
}

interface Ended {
  readonly code: unknown;
  readonly output: string;
  readonly errors: string;
}

/** A project with Quorate's launchers, on a machine with Node.js 20 and an npm registry of its own. */
class Machine {
  readonly folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "quorate-launch ")));
  readonly cache = join(this.folder, ".cache/quorate", `node-${VERSION}`);
  readonly #downloads: ServerResponse[] = [];
  #tarball: Buffer = Buffer.alloc(0);
  #registry = "";
  /** The registry sends the tarball only when it has been asked for it this often. */
  downloadsAwaited = 1;
  isOffline = false;

  static async prepare(context: TestContext): Promise<Machine> {
    const machine = new Machine();
    const server = createServer(({ url = "" }, response) => machine.#serve(url, response));
    await once(server.listen(0, "127.0.0.1"), "listening");
    context.after(() => {
      server.close().closeAllConnections();
      fs.rmSync(machine.folder, { recursive: true, force: true });
    });
    machine.#registry = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const home = join(machine.folder, "node_modules/quorate");
    fs.cpSync(join(REPOSITORY, "bin"), join(home, "bin"), { recursive: true });
    machine.write("node_modules/quorate/package.json", '{ "type": "module" }');
    machine.write("node_modules/quorate/dist/quorate.js", PROGRAM);
    machine.write(".npmrc", `registry=${machine.#registry}\nnoproxy=127.0.0.1\nfetch-retries=0\n`);
    machine.write("path/node", fakeNode("machine", "20.20.2"));
    machine.pin(machine.publish(fakeNode("downloaded", VERSION)));
    return machine;
  }

  get downloads(): number {
    return this.#downloads.length;
  }

  write(name: string, text: string): string {
    const path = join(this.folder, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, text, { mode: 0o755 });
    return path;
  }

  /** Returns the checksum of the package. */
  publish(program: string): string {
    this.write("package/bin/node", program);
    this.write("package/LICENSE", "");
    this.write("package/package.json", JSON.stringify({ name: PACKAGE, version: VERSION }));
    this.#tarball = execFileSync("tar", ["-czf", "-", "package"], { cwd: this.folder });
    return `sha512-${createHash("sha512").update(this.#tarball).digest("base64")}`;
  }

  pin(integrity: string): void {
    const lines = [`${PACKAGE} ${VERSION} ${integrity}`, `node-other-x64 ${OLD_VERSION} sha512-`];
    this.write("node_modules/quorate/bin/pinned-node.txt", `${lines.join("\n")}\n`);
  }

  quorate(variables: Readonly<Record<string, string>> = {}): Promise<Ended> {
    const PATH = `${join(this.folder, "path")}${delimiter}${process.env["PATH"]}`;
    const options = { cwd: this.folder, env: { PATH, HOME: this.folder, ...variables } };
    const program = join(this.folder, "node_modules/quorate/bin/quorate.js");
    return new Promise((resolve) => {
      const child = execFile(program, ["put"], options, (error, output, errors) =>
        resolve({ code: error?.code ?? 0, output, errors }),
      );
      // A launcher that gives up does not read it.
      child.stdin?.on("error", () => undefined).end("input");
    });
  }

  #serve(url: string, response: ServerResponse): void {
    if (this.isOffline) {
      response.destroy();
    } else if (url.endsWith(".tgz")) {
      this.#downloads.push(response);
      if (this.downloads < this.downloadsAwaited) return;
      for (const waiting of this.#downloads) if (!waiting.writableEnded) waiting.end(this.#tarball);
    } else {
      const dist = { tarball: `${this.#registry}/${PACKAGE}/-/${PACKAGE}-${VERSION}.tgz` };
      const versions = { [VERSION]: { name: PACKAGE, version: VERSION, dist } };
      response.end(JSON.stringify({ name: PACKAGE, versions }));
    }
  }
}

function ranOn(name: string): Ended {
  return { code: 0, output: `${name} put input\n`, errors: "" };
}

function assertRefused({ code, output, errors }: Ended, why: RegExp): void {
  assert.deepEqual([code, output], [1, ""], errors);
  assert.match(errors, why);
  assert.match(
    errors,
    /^error: quorate needs Node\.js 26 or newer.*\n {2}try: .*QUORATE_NODEJS/msu,
  );
}

test("launcher: prefers QUORATE_NODEJS, then a Node.js in node_modules, then the Node.js on the PATH", async (context) => {
  const machine = await Machine.prepare(context);
  machine.write(`.cache/quorate/node-${VERSION}/${PACKAGE}/bin/node`, fakeNode("kept", VERSION));
  assert.deepEqual(await machine.quorate(), ranOn("kept"));
  machine.write("path/node", fakeNode("machine", "26.0.0"));
  const beside = `node_modules/${PACKAGE}/bin/node`;
  for (const unusable of [MISSING_LOADER, fakeNode("beside", "25.9.0")]) {
    machine.write(beside, unusable);
    assert.deepEqual(await machine.quorate(), ranOn("machine"));
  }
  machine.write(beside, fakeNode("beside", "100.0.0"));
  assert.deepEqual(await machine.quorate(), ranOn("beside"));
  const named = machine.write("named", fakeNode("named", "26.0.0"));
  assert.deepEqual(await machine.quorate({ QUORATE_NODEJS: named }), ranOn("named"));
  const { code, errors } = await machine.quorate({ QUORATE_NODEJS: `${named}-not` });
  assert.equal(code, 127);
  assert.match(errors, /QUORATE_NODEJS names no program/u);
  assert.equal(machine.downloads, 0);
});

test("launcher: skips a broken Node.js on the PATH, or reports the error if there is no other Node.js", async (context) => {
  const machine = await Machine.prepare(context);
  const broken = dirname(machine.write("node_modules/.bin/node", MISSING_LIBRARY));
  fs.symlinkSync("/bin/sh", join(broken, "sh"));
  const working = dirname(machine.write("path/node", fakeNode("machine", "26.0.0")));
  assert.deepEqual(await machine.quorate({ PATH: `${broken}:${working}` }), ranOn("machine"));
  const { code, errors } = await machine.quorate({ PATH: broken });
  assert.equal(code, 127);
  assert.match(errors, /libatomic\.so\.1.*package libatomic1/su);
});

test("launcher: two concurrent Node.js downloads both succeed, and a later command uses the cache", async (context) => {
  const machine = await Machine.prepare(context);
  const abandoned = dirname(machine.write(`.cache/quorate/node-${VERSION}/unfinished-1/part`, ""));
  fs.utimesSync(abandoned, 0, 0);
  machine.downloadsAwaited = 2;
  for (const ended of await Promise.all([machine.quorate(), machine.quorate()])) {
    assert.deepEqual({ ...ended, errors: "" }, ranOn("downloaded"), ended.errors);
    assert.match(ended.errors, /^[^\n]*Downloading Node\.js 99\.0\.0[^\n]*\n$/u);
  }
  assert.deepEqual(fs.readdirSync(machine.cache), [PACKAGE]);
  assert.deepEqual(await machine.quorate({ QUORATE_NO_DOWNLOAD: "1" }), ranOn("downloaded"));
  assert.equal(machine.downloads, 2);
});

test("launcher: after an upgrade, the copy of the previous pin is no longer used", async (context) => {
  const machine = await Machine.prepare(context);
  const old = `.cache/quorate/node-${OLD_VERSION}/${PACKAGE}/bin/node`;
  machine.write(old, fakeNode("old", OLD_VERSION));
  assert.deepEqual({ ...(await machine.quorate()), errors: "" }, ranOn("downloaded"));
  assert.deepEqual(await machine.quorate(), ranOn("downloaded"));
  assert.deepEqual(fs.readdirSync(machine.cache), [PACKAGE]);
});

test("launcher: a forbidden, failed or tampered Node.js download leaves nothing in the cache", async (context) => {
  const machine = await Machine.prepare(context);
  assertRefused(
    await machine.quorate({ QUORATE_NO_DOWNLOAD: "1" }),
    /QUORATE_NO_DOWNLOAD forbids/u,
  );
  assertRefused(await machine.quorate({ HOME: "" }), /neither HOME nor XDG_CACHE_HOME/u);
  const file = machine.write("file", "");
  assertRefused(await machine.quorate({ XDG_CACHE_HOME: file }), /to a writable folder/u);
  machine.isOffline = true;
  assertRefused(await machine.quorate(), /npm could not download/u);
  assert.equal(machine.downloads, 0);
  machine.isOffline = false;
  machine.publish(fakeNode("altered", VERSION));
  assertRefused(await machine.quorate(), /does not have the pinned checksum/u);
  assert.deepEqual(fs.readdirSync(machine.cache), []);
});

test("launcher: a downloaded Node.js that cannot run on this machine is not downloaded again", async (context) => {
  const machine = await Machine.prepare(context);
  machine.pin(machine.publish(MISSING_LIBRARY));
  assertRefused(await machine.quorate(), /does not run here.*apt-get install libatomic1/su);
  assertRefused(await machine.quorate(), /does not run here/u);
  assert.equal(machine.downloads, 1);
});

test("launcher: the pinned Node.js versions and checksums match the lockfile", () => {
  const read = (file: string): string => fs.readFileSync(join(REPOSITORY, file), "utf8");
  const locked = read("pnpm-lock.yaml").matchAll(
    /^ {2}(node-[\w-]+-(?:x64|arm64))@(.*):\n.*integrity: (.*)\}/gmu,
  );
  assert.deepEqual(
    read("bin/pinned-node.txt").trim().split("\n").toSorted(),
    [...locked].map((match) => match.slice(1).join(" ")).toSorted(),
  );
});
