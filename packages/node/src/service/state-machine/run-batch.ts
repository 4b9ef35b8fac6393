import { readCallName } from "@quorate/wire";
import type { Batch, BatchResult } from "../../handlers/handler-runner.ts";
import type { ServiceDependencies } from "../member-parts.ts";

/** Runs handlers, and logs those that fail. */
export function runBatch(
  { store, clock, config, log }: ServiceDependencies,
  batch: Omit<Batch, "timeoutMs">,
  done: (result: BatchResult) => void,
): void {
  const { handlerTimeoutMs: timeoutMs } = config;
  const { kind, calls } = batch;
  const warn = (name: string, cause: string): void =>
    log.warn({ code: "handler" }, `the ${kind} ${name} failed: ${cause}`);
  // An embedded node catches the exceptions of its clock's callbacks, but not those of a thread's.
  store.machine?.runner?.run({ ...batch, timeoutMs }, (result) =>
    clock.soon(() => {
      if (result.kind === "ran") for (const { name, stack } of result.failures) warn(name, stack);
      else if (result.kind === "interrupted") {
        warn(readCallName(calls[result.position] as Uint8Array), result.reason);
      }
      done(result);
    }),
  );
}
