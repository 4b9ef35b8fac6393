/** The revert command, and the guide that uses it, on a real node. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";
import { blocksOf, REPOSITORY } from "./manual.ts";

interface Printed {
  readonly revision: string;
  readonly keys: readonly unknown[];
}

async function json(quorate: LocalQuorate, ...args: string[]): Promise<Printed> {
  return JSON.parse(await quorate.succeed(...args, "-o", "json")) as Printed;
}

/** Makes the shell's `quorate` treat its input as a terminal, so that it asks for confirmation. */
function withFakeTty(shell: ManualShell): ManualShell {
  const flag = "--import 'data:text/javascript,process.stdin.isTTY=true'";
  shell.addProgram(
    "quorate",
    `exec "${process.execPath}" ${flag} "${REPOSITORY}/bin/quorate.js" "$@"`,
  );
  return shell;
}

test("quorate revert: when keys change between the preview and the user's confirmation, those keys are skipped", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  const shell = withFakeTty(new ManualShell(t, quorate));
  await quorate.up("-n", "1");
  const revert = ["revert", "--prefix", "app/", "--to-rev", "2"];
  await quorate.succeed("put", "app/\u001B[2J", "1");
  await quorate.succeed("put", "app/b", "1");
  await quorate.succeed("del", "app/", "--prefix");

  assert.match((await quorate.fail(2, "revert", "app/b")).stderr, /history app\/b/u);
  await quorate.fail(2, ...revert, "--to", "1s ago");
  assert.match((await quorate.fail(2, ...revert)).stderr, /create 2 keys.*Add -y/u);
  assert.doesNotMatch(await quorate.succeed(...revert, "--dry-run"), /\p{Cc}\[/u);
  assert.deepEqual((await json(quorate, ...revert, "--dry-run")).keys[1], {
    key: "app/b",
    action: "create",
    reason: null,
    lease: null,
  });
  assert.equal((await shell.run(`echo n | quorate ${revert.join(" ")}`)).code, 1);
  assert.equal(await quorate.succeed("ls"), "");

  const late = "until grep -q y/N asked; do sleep 0.1; done; quorate put app/b late >&2; echo y";
  const ended = await shell.run(`: >asked; { ${late}; } | quorate ${revert.join(" ")} 2>asked`);
  assert.equal(ended.code, 7, ended.stdout + ended.stderr);
  assert.match(ended.stdout, /^skip +app\/b +\(it changed after the preview\)$/mu);
  assert.equal(await quorate.succeed("get", "app/b"), "late\n");
  const { stdout: notes } = await shell.run("cat asked");
  const [undo, rest] = notes.match(/quorate revert .*/gu) ?? [];
  assert.match((await shell.run(`${rest} -y`)).stdout, /created 0 keys, changed 1/u);
  assert.match((await shell.run(`${undo} -y`)).stdout, /changed 0 and deleted 2/u);

  // The command starts only once the pipe has no reader.
  const intoClosedPipe = async (words: string): Promise<string> => {
    const wait = "until [ -e closed ]; do sleep 0.05; done; rm closed";
    const run = `{ ${wait}; quorate ${words} 2>&1; echo $? >code; } | { exec <&-; : >closed; }`;
    return (await shell.run(`${run}; cat code`)).stdout.trim();
  };
  assert.equal(await intoClosedPipe(`${revert.join(" ")} --dry-run`), "0");
  assert.equal(await intoClosedPipe(`${revert.join(" ")} -y`), "0");
  assert.equal(await quorate.succeed("get", "app/b"), "1\n");
  assert.equal(await intoClosedPipe("watch app/b --rev 1"), "0");
  assert.equal(await intoClosedPipe("lock job"), "1");

  await quorate.succeed("compact", "3");
  assert.match((await quorate.fail(1, ...revert, "-y")).stderr, /compacted.*undo\.md/su);
});

test("undo.md: deleted keys can be restored from the history and from the archive", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 2);
  const shell = withFakeTty(new ManualShell(t, quorate));
  const blocks = blocksOf("docs/guides/undo.md#Keys were deleted by mistake", "sh");
  const [find = "", , revert = "", , restore = "", copy = ""] = blocks;
  assert.equal(blocks.length, 6);
  const type = async (block: string): Promise<string> => {
    const local = block.replace("--base-port 7101", `--base-port ${quorate.basePort + 1}`);
    const { code, stdout, stderr } = await shell.run(`echo y | (set -e\n${local})`);
    assert.equal(code, 0, `${block}\n${stdout}${stderr}`);
    return stdout;
  };
  const state = () => quorate.succeed("get", "app/", "--prefix");
  await quorate.up("-n", "1", "--secure");
  // As on an operator's machine, the environment names the cluster and the credentials.
  const key = join(quorate.stateHome, "quorate", "demo", "cluster.key");
  await shell.run(`QUORATE_ENDPOINTS=127.0.0.1:${quorate.basePort} QUORATE_CREDENTIALS=${key}`);
  await shell.run("archive=$PWD/archive");
  const archiver = shell.start('quorate archive "$archive"');
  const isArchived = async (revision: string): Promise<void> => {
    await until(`revision ${revision} in the archive`, async () => {
      const { stdout } = await quorate.run([
        "snapshot",
        "status",
        join(shell.folder, "archive"),
        "-o",
        "json",
      ]);
      return new RegExp(`"\\w*[rR]evision": "${revision}"`, "u").test(stdout);
    });
  };
  await quorate.succeed("put", "app/a", "1");
  await isArchived((await json(quorate, "put", "app/b", "2")).revision);
  const right = await state();

  // Like a delete in parts, this takes several revisions.
  for (const name of ["app/a", "app/b"]) await quorate.succeed("del", name);
  const [, wrong = ""] = /^ *2 (\d+)\t.*\tdelete$/mu.exec(await type(find)) ?? assert.fail();
  await shell.run(`good=${Number(wrong) - 1}`);
  await type(revert);
  assert.equal(await state(), right);

  await shell.run(`before=$("${process.execPath}" -p "new Date().toISOString()")`);
  await quorate.succeed("del", "app/", "--prefix");
  const { revision } = await json(quorate, "put", "app/b", "later");
  await quorate.succeed("compact", revision);
  await isArchived(revision);
  await archiver.stop("SIGTERM");
  await type(restore);
  await type(copy);
  assert.equal(await state(), right.replace("2", "later"));
});
