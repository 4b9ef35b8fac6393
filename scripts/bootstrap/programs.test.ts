import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";

// Plain JavaScript for an old Node, without types.
const source = new URL("programs.mjs", import.meta.url).href;
const { linkNode, repairScripts } = (await import(source)) as {
  readonly linkNode: (root: string, variables: Readonly<Record<string, string>>) => string | null;
  readonly repairScripts: (root: string) => void;
};

const PACKAGE = `node-${process.platform}-${process.arch}`;
const PINNED = `scripts/node_modules/${PACKAGE}/bin/node`;
const NO_LOADER = "#!/lib64/ld-linux-absent.so.2\n";

const working = (major: number): string =>
  `#!/bin/sh\n[ "$1" = --version ] && echo v${major}.0.0 || echo "$0"\n`;
const failing = (message: string): string => `#!/bin/sh\necho "${message}" >&2; exit 127\n`;

function makeClone(t: TestContext) {
  const root = fs.realpathSync(temporaryFolder(t));
  const write = (name: string, text: string, mode = 0o755): string => {
    const path = join(root, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, text, { mode });
    return path;
  };
  write("scripts/package.json", JSON.stringify({ optionalDependencies: { [PACKAGE]: "26.0.0" } }));
  return { root, write, node: join(root, "node_modules/.bin/node") };
}

test("setup: a fallback Node.js is used only while the pinned Node.js version cannot run", (t) => {
  const { root, write, node } = makeClone(t);
  write(PINNED, NO_LOADER);
  const suitable = write("new/node", working(26));
  const PATH = `${dirname(write("old/node", working(23)))}:${dirname(suitable)}`;
  assert.match(linkNode(root, { PATH }) ?? "", /Using .*new\/node/u);
  assert.equal(fs.realpathSync(node), suitable);
  const named = write("named", working(26));
  linkNode(root, { PATH, QUORATE_NODEJS: named });
  assert.equal(fs.realpathSync(node), named);
  const pinned = write(PINNED, working(26));
  assert.equal(linkNode(root, { PATH }), null);
  assert.equal(fs.realpathSync(node), pinned);
});

test("setup: without a usable Node.js, the error says what is missing and no symlink is left behind", (t) => {
  const { root, write, node } = makeClone(t);
  assert.throws(() => linkNode(root, {}), { why: /was not downloaded/u });
  for (const [program, remedy] of [
    [failing("libatomic.so.1: cannot open shared object file"), /install libatomic1/u],
    [failing("libstdc++.so.6: version 'GLIBCXX_3.4.21' not found"), /glibc 2\.34/u],
    [NO_LOADER, /install Node\.js 26/u],
  ] as const) {
    write(PINNED, working(26));
    linkNode(root, {});
    write(PINNED, program);
    assert.throws(() => linkNode(root, { PATH: dirname(node) }), { remedy });
    assert.equal(fs.existsSync(node), false);
  }
});

test("setup: check-node.sh removes node_modules/.bin/node only if that binary cannot run", (t) => {
  const { root, write, node } = makeClone(t);
  const survives = (program: string): boolean => {
    write("node_modules/.bin/node", program);
    execFileSync("/bin/sh", [join(import.meta.dirname, "check-node.sh")], { cwd: root });
    return fs.existsSync(node);
  };
  assert.ok(survives(working(26)));
  for (const broken of ["", NO_LOADER, failing("no library")]) assert.ok(!survives(broken));
});

test("setup: repairs a script that has CRLF line endings and is not executable", (t) => {
  const { root, write } = makeClone(t);
  const script = write("bin/quorate.js", "#!/bin/sh\r\necho runs\r\n", 0o644);
  const library = write("bin/start.js", "export {};\n", 0o644);
  repairScripts(root);
  assert.equal(execFileSync(script, { encoding: "utf8" }), "runs\n");
  assert.equal(fs.statSync(library).mode & 0o111, 0);
});
