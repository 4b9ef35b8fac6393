import { type PreparedLogs, prepareLogs } from "./prepare-logs.ts";
import { exportTest } from "./replay/export-test.ts";
import { recordStory, simulateStory } from "./simulated-stories.ts";

/** Runs a job for the lab's stories or for `quorate record`. */
export async function runLabJob(
  job: string | undefined,
  firstArg: string,
  secondArg: string,
  thirdArg: string,
): Promise<unknown> {
  if (job === "prepare") return await prepareLogs(JSON.parse(firstArg) as PreparedLogs);
  if (job === "simulate") return simulateStory(firstArg, secondArg === "with-rule");
  if (job === "film") return recordStory(firstArg, secondArg === "with-rule");
  if (job === "export-test") return await exportTest(firstArg, secondArg, thirdArg);
  throw new Error("this program is started by the quorate command");
}
