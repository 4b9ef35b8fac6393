/** Runtime support for the tests that `quorate record --as-test` generates. */
import { readTraces } from "./trace-file.ts";
import { TraceReplay } from "./trace-replay.ts";

/**
 * Replays the inputs recorded in the file at `path` against the current Raft core. Rejects if the
 * core breaks a Raft rule or throws. With `sameOutputs`, also rejects if any output differs from
 * the recorded one, unless the trace was recorded under the rules of another release.
 */
export async function assertReplay(
  path: string,
  { sameOutputs }: { readonly sameOutputs: boolean },
): Promise<void> {
  const replay = new TraceReplay();
  for await (const line of readTraces(path)) replay.replayPage(line);
  const { inputs, broken, differs } = replay.result;
  if (inputs === 0) throw new Error(`${path} contains no trace`);
  if (broken !== null) throw new Error(`the core breaks a rule: ${broken}`);
  if (sameOutputs && !replay.hasOtherRules && differs !== null) {
    throw new Error(`the core's output differs: ${differs}`);
  }
}
