import { ReplyScheduler } from "../../native/reply-scheduler.ts";
import type { Backend } from "../backend.ts";
import type { ClientConnection, Handlers } from "../rpc.ts";
import { WatchStream } from "../watch/watch-stream.ts";
import type { WatchCount } from "../watch/watch-table.ts";

/** The Watch service. All of its streams share one budget per event loop iteration. */
export function watchHandlers(backend: Backend): Handlers<"Watch"> {
  const { service, store, clock } = backend.parts;
  const scheduler = new ReplyScheduler(clock);
  const counts = new WeakMap<ClientConnection, WatchCount>();
  return {
    Watch: async (call, responses) => {
      // On a node that lags or has just started, a watch from "now" would begin in the past. Without
      // a leader it goes ahead, as in etcd.
      await new Promise((resolve) => service.access.catchUp(resolve));
      const context = backend.contextOf(call);
      const count = counts.get(call.connection) ?? { watches: 0 };
      counts.set(call.connection, count);
      const parts = { service, store, backend, clock, scheduler };
      const stream = new WatchStream({ ...parts, context, count, responses });
      call.onEnd(() => stream.close());
      return stream;
    },
  };
}
