/** Views of all timers of a state, for people. Running them needs only timer-index.ts. */
import type { LeanObject } from "@quorate/wire";
import type { LeanRoot } from "./effects.ts";
import { type StoredTimer, timersOf } from "./timer-index.ts";

export interface ListedTimer {
  readonly id: string;
  readonly atMs: number;
  readonly call: Buffer;
  readonly failures: number;
}

/** The timers whose ids begin with `prefix`, in the order in which they will run. */
export function* listTimers(root: LeanRoot, prefix = ""): Generator<ListedTimer> {
  const timers = [...entriesOf(root)].filter(([id]) => id.startsWith(prefix));
  timers.sort((a, b) => a[1][0] - b[1][0]);
  for (const [id, [atMs, failures, name, input]] of timers) {
    const call = Buffer.from(name + String((input as unknown as LeanObject)[0]), "latin1");
    yield { id, atMs, call, failures };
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
    const timers = timersOf(root);
    this.#unsearchedBytes += changedBytes;
    if (this.#unsearchedBytes > (timers?.size ?? 0)) this.#search(root);
    for (const [name, ids] of this.#idsByName) {
      while (ids.length > 0 && (timers?.get(ids.at(-1)) as StoredTimer | undefined)?.[2] !== name) {
        ids.pop();
      }
      if (ids.length === 0) this.#idsByName.delete(name);
    }
    return [...this.#idsByName.keys()];
  }

  #search(root: LeanRoot): void {
    this.#unsearchedBytes = 0;
    this.#idsByName.clear();
    for (const [id, timer] of entriesOf(root)) {
      const name = timer[2];
      if (this.#hasCommand(name)) continue;
      if (this.#idsByName.get(name)?.push(id) === undefined) this.#idsByName.set(name, [id]);
    }
  }
}

function entriesOf(root: LeanRoot): Iterable<[string, StoredTimer]> {
  return (timersOf(root) ?? []) as Iterable<[string, StoredTimer]>;
}
