import type { NodeEvent } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";

/** The maximum number of events that a node sends in one message. */
const EVENTS_MAX = 256;

/** The recent events of the node at `address`, oldest first. Empty if it does not reply. */
export async function pastEvents(
  client: QuorateClient,
  address: string,
): Promise<readonly NodeEvent[]> {
  const { promise, resolve } = Promise.withResolvers<readonly NodeEvent[]>();
  const ignore = (): void => undefined;
  // A node sends its past events before any status delta or tick, so receiving one of those first
  // means that it has none.
  const resolveEmpty = (): void => resolve([]);
  const subscription = client.subscribe(
    address,
    {
      onEvents: resolve,
      onState: ignore,
      onGap: ignore,
      onDelta: resolveEmpty,
      onTick: resolveEmpty,
      onDisconnect: resolveEmpty,
    },
    { eventBacklogMax: EVENTS_MAX },
  );
  return await promise.finally(() => subscription.cancel());
}
