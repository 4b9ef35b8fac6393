import type { LeanObject } from "@quorate/wire";
import type { LeanRoot } from "../object-state/effects.ts";

/**
 * The root's item that holds a Map of the timers by id, once there has been one. Item 2 is taken: it
 * is `true` in a state that began as the module's initial one. The Map is in the order in which the
 * timers were set, which decides between equal times.
 */
export const TIMERS_AT = 3;

export interface TimerFields {
  readonly atMs: number;
  readonly failureCount: number;
  /** Of its command. */
  readonly name: string;
  /** What follows the name in the command's call. */
  readonly input: Uint8Array;
}

/** Logs and snapshots contain this. Format 14 may have a fifth item, which means nothing. */
export type StoredTimer = [atMs: number, failureCount: number, name: string, input: Uint8Array];

export function storeTimer({ atMs, failureCount, name, input }: TimerFields): StoredTimer {
  return [atMs, failureCount, name, input];
}

export function readTimer([atMs, failureCount, name, input]: StoredTimer): TimerFields {
  return { atMs, failureCount, name, input };
}

export function timersOf(root: LeanRoot): LeanObject | undefined {
  return (root as unknown[])[TIMERS_AT] as LeanObject | undefined;
}

/** Its `input` is lean. */
export function findTimer(root: LeanRoot, id: string): TimerFields | undefined {
  const stored = timersOf(root)?.get(id) as StoredTimer | undefined;
  return stored === undefined ? undefined : readTimer(stored);
}

/** Changes it in place, so that the effects do not repeat its input. */
export function moveTimer(stored: StoredTimer, atMs: number, failureCount: number): void {
  stored[0] = atMs;
  stored[1] = failureCount;
}
