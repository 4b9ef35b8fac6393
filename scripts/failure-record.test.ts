import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { FailureRecord } from "./failure-record.ts";

const skip = spawnSync("git", ["--version"]).status !== 0 && "needs git";

class Tree {
  readonly root = mkdtempSync(join(tmpdir(), "quorate-tree-"));

  constructor(t: TestContext) {
    t.after(() => rmSync(this.root, { recursive: true }));
    this.write(".gitignore", "/.quorate/\nnode_modules/\n");
    this.write("src/old.ts", "committed\n");
    this.write("node_modules/large.js", "installed\n");
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.root, file)), { recursive: true });
    writeFileSync(join(this.root, file), text);
  }

  git(...args: string[]): string {
    const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"];
    const given = [...settings.flatMap((one) => ["-c", one]), ...args];
    return execFileSync("git", given, { cwd: this.root, encoding: "utf8", stdio: "pipe" }).trim();
  }

  commit(): string {
    this.git("init");
    this.git("add", ".");
    this.git("commit", "-m", "first");
    return this.git("rev-parse", "HEAD");
  }
}

const read = (...path: string[]): string => readFileSync(join(...path), "utf8");

test(
  "FailureRecord: a failed run saves a diff of the uncommitted changes that existed when the run started",
  { skip },
  (t) => {
    const tree = new Tree(t);
    const commit = tree.commit();
    tree.git("config", "diff.noprefix", "true");
    tree.write("src/old.ts", "edited\n");
    tree.write("src/new file.ts", "untracked\n");
    const record = new FailureRecord("simulate", tree.root);
    assert.equal(record.commit, `${commit.slice(0, 12)}+`);
    tree.git("reset", "--hard");
    tree.git("clean", "-f");

    const line = record.add("seed 7 failed");
    record.add("seed 9 failed");
    const folder = record.folder ?? assert.fail("nothing was saved");
    assert.ok(line.endsWith(folder), line);
    assert.match(read(folder, "failures.txt"), new RegExp(`${commit}.*seed 7.*seed 9`, "su"));
    tree.git("apply", join(folder, "changes.diff"));
    assert.equal(read(tree.root, "src/old.ts"), "edited\n");
    assert.equal(read(tree.root, "src/new file.ts"), "untracked\n");
    assert.doesNotMatch(read(folder, "changes.diff"), /installed/u);
  },
);

test(
  "FailureRecord: saves nothing if the run has no failure, and saves no diff if the git working tree is clean",
  { skip },
  (t) => {
    const tree = new Tree(t);
    const commit = tree.commit();
    const record = new FailureRecord("test", tree.root);
    assert.equal(record.commit, commit.slice(0, 12));
    assert.ok(!existsSync(join(tree.root, ".quorate")));
    record.add("seed 7 failed");
    assert.ok(!existsSync(join(record.folder ?? "", "changes.diff")));
  },
);

test(
  "FailureRecord: when the project is not the root of a git checkout, a failed run saves a copy of the source files",
  { skip },
  (t) => {
    const [alone, outer] = [new Tree(t), new Tree(t)];
    outer.write("inner/src/old.ts", "committed\n");
    outer.commit();
    for (const root of [alone.root, join(outer.root, "inner")]) {
      const record = new FailureRecord("simulate", root);
      assert.equal(record.commit, "unknown");
      record.add("seed 7 failed");
      const folder = record.folder ?? assert.fail("nothing was saved");
      assert.match(read(folder, "failures.txt"), /commit unknown.*seed 7/su);
      assert.equal(read(folder, "sources/src/old.ts"), "committed\n");
      assert.ok(!existsSync(join(folder, "sources/node_modules")));
    }
  },
);
