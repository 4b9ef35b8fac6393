/** The state machine of job-queue.ts. */
import { defineStateMachine } from "quorate/client";
import { z } from "zod";

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({ waiting: [] as string[], taken: new Map<string, string>() })
  .command("add", z.string(), ({ waiting }, job) => waiting.push(job))
  .command(
    "take",
    z.string(),
    ({ waiting, taken }, worker) => {
      // A worker that restarts gets the same job, until it has finished it.
      const job = taken.get(worker) ?? waiting.shift();
      if (job !== undefined) taken.set(worker, job);
      return job;
    },
    // It stores the worker's name, and without it a full queue could never be emptied.
    { allowWhenFull: true },
  )
  .command("finish", z.string(), ({ taken }, worker) => taken.delete(worker))
  .query("next", z.string(), ({ waiting, taken }, worker) => taken.get(worker) ?? waiting[0]);
