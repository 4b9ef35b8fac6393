/* Every outgoing connection of a node's process is created through one of these two functions. */
import { QuorateClient, type QuorateClientOptions } from "@quorate/client/lib";
import { type ConnectionSetup, Dialer } from "@quorate/wire/net";

/** Creates the dialer that `PortSecurity` uses for peer links, probes and forwarded requests. */
export function createDialer(setup: ConnectionSetup): Dialer {
  return new Dialer(setup);
}

/** For the requests that a node makes as a client. It never takes credentials from the environment. */
export function createClient(options: QuorateClientOptions): QuorateClient {
  return new QuorateClient({ credentials: false, ...options });
}
