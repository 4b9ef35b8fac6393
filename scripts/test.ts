/** Runs the tests, and tells them as one run: its slowest tests and one count at the end. */
import "./terminal/closed-output.ts";
import { existsSync, mkdtempSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commitSeed } from "./commit-seed.ts";
import { filesChangedSince } from "./test/changes.ts";
import { readOptions } from "./terminal/read-options.ts";
import { Reach } from "./test/reach.ts";
import { findTests, needsOwnProcess } from "./test/test-files.ts";
import { TestRun } from "./test/test-run.ts";

const HELP = `Usage: npm test [-- [options] [part of a path ...]]

Runs the test files whose path contains one of the given parts; without parts, all of them. What
takes minutes by itself is a proof: npm run prove.

  --unit          leave out the system tests (real processes, files and timing)
  --system        only the system tests
  --changed       only what can notice the changes since this branch left the one that it follows
  --since <rev>   the same, since that commit
  --long          the long form of those that have one, and the proofs among them: minutes
  --name <text>   only tests whose title matches this regular expression
  --update        scenarios: what they print becomes what is expected; read the diff
  --help          this text

  npm test -- raft              the tests below a folder named raft, or of a file named so
  npm test -- --unit --name "§5.4"
  npm test -- --update scenarios
`;

/**
 * Processes for unit tests. One more than two cores: a test that stores data waits for the disk.
 */
const UNIT_CONCURRENCY = 3;
/** They mostly wait: for elections, for processes, for what must not happen. */
const SYSTEM_CONCURRENCY = 4;
const ROOT = join(import.meta.dirname, "..");
/** What each process would compile again for itself. Emptied by each run: old sources do not stay. */
const COMPILE_CACHE = join(ROOT, ".quorate", "compiled");

/** A disk that syncs at once, where the system has one. */
const MEMORY = "/dev/shm";
const MEMORY_MIN_BYTES = 2 * 1024 ** 3;

/**
 * Where unit tests keep their files: in memory, if there is enough. Many of them wait for hundreds of
 * syncs, one after the other. System tests have the disk that users have.
 */
function folderOfUnitTests(): string {
  const { bavail, bsize } = existsSync(MEMORY) ? statfsSync(MEMORY) : { bavail: 0, bsize: 0 };
  return bavail * bsize < MEMORY_MIN_BYTES ? tmpdir() : MEMORY;
}

/**
 * From now on tests make their temporary files in a folder in `parent`. What they leave there goes
 * with this process; after a failure it stays: some leave there what shows it.
 */
function useTemporaryFolderIn(parent: string): void {
  const folder = mkdtempSync(join(parent, "quorate-"));
  process.env["TMPDIR"] = folder;
  process.on("exit", (code) => {
    const isEmpty = readdirSync(folder).length === 0;
    if (code === 1 && !isEmpty) process.stderr.write(`what the tests left is in ${folder}\n`);
    else rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  });
}

/** Ctrl-C ends what runs and begins nothing more: each test has the time to end its processes. */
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

/** Tells of each test file whether the arguments ask for it. */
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

/** Runs files in so many processes at a time; only those that have to get one of their own. */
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
      process.stdout.write("no test can notice what changed\n");
      return 0;
    }
    const why = `no test file's path contains ${positionals.join(" or ")}, proofs (--long) aside`;
    process.stderr.write(`error: nothing to run\n  why:  ${why}\n  try:  npm test -- --help\n`);
    return 2;
  }
  const disk = tmpdir();
  useTemporaryFolderIn(folderOfUnitTests());
  // Read by the tests, which are processes of their own.
  if (values.long) process.env["QUORATE_LONG_TESTS"] = "1";
  process.env["QUORATE_POWER_SEED"] ??= commitSeed();
  if (values.update) process.env["QUORATE_UPDATE_EXPECTED"] = "1";
  const name = values.name === undefined ? null : new RegExp(values.name, "u");
  const run = new TestRun({ name, interrupted: whenInterrupted() });
  await rm(COMPILE_CACHE, { recursive: true, force: true, maxRetries: 10 });
  process.env["NODE_COMPILE_CACHE"] = COMPILE_CACHE;
  await runSharing(run, units, UNIT_CONCURRENCY);
  useTemporaryFolderIn(disk);
  if (values.long) {
    // Figures to quote are those of daemons that start as a user's do, while nothing else runs.
    delete process.env["NODE_COMPILE_CACHE"];
    await run.run(systems, 1);
  } else {
    await runSharing(run, systems, SYSTEM_CONCURRENCY);
  }
  return await run.close();
}

process.exitCode = await main();
