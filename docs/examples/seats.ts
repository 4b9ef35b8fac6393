/** Seat reservations: `quorate up --app docs/examples/seats.ts`. See docs/guides/state-machine.md. */
import { defineStateMachine, json, RefusalError } from "quorate/client";
import { z } from "zod";

const Seat = z.object({ seat: z.string(), user: z.string() });
const Hold = Seat.extend({ forMs: z.int32().min(0).default(600_000) });
const Taken = z.looseObject({ status: z.enum(["held", "sold"]), user: z.string() });

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({}, { keyPrefixes: ["seats/"] })
  .command("release", Seat, (_, { seat, user }, context) => {
    const taken = context.get(`seats/${seat}`, Taken);
    if (taken?.status !== "held" || taken.user !== user) throw new RefusalError("notHeld");
    context.cancel(seat);
    context.delete(`seats/${seat}`);
  })
  .command("hold", Hold, (_, { seat, user, forMs }, { get, put, schedule, timeMs }) => {
    if (get(`seats/${seat}`) !== undefined) throw new RefusalError("taken");
    schedule(seat, timeMs + forMs, "release", { seat, user });
    put(`seats/${seat}`, json({ status: "held", user }));
  })
  .command("buy", Seat, (_, { seat, user }, { get, put, cancel }) => {
    const taken = get(`seats/${seat}`, Taken);
    if (taken?.status !== "held" || taken.user !== user) throw new RefusalError("notHeld");
    cancel(seat);
    put(`seats/${seat}`, json({ ...taken, status: "sold" }));
  });
