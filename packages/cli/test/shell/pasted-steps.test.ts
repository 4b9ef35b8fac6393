/** Pastes each sequence of the manual into a shell whose programs only report their calls, and fails each call in turn. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { tmpdir } from "node:os";
import { test } from "node:test";

import { pastedSteps } from "../../src/shell/pasted-steps.ts";
import { blocksOf, PAGES } from "../system/manual.ts";

const PROGRAMS = ["quorate", "ssh", "scp", "kubectl", "docker", "npm", "cd", "cp", "mv", "rm"];
const IS_SEQUENCE = /^\s*(?:for|while|until|ssh|scp|kubectl|docker) /mu;
const RESTART = /systemctl restart|compose (?:restart|up .*\bn\d)|rollout restart/u;
const WAIT = "status --wait healthy";

/** The calls that `block` makes if call number `failing` fails. No real program can be found. */
function callsOf(block: string, failing: number): string[] {
  const script = `PATH=/nonexistent; calls=0; exec 3>&1 >/dev/null
    call() { echo "$*" >&3; calls=$((calls + 1)); [ $calls != ${failing} ]; }
    ${PROGRAMS.map((name) => `${name}() { call ${name} "$@"; }`).join("\n")}
    ${block}
    echo "the terminal is still open" >&3`;
  const { stdout, stderr } = spawnSync("bash", ["-c", script], { encoding: "utf8", cwd: tmpdir() });
  const calls = stdout.trimEnd().split("\n");
  assert.equal(stderr, "", block);
  assert.equal(calls.pop(), "the terminal is still open", block);
  return calls;
}

function assertStops(block: string): void {
  const all = callsOf(block, 0);
  for (let failing = 1; failing < all.length; failing++) {
    const after = callsOf(block, failing).slice(failing);
    assert.deepEqual(after, [], `this goes on after "${all[failing - 1]}" has failed:\n${block}`);
  }
}

const SEQUENCES = PAGES.filter((page) => !page.startsWith("docs/internals/"))
  .flatMap((page) => blocksOf(page, "sh", "bash"))
  .filter((block) => IS_SEQUENCE.test(block));

test("the manual's loops and steps on hosts stop at the first step that fails", () => {
  assert.ok(SEQUENCES.length >= 10);
  for (const block of SEQUENCES) assertStops(block);
});

test("the manual waits for the cluster before and after each restart", () => {
  // Nodes that have changed their address are out of the cluster until they restart.
  const rolling = SEQUENCES.filter((block) => RESTART.test(block) && !block.includes("n2=10."));
  assert.ok(rolling.length > 0);
  for (const block of rolling) {
    const steps = callsOf(block, 0).flatMap((call) => {
      if (call.includes(WAIT)) return "wait";
      return RESTART.test(call) ? "restart" : [];
    });
    assert.match(steps.join(" "), /^(?:(?:wait )+restart )+wait(?: wait)*$/u, block);
  }
});

test("the steps that a command prints stop at the first that fails", () => {
  const steps = ["scp a host:", "ssh host systemctl restart quorate", "quorate key retire"];
  const block = pastedSteps(steps).join("\n");
  assert.deepEqual(callsOf(block, 0), steps);
  assertStops(block);
});
