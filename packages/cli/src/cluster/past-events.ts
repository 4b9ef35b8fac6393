import type { NodeEvent } from "@quorate/wire";
import type { QuorateClient } from "@quorate/wire/client";

/** As many as a node sends in one message. */
const EVENTS_MAX = 256;

/** The newest events that the node at `address` remembers, oldest first; none if it does not answer. */
export async function pastEvents(
  client: QuorateClient,
  address: string,
): Promise<readonly NodeEvent[]> {
  const { promise, resolve } = Promise.withResolvers<readonly NodeEvent[]>();
  const ignore = (): void => undefined;
  // Its past comes before all of these.
  const none = (): void => resolve([]);
  const subscription = client.subscribe(
    address,
    {
      onEvents: resolve,
      onState: ignore,
      onGap: ignore,
      onDelta: none,
      onTick: none,
      onDisconnect: none,
    },
    { eventBacklogMax: EVENTS_MAX },
  );
  return await promise.finally(() => subscription.cancel());
}
