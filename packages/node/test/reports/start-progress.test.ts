import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { START_PROGRESS_FILE, StartProgress } from "../../src/reports/start-progress.ts";
import { SimClock } from "../server/sim-clock.ts";

interface ProgressReport {
  readonly pid: number;
  readonly percent: number;
  readonly doing: string;
  readonly moves: number;
}

/** A directory whose log has 1000 bytes and whose snapshot has 10,000, and a process at rest. */
class StartFixture {
  readonly clock = new SimClock();
  readonly directory = mkdtempSync(join(tmpdir(), "quorate-starting-"));
  readonly effort = { cpuMs: 0, diskReads: 0 };
  readonly path = join(this.directory, START_PROGRESS_FILE);
  readonly progress: StartProgress;

  constructor(context: TestContext) {
    context.after(() => rmSync(this.directory, { recursive: true }));
    writeFileSync(join(this.directory, "raft.db"), Buffer.alloc(1000));
    mkdirSync(join(this.directory, "snapshots"));
    writeFileSync(join(this.directory, "snapshots", "7-1.snap"), Buffer.alloc(10_000));
    this.progress = new StartProgress(this.directory, this.clock, () => ({ ...this.effort }));
  }

  told(): ProgressReport {
    return JSON.parse(readFileSync(this.path, "utf8")) as ProgressReport;
  }
}

test("StartProgress: a fast start writes no progress file, and removes a stale file left by a killed process", (context) => {
  const scene = new StartFixture(context);
  writeFileSync(scene.path, "{}");
  scene.progress.recordBytesRead("log", 1000);
  scene.clock.pass(200);
  assert.equal(readFileSync(scene.path, "utf8"), "{}");
  scene.progress.end(true);
  assert.equal(existsSync(scene.path), false);
});

test("StartProgress: a slow start writes its phase and percentage to a file, and removes the file at the end", (context) => {
  const scene = new StartFixture(context);
  scene.progress.recordBytesRead("log", 500);
  scene.clock.pass(300);
  const first = scene.told();
  assert.deepEqual([first.pid, first.doing], [process.pid, "reading its log"]);
  scene.progress.recordBytesRead("log", Infinity);
  scene.progress.recordBytesRead("snapshot", 5000);
  scene.clock.pass(300);
  const second = scene.told();
  assert.equal(second.doing, "loading its snapshot");
  assert.ok(second.percent > first.percent && second.percent < 80, `${second.percent} %`);
  scene.progress.end(true);
  assert.equal(existsSync(scene.path), false);
  scene.clock.pass(1000);
  assert.equal(existsSync(scene.path), false, "the timer goes on after the end");
});

test("StartProgress: CPU use and disk reads count as progress, but elapsed time alone does not", (context) => {
  const scene = new StartFixture(context);
  scene.progress.recordBytesRead("log", 500);
  scene.clock.pass(300);
  const { moves } = scene.told();
  scene.clock.pass(60_000);
  assert.equal(scene.told().moves, moves, "nothing was read, and no processor used");
  scene.effort.cpuMs += 100;
  scene.clock.pass(300);
  assert.equal(scene.told().moves, moves + 1);
  scene.effort.diskReads += 1;
  scene.clock.pass(300);
  assert.equal(scene.told().moves, moves + 2);
});

test("StartProgress: when another process has locked the data directory, that process's progress file is left intact", (context) => {
  const scene = new StartFixture(context);
  writeFileSync(scene.path, "the holder's");
  scene.progress.end(false);
  assert.equal(readFileSync(scene.path, "utf8"), "the holder's");
});
