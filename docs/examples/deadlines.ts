/**
 * Very many deadlines behind one timer: `quorate up --app docs/examples/deadlines.ts`.
 *
 * A deadline waits as the key due/TIME/ID. Only when it is due does it become a timer. So each runs
 * exactly once as a command of its own, and one that fails is retried while the others go ahead.
 */
import { defineStateMachine, json, type QueryHandlerContext } from "quorate/client";
import { z } from "zod";

/** A command writes at most 128 keys. */
const BATCH_SIZE = 100;
/** A revert or an import brings back keys, but sets no timer. So the timer looks at least this often. */
const SLEEP_MAX_MS = 10_000;

const Id = z.string().max(200);
const Deadline = z.object({ id: Id, atMs: z.int().min(0) });
const Count = z.int();

/** Keys sort as text, so the time has a fixed width. */
const keyOf = (atMs: number, id: string): string => `due/${String(atMs).padStart(16, "0")}/${id}`;
const ID_AT = keyOf(0, "").length;

/** When the timer should run next. */
function wakeTime({ range, timeMs }: QueryHandlerContext): number {
  const [first] = range({ prefix: "due/" });
  const atMs = first === undefined ? Infinity : Number(first[0].split("/")[1]);
  // A past time would go ahead of the timers that are due, and a backlog would fill the state with them.
  return Math.min(Math.max(atMs, timeMs), timeMs + SLEEP_MAX_MS);
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({ wakeAtMs: Infinity }, { keyPrefixes: ["due/", "rung/"] })
  // Your work goes here. Its schema must accept every id, or `wake` could not schedule it.
  .command("ring", z.string(), (_, id, { get, put }) => {
    put(`rung/${id}`, json((get(`rung/${id}`, Count) ?? 0) + 1));
  })
  .command(
    "wake",
    (state, _, context) => {
      const { range, schedule, timeMs } = context;
      const due = range({ prefix: "due/", to: keyOf(timeMs + 1, "") }).take(BATCH_SIZE);
      for (const [key] of due) {
        schedule(key, 0, "ring", key.slice(ID_AT));
        context.delete(key);
      }
      state.wakeAtMs = wakeTime(context);
      schedule("wake", state.wakeAtMs, "wake");
    },
    // A timer is larger than its key, so a full store would refuse this.
    { allowWhenFull: true },
  )
  .command("add", Deadline, (state, { id, atMs }, context) => {
    context.put(keyOf(atMs, id), "");
    const wakeAtMs = wakeTime(context);
    // Setting a due timer again would put it off, for as long as deadlines keep coming.
    if (wakeAtMs >= state.wakeAtMs) return;
    state.wakeAtMs = wakeAtMs;
    context.schedule("wake", wakeAtMs, "wake");
  })
  .command("remove", Deadline, (_, { id, atMs }, context) => {
    context.delete(keyOf(atMs, id));
    context.cancel(keyOf(atMs, id));
  });
