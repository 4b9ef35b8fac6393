import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { quoteForShell } from "../../src/shell/shell-word.ts";
import { PROGRAM } from "./local-quorate.ts";

/** Two clusters that were never started, and `quorate` where a shell finds it. */
function setUpMachine(context: TestContext) {
  const root = temporaryFolder(context);
  for (const [name, ids] of [
    ["demo", ["n1", "n2"]],
    ["ux", ["u1"]],
  ] as const) {
    const nodes = ids.map((id, at) => ({ id, host: "127.0.0.1", port: 7001 + at, joining: false }));
    const file = { formatVersion: 2, name, clusterId: name, createdAt: "2026-01-01T00:00:00.000Z" };
    const folder = join(root, "quorate", name);
    mkdirSync(folder, { recursive: true });
    const rest = { directory: folder, nodes, removedIds: [], bootstrapped: true };
    writeFileSync(join(folder, "cluster.json"), JSON.stringify({ ...file, ...rest }));
  }
  const called = join(root, "bin", "quorate");
  mkdirSync(join(root, "bin"));
  const words = [process.execPath, PROGRAM].map(quoteForShell).join(" ");
  writeFileSync(called, `#!/bin/sh\nexec ${words} "$@"\n`);
  chmodSync(called, 0o755);
  const { npm_command: _inNpm, QUORATE_CLUSTER: _named, ...inherited } = process.env;
  const path = `${join(root, "bin")}${delimiter}${inherited["PATH"] ?? ""}`;
  const env = { ...inherited, PATH: path, XDG_STATE_HOME: root, HOME: root };
  const scriptFor = (shell: string): string => {
    const file = join(root, shell);
    writeFileSync(file, execFileSync("quorate", ["completion", shell], { env }));
    return file;
  };
  return { env, scriptFor, root };
}

/** What each shell offers for a line that ends where the cursor is: the last word may be empty. */
const SHELLS: Readonly<Record<string, (script: string, words: readonly string[]) => string>> = {
  bash: (script, words) =>
    `source ${script}; COMP_WORDS=(${words.map(quoteForShell).join(" ")}); ` +
    `COMP_CWORD=${words.length - 1}; _quorate; printf '%s\\n' "\${COMPREPLY[@]}"`,
  // Stubs for the parts of zsh's completion system that the function needs, which exist only in the
  // line editor.
  zsh: (script, words) =>
    `compdef() { : }; compadd() { print -l -- "\${values[@]}" }; _files() { : }; source ${script}; ` +
    `words=(${words.map(quoteForShell).join(" ")}); CURRENT=${words.length}; _quorate`,
  fish: (script, words) =>
    `source ${script}; complete -C ${quoteForShell(words.join(" "))} | string replace -r '\\t.*' ''; true`,
};

for (const [shell, commandFor] of Object.entries(SHELLS)) {
  const isHere = spawnSync(shell, ["-c", "true"]).status === 0;
  test(
    `${shell}: completes commands, flags, clusters and nodes without executing the typed text`,
    {
      skip: isHere ? false : `${shell} is not installed`,
    },
    (context) => {
      const { env, scriptFor, root } = setUpMachine(context);
      const script = scriptFor(shell);
      const offered = (...words: string[]): string[] => {
        const command = commandFor(script, ["quorate", ...words]);
        const printed = execFileSync(shell, ["-c", command], { env, cwd: root, encoding: "utf8" });
        return printed
          .split("\n")
          .filter((line) => line !== "")
          .toSorted();
      };
      assert.deepEqual(offered("sta"), ["start", "status"]);
      assert.deepEqual(offered("get", "--consi"), ["--consistency"]);
      assert.deepEqual(offered("--name", ""), ["demo", "ux"]);
      assert.deepEqual(offered("kill", "--name", "ux", "u"), ["u1"]);
      if (shell !== "fish") offered("put", "$(touch ran)", "");
      assert.ok(!existsSync(join(root, "ran")));
    },
  );
}
