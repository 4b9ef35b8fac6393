import { createWriteStream, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { readTraces } from "./trace-file.ts";
import { type ReplayVerdict, TraceReplay } from "./trace-replay.ts";

/** Writes a test of the traces in `recording` to `testPath`, and the traces to `tracePath` beside it. */
export async function exportTest(
  recording: string,
  testPath: string,
  tracePath: string,
): Promise<ReplayVerdict> {
  const replay = new TraceReplay();
  async function* lines(): AsyncGenerator<string> {
    for await (const line of readTraces(recording)) {
      // First, because the replay takes the checkpoint's objects for its own.
      yield `${JSON.stringify(line)}\n`;
      replay.take(line);
    }
    if (replay.verdict.inputs === 0) throw new Error(`${recording} holds no trace`);
  }
  // An incident that is there already stays until the new one is whole.
  const unfinished = `${tracePath}.${process.pid}.part`;
  try {
    await pipeline(lines, createGzip(), createWriteStream(unfinished, { flush: true }));
    renameSync(unfinished, tracePath);
  } finally {
    rmSync(unfinished, { force: true });
  }
  writeFileSync(testPath, testText(replay.verdict, doorFrom(testPath), basename(tracePath)));
  return replay.verdict;
}

/** By a package's name where the test will find one, so that it can be committed. */
function doorFrom(testPath: string): string {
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

/** The outputs of a core with a bug are nothing to demand of its successor. */
function testText({ broken, differs }: ReplayVerdict, door: string, traceName: string): string {
  const sameOutputs = broken === null && differs === null;
  const claim = sameOutputs ? "answers as it did, and breaks no rule" : "breaks no rule";
  return `import { join } from "node:path";
import { test } from "node:test";
import { assertReplay } from ${JSON.stringify(door)};

test("given what the nodes recorded, the core ${claim}", async () => {
  const trace = join(import.meta.dirname, ${JSON.stringify(traceName)});
  await assertReplay(trace, { sameOutputs: ${sameOutputs} });
});
`;
}
