/** The outbox of 0.11's manual, which keeps its queue in the state. Programs like it must keep working. */
import { randomUUID } from "node:crypto";
import { defineStateMachine, json } from "@quorate/client/lib";
import { z } from "zod";

const CLAIM_MS = 30_000;
const ATTEMPTS_MAX = 5;

// The dead letter must fit into what one command may write, or its job could never end.
const Body = z.string().max(100_000);
const ErrorText = z.string().transform((text) => text.slice(0, 1000));
const Job = z.object({ id: z.string(), body: Body, failures: z.int32() });
const Failure = z.object({ worker: z.string(), error: ErrorText });
type Job = z.infer<typeof Job>;

const initial = { waiting: [] as Job[], taken: new Map<string, Job>() };
// These commands store a little, and without them a full outbox could never be emptied.
const DRAINS = { allowWhenFull: true };

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine(initial, { keyPrefixes: ["dead/"] })
  .command("add", Body, ({ waiting }, body) =>
    waiting.push({ id: randomUUID(), body, failures: 0 }),
  )
  .command(
    "take",
    z.string(),
    ({ waiting, taken }, worker, { schedule, timeMs }) => {
      // A worker holds one job. Asking again returns the same one, and extends the claim.
      const job = taken.get(worker) ?? waiting.shift();
      if (job === undefined) return undefined;
      taken.set(worker, job);
      const failure = { worker, error: "claim timed out" };
      // A command that is declared later is also named as a type argument.
      schedule<"fail">(`claim/${worker}`, timeMs + CLAIM_MS, "fail", failure);
      return job;
    },
    DRAINS,
  )
  .command("finish", z.string(), ({ taken }, worker, { cancel }) => {
    cancel(`claim/${worker}`);
    return taken.delete(worker);
  })
  .command("retry", Job, ({ waiting }, job) => waiting.push(job), DRAINS)
  .command(
    "fail",
    Failure,
    ({ taken }, { worker, error }, { cancel, put, schedule, timeMs }) => {
      const job = taken.get(worker);
      if (job === undefined) return;
      taken.delete(worker);
      cancel(`claim/${worker}`);
      job.failures += 1;
      if (job.failures >= ATTEMPTS_MAX) put(`dead/${job.id}`, json({ body: job.body, error }));
      else schedule(`retry/${job.id}`, timeMs + 500 * 2 ** job.failures, "retry", job);
    },
    DRAINS,
  )
  .query("next", z.string(), ({ waiting, taken }, worker) => taken.get(worker) ?? waiting[0]);
