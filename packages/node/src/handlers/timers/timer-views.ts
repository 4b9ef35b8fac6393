/** Views of all timers of a state, for people. Running them needs only timer-index.ts. */
import type { LeanObject } from "@quorate/wire";
import type { LeanRoot } from "../object-state/effects.ts";
import {
  findTimer,
  readTimer,
  type StoredTimer,
  type TimerFields,
  timersOf,
} from "./stored-timer.ts";

export interface ListedTimer {
  readonly id: string;
  readonly atMs: number;
  readonly call: Buffer;
  readonly failures: number;
}

/** The timers whose ids begin with `prefix`, in the order in which they will run. */
export function* listTimers(root: LeanRoot, prefix = ""): Generator<ListedTimer> {
  const timers = [...entriesOf(root)].filter(([id]) => id.startsWith(prefix));
  timers.sort(([, a], [, b]) => a.atMs - b.atMs);
  for (const [id, { atMs, failureCount, name, input }] of timers) {
    const call = Buffer.from(name + String((input as unknown as LeanObject)[0]), "latin1");
    yield { id, atMs, call, failures: failureCount };
  }
}

/** Finds the commands that timers name and the module lacks, in time linear in the state's changes. */
export class MissingCommands {
  readonly #hasCommand: (name: string) => boolean;
  /** The ids of their timers, as of the last search. */
  readonly #idsByName = new Map<string, string[]>();
  #unsearchedBytes = 0;

  constructor(hasCommand: (name: string) => boolean) {
    this.#hasCommand = hasCommand;
  }

  /** @param changedBytes Of the changes that this module has not made itself. */
  find(root: LeanRoot, changedBytes: number): string[] {
    this.#unsearchedBytes += changedBytes;
    if (this.#unsearchedBytes > (timersOf(root)?.size ?? 0)) this.#search(root);
    for (const [name, ids] of this.#idsByName) {
      // One timer that is still set is enough to keep the name.
      while (ids.length > 0 && findTimer(root, ids.at(-1) as string)?.name !== name) {
        ids.pop();
      }
      if (ids.length === 0) this.#idsByName.delete(name);
    }
    return [...this.#idsByName.keys()];
  }

  #search(root: LeanRoot): void {
    this.#unsearchedBytes = 0;
    this.#idsByName.clear();
    for (const [id, { name }] of entriesOf(root)) {
      if (this.#hasCommand(name)) continue;
      this.#idsByName.getOrInsert(name, []).push(id);
    }
  }
}

function* entriesOf(root: LeanRoot): Generator<[string, TimerFields]> {
  for (const [id, stored] of timersOf(root) ?? []) {
    yield [id as string, readTimer(stored as StoredTimer)];
  }
}
