/* The connection setup of a node's process. Every outgoing connection starts from one of these. */
import { QuorateClient, type QuorateClientOptions } from "@quorate/wire/client";
import { Dialer, type NetworkStack, systemStack } from "@quorate/wire/net";

/** For peer links, probes and forwarded requests. */
export function createDialer(stack: NetworkStack = systemStack): Dialer {
  return new Dialer({ stack });
}

/** For the requests that a node makes as a client. */
export function createClient(options: QuorateClientOptions): QuorateClient {
  return new QuorateClient(options);
}
