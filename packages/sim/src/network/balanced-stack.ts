import type { NetworkStack } from "@quorate/wire/net";

/** A client behind a load balancer can reach only the hosts whose names begin with this. */
export const BALANCER_HOST = "balancer";

/**
 * A host on which nothing listens. Connections that bypass the balancer are sent here, so they
 * fail.
 */
const NOWHERE = "nowhere";

/** Puts a client behind a TCP load balancer, which sends each new connection to the host that `pick` names. */
export function behindBalancer(stack: NetworkStack, pick: () => string): NetworkStack {
  return {
    connect: ({ host, port }, tls, secure) =>
      stack.connect({ host: host.startsWith(BALANCER_HOST) ? pick() : NOWHERE, port }, tls, secure),
    createServer: (options, events) => stack.createServer(options, events),
    nowMs: () => stack.nowMs(),
    after: (delayMs, fn) => stack.after(delayMs, fn),
    soon: (fn) => stack.soon(fn),
    onViolation: (error) => stack.onViolation?.(error),
  };
}
