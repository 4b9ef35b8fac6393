/** Seat reservations: `quorate up --app docs/examples/seats.ts`. See docs/guides/state-machine.md. */
import { defineStateMachine, json, type QueryHandlerContext, RefusalError } from "quorate/client";
import { z } from "zod";

const Seat = z.object({ seat: z.string(), user: z.string() });
const Hold = Seat.extend({ forMs: z.int32().min(0).default(600_000) });
const Taken = z.looseObject({
  status: z.enum(["held", "sold"]),
  user: z.string(),
  untilMs: z.int().optional(),
});

/**
 * A hold ends at its own time, and its timer only removes the key. A timer can be late, and a revert
 * or an import brings back a key without one.
 */
function holderOf({ get, timeMs }: QueryHandlerContext, seat: string) {
  const taken = get(`seats/${seat}`, Taken);
  return timeMs < (taken?.untilMs ?? Infinity) ? taken : undefined;
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({}, { keyPrefixes: ["seats/"] })
  .command("release", Seat, (_, { seat, user }, context) => {
    const taken = context.get(`seats/${seat}`, Taken);
    if (taken?.status !== "held" || taken.user !== user) throw new RefusalError("notHeld");
    context.cancel(seat);
    context.delete(`seats/${seat}`);
  })
  .command("hold", Hold, (_, { seat, user, forMs }, context) => {
    if (holderOf(context, seat) !== undefined) throw new RefusalError("taken");
    const untilMs = context.timeMs + forMs;
    context.schedule(seat, untilMs, "release", { seat, user });
    context.put(`seats/${seat}`, json({ status: "held", user, untilMs }));
  })
  .command("buy", Seat, (_, { seat, user }, context) => {
    const taken = holderOf(context, seat);
    if (taken?.status !== "held" || taken.user !== user) throw new RefusalError("notHeld");
    context.cancel(seat);
    context.put(`seats/${seat}`, json({ ...taken, status: "sold", untilMs: undefined }));
  });
