/** The entry point of the threads that `ThreadRunner` starts. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { stateMachineCodeOf } from "@quorate/wire";
import { compactState } from "./effects.ts";
import { freezeBuiltIns } from "./freeze-built-ins.ts";
import { describeThrown, HandlerHost } from "./handler-host.ts";
import { buildListing } from "./listing.ts";
import { importDefault, instantiate } from "./module-export.ts";
import { joinRecords, splitRecords } from "./records.ts";
import {
  DECODING,
  type FromThread,
  POSITION,
  STEP,
  type ThreadData,
  type ToThread,
} from "./thread-messages.ts";

/** A batch begins no call after this long, so that other callers get their turn. */
const BATCH_MAX_MS = 10;

const port = parentPort as MessagePort;
const data = workerData as ThreadData;
const post = (message: FromThread): void => port.postMessage(message, []);

async function serve(path: string, progress: Int32Array): Promise<void> {
  const code = stateMachineCodeOf(await instantiate(await importDefault(path)));
  if (code === null) throw new Error(`${path} no longer uses defineStateMachine`);
  const host = new HandlerHost(code);
  freezeBuiltIns();
  // A timer or promise that a handler left behind must not fail a later call.
  process.on("uncaughtException", (error) =>
    console.error(`application: ${describeThrown(error)}`),
  );
  const report = (position: number): void => {
    Atomics.add(progress, STEP, 1);
    Atomics.store(progress, POSITION, position);
  };
  port.on("message", (message: ToThread) => {
    report(DECODING);
    let endMs = 0;
    try {
      const calls = [...splitRecords(message.calls)];
      const result = host.run({ ...message, calls }, (position) => {
        if (position === 0) endMs = performance.now() + BATCH_MAX_MS;
        else if (performance.now() > endMs) return false;
        report(position);
        return true;
      });
      report(0);
      post(result.kind === "ran" ? { ...result, results: joinRecords(result.results) } : result);
    } catch (error) {
      // The copy of the state may be half changed, so this exception must end the thread.
      process.removeAllListeners("uncaughtException");
      throw error;
    }
  });
  report(0);
  post("loaded");
}

if ("path" in data) await serve(data.path, data.progress);
else port.postMessage("subject" in data ? buildListing(data) : compactState(data), []);
