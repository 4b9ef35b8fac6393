import assert from "node:assert/strict";
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { quoteForShell } from "../../src/shell/shell-word.ts";
import { detectCommandPrefix } from "../../src/shell/command-prefix.ts";

function program(path: string): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, "#!/bin/sh\n");
  chmodSync(path, 0o755);
  return path;
}

/** A project with the program in it, linked as npm does, and a folder that is in no project. */
function installed(root: string) {
  const script = program(join(root, "project/node_modules/quorate/bin/quorate.js"));
  const local = join(root, "project/node_modules/.bin");
  mkdirSync(local);
  symlinkSync(script, join(local, "quorate"));
  mkdirSync(join(root, "project/src"));
  mkdirSync(join(root, "elsewhere"));
  return { script, local, within: join(root, "project/src"), elsewhere: join(root, "elsewhere") };
}

test("suggested commands use the plain name 'quorate' only if the 'quorate' on the PATH is the running program", (context) => {
  const root = temporaryFolder(context);
  const { script, local, elsewhere } = installed(root);
  const environment = { PATH: `/nowhere:${local}` };
  assert.equal(
    detectCommandPrefix({ environment, workingDirectory: elsewhere, script }),
    "quorate",
  );
  const other = dirname(program(join(root, "other/quorate.js")));
  symlinkSync(join(other, "quorate.js"), join(other, "quorate"));
  const elseFirst = { environment: { PATH: other }, workingDirectory: elsewhere, script };
  assert.equal(
    detectCommandPrefix(elseFirst),
    script,
    "another program of that name is not this one",
  );
});

test("suggested commands start with 'npx quorate' when the CLI runs through npx or in a project that has Quorate installed", (context) => {
  const { script, local, within, elsewhere } = installed(temporaryFolder(context));
  const typed = { environment: { npm_command: "exec", PATH: local }, script };
  assert.equal(detectCommandPrefix({ ...typed, workingDirectory: elsewhere }), "npx quorate");
  assert.equal(
    detectCommandPrefix({ environment: {}, workingDirectory: within, script }),
    "npx quorate",
  );
  // `npm start` adds the project's programs to PATH, but the user's shell does not have them.
  const started = { environment: { npm_command: "start", PATH: local }, script };
  assert.equal(detectCommandPrefix({ ...started, workingDirectory: within }), "npx quorate");
});

test("suggested commands use the script's full path if neither PATH nor npx finds quorate", (context) => {
  const root = join(temporaryFolder(context), "it's here");
  const { script, elsewhere } = installed(root);
  const found = detectCommandPrefix({
    environment: { PATH: "/nowhere" },
    workingDirectory: elsewhere,
    script,
  });
  assert.equal(found, quoteForShell(script));
  assert.match(found, /^'.*it'\\''s here.*'$/u);
});
