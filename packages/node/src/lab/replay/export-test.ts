import { createWriteStream, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { persistFile } from "@quorate/wire/files";
import { readTraces } from "./trace-file.ts";
import { type ReplayResult, TraceReplay } from "./trace-replay.ts";

/**
 * Turns a recording into a regression test. Writes the recording's traces to `tracePath`, and a
 * test that replays them to `testPath`.
 */
export async function exportTest(
  recording: string,
  testPath: string,
  tracePath: string,
): Promise<ReplayResult> {
  const replay = new TraceReplay();
  async function* lines(): AsyncGenerator<string> {
    for await (const line of readTraces(recording)) {
      // Serialize the line before replaying it. A line may hold a checkpoint of the Raft core,
      // whose objects the replay reuses and changes.
      yield `${JSON.stringify(line)}\n`;
      replay.replayPage(line);
    }
    if (replay.result.inputs === 0) throw new Error(`${recording} contains no trace`);
  }
  // Keep any existing trace file until the new one is complete.
  const tempPath = `${tracePath}.${process.pid}.part`;
  try {
    await pipeline(lines, createGzip(), createWriteStream(tempPath, { mode: 0o600 }));
    persistFile(tracePath, tempPath);
  } finally {
    rmSync(tempPath, { force: true });
  }
  writeFileSync(
    testPath,
    generateTest(replay.result, importSpecifierFor(testPath), basename(tracePath)),
  );
  persistFile(testPath);
  return replay.result;
}

/**
 * The specifier with which the generated test imports the replay module. It prefers a package name
 * to a machine-specific path, so that the test can be committed.
 */
function importSpecifierFor(testPath: string): string {
  const isFound = (name: string): boolean => {
    try {
      createRequire(resolve(testPath)).resolve(name);
      return true;
    } catch {
      return false;
    }
  };
  return ["@quorate/node/replay", "quorate/replay"].find(isFound) ?? import.meta.resolve("#replay");
}

/**
 * Generates the test's source code. The test always checks that no Raft rule is broken. It also
 * compares the core's outputs with the recorded ones, unless the replay during the export already
 * differed or broke a rule.
 */
function generateTest(
  { broken, differs }: ReplayResult,
  specifier: string,
  traceName: string,
): string {
  const sameOutputs = broken === null && differs === null;
  const claim = sameOutputs
    ? "gives the same outputs and breaks no Raft rule"
    : "breaks no Raft rule";
  return `import { join } from "node:path";
import { test } from "node:test";
import { assertReplay } from ${JSON.stringify(specifier)};

test("given the recorded inputs, the core ${claim}", async () => {
  const trace = join(import.meta.dirname, ${JSON.stringify(traceName)});
  await assertReplay(trace, { sameOutputs: ${sameOutputs} });
});
`;
}
