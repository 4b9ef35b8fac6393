/**
 * An outbox for calls to the outside, which a handler must not make. A worker claims a job, makes the
 * call, and reports the result. A job runs at least once, so give its id to the other side as an
 * idempotency key. job-queue.ts is such a worker.
 *
 *   queue/TIME/ORDER  a job that may be taken from that time on. A claim or a failure moves it back.
 *   dead/ID           a job that has failed too often
 */
import { randomUUID } from "node:crypto";
import { defineStateMachine, json } from "quorate/client";
import type { CommandHandlerContext, KeyReader } from "quorate/client";
import { z } from "zod";

const CLAIM_MS = 30_000;
const ATTEMPTS_MAX = 5;

// A job must fit into what one command may write, also with its error, or it could never end.
const Body = z.string().max(100_000);
const ErrorText = z.string().transform((text) => text.slice(0, 1000));
const Job = z.looseObject({ id: z.string(), body: Body, failures: z.int32() });
const Failure = z.object({ worker: z.string(), error: ErrorText });
type Job = z.infer<typeof Job>;

// The state has only what is small: the key of each worker's job, and the latest time of a command.
// A query goes by that time, because the clock of its member may differ from the leader's.
const initial = { claims: new Map<string, string>(), nowMs: 0 };
type State = typeof initial;
// These commands store a little, and without them a full outbox could never be emptied.
const DRAINS = { allowWhenFull: true };

/** Keys sort as text, so a number in them has a fixed width. */
const pad = (number: number): string => String(number).padStart(16, "0");

/** A new leader's clock may be behind, and must not hide a job that was due. */
function advance(state: State, timeMs: number): void {
  state.nowMs = Math.max(state.nowMs, timeMs);
}

function enqueue(
  { put, index }: Pick<CommandHandlerContext, "put" | "index">,
  job: Job,
  atMs: number,
): string {
  const key = `queue/${pad(atMs)}/${pad(index)}-${job.id}`;
  put(key, json(job));
  return key;
}

function claimOf({ claims }: State, { get }: KeyReader, worker: string) {
  const key = claims.get(worker);
  const job = key === undefined ? undefined : get(key, Job);
  return key === undefined || job === undefined ? undefined : { key, job };
}

/** A worker holds one job, so it gets the same one until it reports a result. */
function nextFor(state: State, keys: KeyReader, worker: string) {
  const claim = claimOf(state, keys, worker);
  if (claim !== undefined) return claim;
  const [first] = keys.range({ prefix: "queue/", to: `queue/${pad(state.nowMs + 1)}` }, Job);
  return first === undefined ? undefined : { key: first[0], job: first[1] };
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine(initial, { keyPrefixes: ["queue/", "dead/"] })
  .command("add", Body, (state, body, context) => {
    const id = randomUUID();
    advance(state, context.timeMs);
    enqueue(context, { id, body, failures: 0 }, state.nowMs);
    return id;
  })
  .command(
    "take",
    z.string(),
    (state, worker, context) => {
      const { schedule, timeMs } = context;
      advance(state, timeMs);
      const next = nextFor(state, context, worker);
      if (next === undefined) return undefined;
      // The job stays in the queue, so a revert of the keys cannot leave it with nobody. Its time is
      // well after the claim's end, which moves it again.
      context.delete(next.key);
      state.claims.set(worker, enqueue(context, next.job, state.nowMs + 2 * CLAIM_MS));
      const failure = { worker, error: "claim timed out" };
      // A command that is declared later is also named as a type argument.
      schedule<"fail">(`claim/${worker}`, timeMs + CLAIM_MS, "fail", failure);
      return next.job;
    },
    DRAINS,
  )
  .command("finish", z.string(), ({ claims }, worker, context) => {
    const key = claims.get(worker);
    if (key !== undefined) context.delete(key);
    context.cancel(`claim/${worker}`);
    return claims.delete(worker);
  })
  // Wakes the waiting workers when a failed job is due again.
  .command("wake", (state, _, { timeMs }) => advance(state, timeMs))
  .command(
    "fail",
    Failure,
    (state, { worker, error }, context) => {
      const claim = claimOf(state, context, worker);
      state.claims.delete(worker);
      context.cancel(`claim/${worker}`);
      if (claim === undefined) return;
      context.delete(claim.key);
      const job = { ...claim.job, failures: claim.job.failures + 1 };
      if (job.failures >= ATTEMPTS_MAX) {
        context.put(`dead/${job.id}`, json({ body: job.body, error }));
        return;
      }
      const retryAtMs = context.timeMs + 500 * 2 ** job.failures;
      enqueue(context, job, retryAtMs);
      context.schedule(`retry/${retryAtMs}`, retryAtMs, "wake");
    },
    DRAINS,
  )
  .query("next", z.string(), (state, worker, keys) => nextFor(state, keys, worker)?.job);
