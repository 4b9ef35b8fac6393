import { type NetworkStack, systemStack } from "../net/index.ts";

/** The client's access to the network, time and randomness. A simulator supplies its own. */
export interface ClientPlatform {
  /** Sockets, clock and timers. */
  readonly stack: NetworkStack;
  /** Returns a number in [0, 1), for retry jitter. */
  readonly random: () => number;
  /** Returns an id that no other client has used. */
  readonly newBootId: () => string;
  /** Time since the machine started, in ms. Unlike the stack's clock, it includes suspensions. */
  readonly uptimeMs?: () => number;
}

/** The real network, clock and random source. */
export const systemPlatform: ClientPlatform = {
  stack: systemStack,
  random: () => Math.random(),
  // The id needs no cryptographic strength, and loading `node:crypto` takes longer than a request.
  newBootId: () => `${process.pid}-${randomDigits()}${randomDigits()}`,
  uptimeMs: () => {
    try {
      return process.getBuiltinModule("node:os").uptime() * 1000;
    } catch {
      // A sandbox may deny it. Suspensions then go unnoticed.
      return performance.now();
    }
  },
};

/** About 52 bits. */
function randomDigits(): string {
  return Math.random().toString(36).slice(2);
}
