/*
 * A revert first copies what it needs from the history into a plan, and only then writes. Its own
 * writes, or the time that a person takes to confirm, may well get its revision compacted.
 */
import { isDate } from "node:util/types";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { LIMIT_OPTIONS } from "../arguments/known-options.ts";
import { listenerOption } from "../arguments/listener-option.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import type { LockParts } from "../locks/holder.ts";
import { RequestError } from "../runtime/request-error.ts";
import { CallScope } from "../store/call-scope.ts";
import { type Keys, keysArgument, keysOf } from "../values/keys.ts";
import { PartWriter } from "./part-writer.ts";
import { makePlan, partsOf } from "./plan.ts";
import { PlanStore } from "./plan-store.ts";
import type { RevertAction, RevertOptions, RevertResult, RevertSummary } from "./revert-types.ts";

const OPTIONS = [...LIMIT_OPTIONS, "toRevision", "to", "confirm", "onProgress"];
const END_OF_TIME = new Date(8.64e15);

export async function revert(
  parts: LockParts,
  selection: Keys,
  options: RevertOptions,
): Promise<RevertResult> {
  const passed = new PassedOptions(options, OPTIONS);
  // Here `to` is a time, and not a misplaced end of the range.
  const keys = keysOf(keysArgument(selection, { ...options, to: undefined }));
  const point = pointArgument(passed);
  const confirm = passed.get("confirm") ?? ((): boolean => true);
  if (typeof confirm !== "function") throw invalidArgument("confirm", confirm, "a function");
  const onProgress = listenerOption(passed, "onProgress");
  const { timeoutMs, signal } = parts.calls.limitsOf(passed);
  const limits = { timeoutMs, ...(signal === null ? {} : { signal }) };
  // The scope ends if the cluster is restored, where the plan's conditions would mean nothing.
  const scope = new CallScope(parts.calls, { timeoutMs: Infinity, signal }, "the revert");
  const plan = new PlanStore();
  const writer = new PartWriter(parts.writes, limits);
  let toRevision = 0;
  try {
    toRevision = typeof point === "number" ? point : await revisionOf(parts, point, limits);
    const previewRevision = await makePlan(parts, { keys, toRevision }, plan, limits);
    const summary = (count: (action: RevertAction) => number): RevertSummary => ({
      toRevision,
      previewRevision,
      created: count("create"),
      changed: count("change"),
      deleted: count("delete"),
      skipped: count("skip"),
    });
    const done = (): RevertSummary => summary((action) => writer.counts[action]);
    const steps = (action: RevertAction) => plan.steps(action);
    const preview = { ...summary((action) => plan.count(action)), steps };
    if ((await scope.race(() => confirm(preview))) === true) {
      writer.counts.skip = preview.skipped;
      // Deletes come first, because they make room in a full store.
      for await (const part of partsOf(plan.steps("delete", "change", "create"))) {
        scope.signal.throwIfAborted();
        await writer.write(part);
        onProgress(done());
      }
    }
    const { revision, failed, failures } = writer;
    return { ...done(), revision: Math.max(revision, previewRevision), failed, failures };
  } catch (error) {
    if (!(error instanceof RequestError) || writer.written === 0) throw error;
    const { code, attempts } = error;
    const message = `the revert to revision ${toRevision} is incomplete: ${error.message}`;
    throw new RequestError(code, "unknown", { message, attempts, cause: error });
  } finally {
    scope.release();
    plan.close();
  }
}

/** Revision 0 is refused: in a read it means the current one, and here it would delete every key. */
function pointArgument(passed: PassedOptions): number | Date {
  const [revision, time] = [passed.count("toRevision", 1), passed.get("to")];
  if (revision !== null && time === null) return revision;
  if (revision !== null || time === null) {
    const message = "options: a revert needs either toRevision or to, and not both";
    throw new RequestError("invalid", "notApplied", { message });
  }
  if (isDate(time) && !Number.isNaN(time.getTime())) return time;
  throw invalidArgument("to", time, "a valid Date (for a revision, pass toRevision)");
}

async function revisionOf(parts: LockParts, time: Date, limits: RequestOptions): Promise<number> {
  // A time from the history is valid even if the cluster's clock is ahead of this machine's.
  const latest =
    time.getTime() > Date.now() ? await parts.reads.revisionAt(END_OF_TIME, limits) : Infinity;
  const revision = await parts.reads.revisionAt(time, limits);
  if (revision >= latest) {
    const message = `${time.toISOString()} is in the future, so nothing would be undone: check its time zone`;
    throw new RequestError("invalid", "notApplied", { message });
  }
  if (revision > 0) return revision;
  const message = `the store was still empty at ${time.toISOString()}: choose a later time, or delete the keys`;
  throw new RequestError("invalid", "notApplied", { message });
}
