/** Seat reservations: `quorate up --app docs/examples/seats.ts`. See docs/guides/state-machine.md. */
import { defineStateMachine, json, RefusalError } from "quorate/client";
import { z } from "zod";

const Seat = z.object({ seat: z.string(), user: z.string() });
const Hold = Seat.extend({ forMs: z.int32().min(0).default(600_000) });
const initial = { holders: new Map<string, string>(), sold: new Set<string>() };

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine(initial, { keyPrefixes: ["seats/"] })
  .command("release", Seat, ({ holders }, { seat, user }, context) => {
    if (holders.get(seat) !== user) throw new RefusalError("notHeld");
    holders.delete(seat);
    context.cancel(seat);
    context.delete(`seats/${seat}`);
  })
  .command("hold", Hold, ({ holders, sold }, { seat, user, forMs }, { put, schedule, timeMs }) => {
    if (holders.has(seat) || sold.has(seat)) throw new RefusalError("taken");
    holders.set(seat, user);
    schedule(seat, timeMs + forMs, "release", { seat, user });
    put(`seats/${seat}`, json({ status: "held", user }));
  })
  .command("buy", Seat, ({ holders, sold }, { seat, user }, { put, cancel }) => {
    if (holders.get(seat) !== user) throw new RefusalError("notHeld");
    holders.delete(seat);
    sold.add(seat);
    cancel(seat);
    put(`seats/${seat}`, json({ status: "sold", user }));
  });
