import { type NetworkStack, systemStack } from "../net/index.ts";

/** What a client runs on. */
export interface ClientPlatform {
  /** Its sockets, clock and timers. */
  readonly stack: NetworkStack;
  /** From 0 to below 1, so that clients do not all retry at the same moment. */
  readonly random: () => number;
  /** A name that no other client has had. */
  readonly newBootId: () => string;
  /** Time since the machine started, in ms. Unlike the stack's clock, it includes suspensions. */
  readonly uptimeMs?: () => number;
}

/** The machine's own network, clock and dice. */
export const systemPlatform: ClientPlatform = {
  stack: systemStack,
  random: () => Math.random(),
  // This protects nothing, and loading Node's cryptography takes longer than a request.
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
