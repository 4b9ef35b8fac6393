import { isDeepStrictEqual } from "node:util";
import { decodeState } from "@quorate/node/internal/handlers/object-state/effects";
import type { EncodedState } from "@quorate/node/internal/kv/machine/encoded-state";
import {
  readTimer,
  type StoredTimer,
  TIMERS_AT,
} from "@quorate/node/internal/handlers/timers/stored-timer";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { KeyChecker } from "./key-checker.ts";
import { LAST_KEY, type ListState, WAITING_PREFIX } from "./list-module.ts";

/** A member's keys, timers and state must agree, because each command changes them together. */
export function checkKeysAndTimers(host: string, store: KvStateMachine, keys: KeyChecker): void {
  const { state, timers } = decode(store);
  const { items, waiting, timerFault } = state;
  requireInvariant(timerFault === null, "Exactly Once", () => `${host}: ${timerFault}`);
  requireInvariant(
    isDeepStrictEqual(new Set(timers.keys()), new Set(waiting.keys())),
    "Exactly Once",
    () =>
      `${host} has ${timers.size} timers, which are not those of its ${waiting.size} waiting items`,
  );
  const last = store.get(Buffer.from(LAST_KEY));
  requireInvariant(
    last?.version === items.length && Buffer.from(last.value).toString() === items.at(-1),
    "State Machine Safety",
    () =>
      `${host} has ${items.length} items, but the last is not version ${last?.version} of its key`,
  );
  // Two more hold the last item and the last report.
  requireInvariant(
    store.keyCount === 2 + waiting.size + keys.checkMember(host, store) &&
      [...waiting.keys()].every((id) => store.get(Buffer.from(WAITING_PREFIX + id)) !== null),
    "State Machine Safety",
    () =>
      `${host} has ${store.keyCount} keys, which are not those of its ${waiting.size} waiting items and the shared ones`,
  );
}

/** Whether every timer has run. Those that failed wait for their next attempt. */
export function haveTimersRun(store: KvStateMachine): boolean {
  return [...decode(store).timers.values()].every((timer) => readTimer(timer).failureCount > 0);
}

function decode({ machine }: KvStateMachine): {
  state: ListState;
  timers: Map<string, StoredTimer>;
} {
  const root: unknown[] = decodeState(machine?.journal?.state as EncodedState);
  const timers = (root[TIMERS_AT] ?? new Map()) as Map<string, StoredTimer>;
  return { state: root[1] as ListState, timers };
}
