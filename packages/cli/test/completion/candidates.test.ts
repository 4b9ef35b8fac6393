import assert from "node:assert/strict";
import { test } from "node:test";

import { Command } from "commander";

import type { CommandLine } from "../../src/input/command-line.ts";
import { addAllCommands } from "../../src/commands/index.ts";
import { complete } from "../../src/completion/candidates.ts";

const KNOWN = {
  clusterNames: () => ["demo", "ux"],
  nodeIds: (name: string | null) => (name === "ux" ? ["u1", "u2"] : ["n1", "n2", "n3"]),
};

const program = new Command("quorate").option("--name <cluster>").option("-q, --quiet", "less");
await addAllCommands({ program, runAction: () => Promise.resolve() } as unknown as CommandLine);

function wordsAt(...words: string[]): string[] {
  const found = complete(program, words, KNOWN);
  assert.ok(found !== "files");
  return found.map(({ word }) => word);
}

test("completion: offers commands for the first word and subcommands for the second", () => {
  assert.deepEqual(wordsAt("sta"), ["start", "status"]);
  assert.ok(wordsAt("").includes("up"));
  assert.ok(!wordsAt("").includes("complete"), "a hidden command is not offered");
  assert.deepEqual(wordsAt("member", "re"), ["remove", "replace"]);
  assert.deepEqual(wordsAt("-q", "--name", "ux", "sto"), ["stop"]);
});

test("completion: offers the selected cluster's node names, and selectors such as leader", () => {
  assert.deepEqual(wordsAt("kill", "n"), ["n1", "n2", "n3"]);
  assert.deepEqual(wordsAt("kill", "--name", "ux", "u"), ["u1", "u2"]);
  assert.deepEqual(wordsAt("--name=ux", "kill", "u1", ""), [
    "u1",
    "u2",
    "leader",
    "follower",
    "random",
    "all",
  ]);
  assert.deepEqual(wordsAt("member", "remove", "n"), ["n1", "n2", "n3"]);
  assert.deepEqual(wordsAt("member", "remove", "n1", "n"), [], "it takes one");
});

test("completion: offers command flags, global flags and known flag values", () => {
  assert.deepEqual(wordsAt("get", "--con"), ["--consistency"]);
  assert.ok(wordsAt("get", "-").includes("--name"));
  assert.deepEqual(wordsAt("get", "--consistency", ""), ["linearizable", "stale"]);
  assert.deepEqual(wordsAt("get", "--consistency=st"), ["--consistency=stale"]);
  assert.deepEqual(wordsAt("--name", ""), ["demo", "ux"]);
  assert.deepEqual(wordsAt("status", "--name", "u"), ["ux"]);
});

test("completion: leaves file names to the shell, and offers nothing for keys or after --", () => {
  assert.equal(complete(program, ["check-history", ""], KNOWN), "files");
  assert.equal(complete(program, ["verify", "--history", "a"], KNOWN), "files");
  assert.deepEqual(wordsAt("get", "a"), []);
  assert.deepEqual(wordsAt("put", "--", "--na"), []);
});

test("shell completion: every command that takes node names also offers 'leader' and 'follower'", () => {
  const before = [
    ..."kill stop restart start pause resume logs remove-node move-leader".split(" "),
    "partition",
    "disk",
    "link",
    "link n1",
    "gate",
    "gate n1 drop --peer",
    ...["promote", "remove", "replace", "update"].map((verb) => `member ${verb}`),
  ];
  for (const words of before) {
    assert.deepEqual(wordsAt(...words.split(" "), "").slice(3, 5), ["leader", "follower"], words);
  }
  assert.deepEqual(wordsAt("member", "add", ""), [], "a new member has a new name");
});
