import { type NetworkStack, systemStack } from "@quorate/wire/net";
import { bindToCurrentAsyncContext } from "./async-context.ts";

/** The client's access to the network, time and randomness. A simulator supplies its own. */
export interface ClientPlatform {
  /** Sockets, clock and timers. */
  readonly stack: NetworkStack;
  /** Returns a number in [0, 1), for retry jitter. */
  readonly random: () => number;
  /** Returns a unique id for this client instance. */
  readonly newBootId: () => string;
  /** @internal The default of `clientName`. */
  readonly processName?: () => string;
  /**
   * Time since the machine started, in ms. Unlike `stack.nowMs`, it includes the time for which the
   * machine was suspended.
   */
  readonly uptimeMs?: () => number;
  /** The value of QUORATE_CREDENTIALS. */
  readonly defaultCredentials?: () => string | undefined;
  /** Reports a misconfiguration that is not serious enough to fail a request. */
  readonly warn?: (message: string) => void;
  /**
   * Called when the client learns that a node runs with the setting `slow`, which slows Raft down
   * so that a person can watch it.
   */
  readonly onSlow?: () => void;
  /**
   * Set if a person follows this client's writes in the logs of a slow cluster. If the leader
   * cannot commit a session there, a write is sent without one, so that it appears in the log. And
   * a write without a session fails if its entry is overwritten. No effect on other clusters.
   */
  readonly isInteractive?: boolean;
  /**
   * Puts `clusterId` in the hello, so that another cluster's node refuses even requests for its status.
   * @internal
   */
  readonly sendsClusterId?: boolean;
}

/** The real network, clock and random source. */
export const systemPlatform: ClientPlatform = {
  // Create sockets and timers in the module's async context. They are shared and long-lived, so
  // they must not keep the context of the request that happened to create them.
  stack: {
    ...systemStack,
    connect: bindToCurrentAsyncContext((...args) => systemStack.connect(...args)),
    after: bindToCurrentAsyncContext((...args) => systemStack.after(...args)),
  },
  random: () => Math.random(),
  // The id needs no cryptographic strength, and loading `node:crypto` takes longer than a request.
  newBootId: () => `${process.pid}-${randomBase36()}${randomBase36()}`,
  processName,
  uptimeMs: () => {
    try {
      return process.getBuiltinModule("node:os").uptime() * 1000;
    } catch {
      // A sandbox may deny access to the uptime. This fallback does not notice when the machine is
      // suspended.
      return performance.now();
    }
  },
  defaultCredentials: () => environmentVariable("QUORATE_CREDENTIALS"),
  warn: (message) => process.emitWarning(message, "QuorateWarning"),
};

interface DenoGlobal {
  readonly Deno?: { readonly permissions: { querySync(what: object): { readonly state: string } } };
}

/** Without a permission, Deno would prompt or throw. */
function isPermitted(what: object): boolean {
  const permission = (globalThis as DenoGlobal).Deno?.permissions.querySync(what);
  return permission === undefined || permission.state === "granted";
}

function environmentVariable(variable: string): string | undefined {
  return isPermitted({ name: "env", variable }) ? process.env[variable] : undefined;
}

/** `host:pid`. A long host name is cut, so that the pid is within a name's 64 characters. */
export function processName(): string {
  const mayAsk = isPermitted({ name: "sys", kind: "hostname" });
  const host = mayAsk ? process.getBuiltinModule("node:os").hostname() : "client";
  return `${host.slice(0, 56)}:${process.pid}`;
}

/** Returns about 52 random bits as text. */
function randomBase36(): string {
  return Math.random().toString(36).slice(2);
}
