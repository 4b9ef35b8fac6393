/** Runs the tests and reports them as one run, ending with the slowest tests and the totals. */
import "./terminal/closed-output.ts";
import { existsSync, mkdtempSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { inspect } from "node:util";
import { commitSeed } from "./commit-seed.ts";
import { FailureRecord } from "./failure-record.ts";
import { filesChangedSince } from "./test/changes.ts";
import { readOptions } from "./terminal/read-options.ts";
import { Reach } from "./test/reach.ts";
import { findTests, needsOwnProcess } from "./test/test-files.ts";
import type { TestRunOptions } from "./test/test-run.ts";
import { TestRun } from "./test/test-run.ts";

const HELP = `Usage: npm test [-- [options] [part of a path ...]]

Runs the test files whose path contains one of the given parts, or all of them. Checks that take
minutes are proofs: see npm run prove.

  --unit          skip the system tests (real processes, files and timing)
  --system        only the system tests
  --changed       only tests affected by changes since this branch diverged from its upstream
  --since <rev>   only tests affected by changes since that commit
  --long          run the long form of tests that have one, and include proofs; takes minutes
  --name <text>   only tests whose title matches this regular expression
  --update        rewrite the expected output of scenarios; review the diff afterwards
  --help          show this help

  npm test -- raft              the tests with "raft" in their path
  npm test -- --unit --name "§5.4"
  npm test -- --update scenarios
`;

/** Processes for unit tests: one more than two cores, because some tests wait for the disk. */
const UNIT_CONCURRENCY = 3;
/** System tests mostly wait, for elections, processes and timeouts. */
const SYSTEM_CONCURRENCY = 4;
const ROOT = join(import.meta.dirname, "..");
/** Compiled code shared by the test processes. Each run clears it, to drop stale sources. */
const COMPILE_CACHE = join(ROOT, ".quorate", "compiled");

/** A file system in memory, where a sync returns at once. */
const MEMORY = "/dev/shm";
const MEMORY_MIN_BYTES = 2 * 1024 ** 3;

/**
 * Unit tests keep their files in memory if there is enough, because many of them wait for hundreds
 * of consecutive syncs. System tests use the real disk.
 */
function folderOfUnitTests(): string {
  const { bavail, bsize } = existsSync(MEMORY) ? statfsSync(MEMORY) : { bavail: 0, bsize: 0 };
  return bavail * bsize < MEMORY_MIN_BYTES ? tmpdir() : MEMORY;
}

/**
 * Directs the tests' temporary files to a new folder in `parent`. The folder is deleted on exit,
 * except after a failure, because it may hold evidence.
 */
function useTemporaryFolderIn(parent: string): void {
  const folder = mkdtempSync(join(parent, "quorate-"));
  process.env["TMPDIR"] = folder;
  process.on("exit", (code) => {
    const isEmpty = readdirSync(folder).length === 0;
    if (code === 1 && !isEmpty) process.stderr.write(`the tests' files are kept in ${folder}\n`);
    else rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  });
}

/** Ctrl-C stops the running tests and starts no more. Each has time to stop its processes. */
function whenInterrupted(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => controller.abort());
  }
  return controller.signal;
}

const OPTIONS = {
  unit: { type: "boolean", default: false },
  system: { type: "boolean", default: false },
  changed: { type: "boolean", default: false },
  since: { type: "string" },
  long: { type: "boolean", default: false },
  update: { type: "boolean", default: false },
  name: { type: "string" },
  help: { type: "boolean", short: "h", default: false },
} as const;

/** Returns a predicate for the test files that the arguments select. */
async function choiceOf(
  { changed, since }: { readonly changed: boolean; readonly since?: string | undefined },
  parts: readonly string[],
): Promise<(file: string) => boolean> {
  const isNamed = (file: string): boolean =>
    parts.length === 0 || parts.some((part) => file.includes(part));
  if (!changed && since === undefined) return isNamed;
  const files = await filesChangedSince(since ?? null);
  const reach = new Reach(ROOT);
  return (file) => isNamed(file) && reach.isReached(file, files);
}

/** Runs files in a pool of shared processes, except those that need a process of their own. */
async function runSharing(
  run: TestRun,
  files: readonly string[],
  processes: number,
): Promise<void> {
  const apart = files.filter((file) => needsOwnProcess(file));
  await run.run(apart, processes);
  await run.runShared(
    files.filter((file) => !apart.includes(file)),
    processes,
  );
}

/** Saves each failure, whose message names its seed, and prints the place when the run ends. */
function saveFailures(isLong: boolean): NonNullable<TestRunOptions["onFailure"]> {
  const record = new FailureRecord("test");
  let saved: string | null = null;
  process.on("exit", () => {
    if (saved !== null) process.stderr.write(`${saved}\n`);
  });
  return ({ name, file = "", details }) => {
    const ownFile = [...(isLong ? ["--long"] : []), relative(ROOT, file)];
    const args = file.endsWith(".test.ts") ? ownFile : process.argv.slice(2);
    const error = inspect(details.error.cause ?? details.error, { depth: 6 });
    saved = record.add(`${name}\n${error}\nreplay it: npm test -- ${args.join(" ")}`);
  };
}

async function main(): Promise<number> {
  const config = { allowPositionals: true, options: OPTIONS };
  const { values, positionals } = readOptions("npm test", config);
  if (values.help) {
    process.stdout.write(HELP);
    return 0;
  }
  const { unit, system } = await findTests(await choiceOf(values, positionals), values.long);
  const units = values.system ? [] : unit;
  const systems = values.unit ? [] : system;
  if (units.length + systems.length === 0) {
    if (values.changed || values.since !== undefined) {
      process.stdout.write("the changes affect no test\n");
      return 0;
    }
    const why = `no test file's path contains ${positionals.join(" or ")} (proofs need --long)`;
    process.stderr.write(`error: nothing to run\n  why:  ${why}\n  try:  npm test -- --help\n`);
    return 2;
  }
  const disk = tmpdir();
  useTemporaryFolderIn(folderOfUnitTests());
  // The tests run in child processes, which inherit these.
  if (values.long) process.env["QUORATE_LONG_TESTS"] = "1";
  process.env["QUORATE_POWER_SEED"] ??= commitSeed();
  if (values.update) process.env["QUORATE_UPDATE_EXPECTED"] = "1";
  const name = values.name === undefined ? null : new RegExp(values.name, "u");
  const onFailure = saveFailures(values.long);
  const run = new TestRun({ name, interrupted: whenInterrupted(), onFailure });
  await rm(COMPILE_CACHE, { recursive: true, force: true, maxRetries: 10 });
  process.env["NODE_COMPILE_CACHE"] = COMPILE_CACHE;
  await runSharing(run, units, UNIT_CONCURRENCY);
  useTemporaryFolderIn(disk);
  if (values.long) {
    // Published figures need daemons that start as a user's would, with nothing else running.
    delete process.env["NODE_COMPILE_CACHE"];
    await run.run(systems, 1);
  } else {
    await runSharing(run, systems, SYSTEM_CONCURRENCY);
  }
  return await run.close();
}

process.exitCode = await main();
