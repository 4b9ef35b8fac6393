/**
 * Helper program for the `quorate` command. Takes a job name and its arguments, and prints the
 * result as JSON, or the error on stderr.
 */
import { checkBackup } from "./check-backup.ts";
import { examineData } from "./examine-data.ts";
import { type PreparedLogs, prepareLogs } from "./prepare-logs.ts";
import { exportTest } from "./replay/export-test.ts";
import { simulateStory } from "./simulated-stories.ts";

async function run([
  job,
  first = "",
  second = "",
  third = "",
]: readonly string[]): Promise<unknown> {
  if (job === "prepare") return await prepareLogs(JSON.parse(first) as PreparedLogs);
  if (job === "simulate") return simulateStory(first, second === "with-rule");
  if (job === "export-test") return await exportTest(first, second, third);
  if (job === "check-backup") return await checkBackup(process.stdin);
  if (job === "inspect" || job === "verify") {
    return await examineData(first, second, job === "verify");
  }
  throw new Error("this program is started by the quorate command");
}

try {
  process.stdout.write(JSON.stringify((await run(process.argv.slice(2))) ?? null));
} catch (error) {
  process.stderr.write(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}
