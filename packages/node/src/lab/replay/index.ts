/** What the tests run that `quorate record --as-test` writes. */
import { readTraces } from "./trace-file.ts";
import { TraceReplay } from "./trace-replay.ts";

/**
 * Gives today's core the inputs that nodes recorded in the file at `path`. Rejects where it breaks a rule of
 * Raft or throws; with `sameOutputs` also where any output is not the recorded one.
 */
export async function assertReplay(
  path: string,
  { sameOutputs }: { readonly sameOutputs: boolean },
): Promise<void> {
  const replay = new TraceReplay();
  for await (const line of readTraces(path)) replay.take(line);
  const { inputs, broken, differs } = replay.verdict;
  if (inputs === 0) throw new Error(`${path} holds no trace`);
  if (broken !== null) throw new Error(`the core breaks a rule: ${broken}`);
  if (sameOutputs && differs !== null) throw new Error(`the core answers otherwise: ${differs}`);
}
