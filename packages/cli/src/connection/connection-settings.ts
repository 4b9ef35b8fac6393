import { AsyncLocalStorage } from "node:async_hooks";

import type { SecurityOptions } from "@quorate/client/lib";
import { pacedMs } from "@quorate/wire";
import type { InitOptions } from "@quorate/wire/founding";

/** The credentials of a command's connections. `credentials` is always set, or QUORATE_CREDENTIALS would apply. */
export type ConnectionSettings = SecurityOptions & Required<Pick<SecurityOptions, "credentials">>;

export type Timeout = Pick<InitOptions, "timeoutMs" | "extraMs">;

interface CommandState {
  settings: ConnectionSettings;
  isSlow?: boolean;
  warn?: ((message: string) => void) | undefined;
}

const PLAINTEXT: ConnectionSettings = { credentials: false };

/** Tests run several commands in one process at the same time. */
const commandStorage = new AsyncLocalStorage<CommandState>();

/** For callbacks that have lost their command's context, such as the terminal's. */
let latest: CommandState = { settings: PLAINTEXT };

/** Runs a command, whose connections are plaintext until it calls {@link connectWith}. */
export async function withOwnConnections<T>(
  command: () => T | Promise<T>,
  warn?: CommandState["warn"],
): Promise<T> {
  const state = { settings: PLAINTEXT, warn };
  latest = state;
  try {
    return await commandStorage.run(state, command);
  } finally {
    if (latest === state) latest = { settings: PLAINTEXT };
  }
}

/** Sets the credentials of the running command's later connections. Choosing a target does this. */
export function connectWith(settings: ConnectionSettings): void {
  (commandStorage.getStore() ?? latest).settings = settings;
}

export function connectionSettings(): ConnectionSettings {
  return (commandStorage.getStore() ?? latest).settings;
}

/** Records that the running command's cluster is slow, as its folder or a node's hello has shown. */
export function markClusterSlow(): void {
  (commandStorage.getStore() ?? latest).isSlow = true;
}

/** A default time to wait for Raft: `usualMs`, or longer once the cluster is known to be slow. */
export function scaleIfSlow(usualMs: number): number {
  return pacedMs(usualMs, (commandStorage.getStore() ?? latest).isSlow);
}

/** The timeout that the user gave, or else a default that grows if a node turns out to be slow. */
export function resolveTimeout(givenMs: number | null, usualMs: number): Timeout {
  if (givenMs !== null) return { timeoutMs: givenMs };
  return { timeoutMs: usualMs, extraMs: () => scaleIfSlow(usualMs) - usualMs };
}

/** Warns once per command, however many clients and status queries it uses. */
export function warnOfMixedClusters(message: string): void {
  const state = commandStorage.getStore() ?? latest;
  state.warn?.(message);
  state.warn = undefined;
}
