/** Pastes each sequence of the manual into a shell whose programs only report their calls, and fails each call in turn. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { formatForPasting } from "../../src/shell/pasted-steps.ts";
import { blocksOf, PAGES } from "../system/manual.ts";
import { runHere, TODAY } from "../system/run-here.ts";

const IS_SEQUENCE = /^\s*(?:for|while|until|ssh|scp|kubectl|docker) /mu;
/** Commands that do no harm after a step has failed. Any other command makes its block a sequence. */
const HARMLESS =
  /^(?:export|curl|npm (?:install|test)|quorated|(?:npx )?quorate (?:up|get|status|why|doctor|lab|watch|lease keep-alive|data verify|user credentials))\b|snapshot status|put shop\/motto|--lease "\$id"/u;
/** The README's lists of things to try. */
const NOT_PASTED = /^(?:npm start|npx quorate put hello)/u;
/** The first word of each command, unless it belongs to the shell. */
const PROGRAM =
  /(?<=(?:^|&&|;|\(|\bdo)\s*)\b(?!(?:for|while|until|do|done|if|then|else|fi|set|export|echo|break|exit)\b)[a-z]+(?= )/gmu;
/** Of a member. The archiver is none. */
const RESTART = /systemctl restart(?! quorate-archiver)|compose (?:restart|up .*\bn\d)/u;
const WAIT = "status --wait healthy";

/** The calls that `block` makes in one run for each call number that fails. No real program can be found. */
function runsOf(cwd: string, block: string, failing: readonly number[]): string[][] {
  // A pipeline is one step: its programs run at the same time.
  // So is a command whose argument is another's output.
  const steps = block.replaceAll(/ \|\s+/gu, " '|' ").replaceAll(/"\$\(([^()]*)\)"/gu, "$1");
  // The calls take their numbers from a descriptor, because a subshell would lose a variable.
  const script = `PATH=/nonexistent; exec 3>&1 >/dev/null
    call() { builtin printf '%s\\0' "$*" >&3; read -r number <&4; [ "$number" != $failing ]; }
    ${(steps.match(PROGRAM) ?? []).map((name) => `${name}() { call ${name} "$@"; }`).join("\n")}
    for failing in ${failing.join(" ")}; do (
      ${steps}
      echo "still open" >&3
    ) 4<<<"$(builtin printf '%s\\n' {1..200})"; done`;
  const { stdout, stderr } = spawnSync("bash", ["-c", script], { encoding: "utf8", cwd });
  const runs = stdout.split("still open\n").slice(0, -1);
  assert.equal(stderr, "", block);
  assert.equal(runs.length, failing.length, `this closes the terminal:\n${block}`);
  return runs.map((run) => run.split("\0").slice(0, -1));
}

const callsOf = (cwd: string, block: string): string[] => runsOf(cwd, block, [0]).flat();

function assertStops(cwd: string, block: string): void {
  const all = callsOf(cwd, block);
  const numbers = all.map((_, at) => at + 1);
  for (const [at, calls] of runsOf(cwd, block, numbers).entries()) {
    assert.deepEqual(calls.slice(at + 1), [], `this goes on after "${all[at]}" fails:\n${block}`);
  }
}

const SEQUENCES = PAGES.filter((page) => !page.startsWith("docs/internals/"))
  .flatMap((page) => blocksOf(page, "sh", "bash"))
  .filter((block) => !NOT_PASTED.test(block))
  .filter(
    (block) => IS_SEQUENCE.test(block) || laterSteps(block).some((step) => !HARMLESS.test(step)),
  );

function laterSteps(block: string): string[] {
  return block.trim().split(/\n\s*/u).slice(1);
}

test("the manual's shell loops and risky command sequences stop at the first failing step", (t) => {
  const cwd = temporaryFolder(t);
  // A restore reads one of these from standard input.
  writeFileSync(join(cwd, "backup.snap"), "");
  mkdirSync(join(cwd, "prod/archiver"), { recursive: true });
  writeFileSync(join(cwd, "prod/archiver/archiver.env"), "");
  assert.ok(SEQUENCES.length >= 10);
  for (const block of SEQUENCES) assertStops(cwd, block);
});

test("the manual's rolling restarts wait for a healthy cluster before and after each restart", (t) => {
  const cwd = temporaryFolder(t);
  // Nodes that have changed their address are out of the cluster until they restart.
  const rolling = SEQUENCES.filter((block) => RESTART.test(block) && !block.includes("n2=10."));
  assert.ok(rolling.length > 0);
  for (const block of rolling) {
    const steps = callsOf(cwd, block).flatMap((call) => {
      if (call.includes(WAIT)) return "wait";
      return RESTART.test(call) ? "restart" : [];
    });
    assert.match(steps.join(" "), /^(?:(?:wait )+restart )+wait(?: wait)*$/u, block);
  }
});

test("a block of shell steps printed by the CLI stops at the first failing step", (t) => {
  const cwd = temporaryFolder(t);
  const steps = ["scp a host:", "ssh host systemctl restart quorate", "quorate key retire"];
  const block = formatForPasting(steps).join("\n");
  assert.deepEqual(callsOf(cwd, block), steps);
  assertStops(cwd, block);
});

test("the shell steps printed by 'quorate new' stop at the first failing step", async (t) => {
  const cwd = temporaryFolder(t);
  const around = { environment: {}, commandPrefix: "quorate", scriptPath: "quorate" };
  const args = ["new", "prod", "10.0.0.1", "10.0.0.2", "--dir", join(cwd, "prod")];
  const { stdout } = await runHere(TODAY, args, around);
  const block = /^Next.*\n((?: .*\n)+)/mu.exec(stdout)?.[1] ?? assert.fail(stdout);
  assert.match(callsOf(cwd, block).join("\n"), /^scp [^]*^quorate .*init/mu);
  assertStops(cwd, block);
});
