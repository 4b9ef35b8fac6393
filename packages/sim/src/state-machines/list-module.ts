import { defineStateMachine, RefusalError } from "@quorate/client/lib";
import type { LoggedMachine } from "@quorate/node/internal/kv/logged-machine";
import type { BootContext } from "../machine/node-settings.ts";
import { loadSimMachine } from "./sim-handler-runner.ts";

/** An item is its command's id, a space, and text that no other run of the handler repeats. */
export interface ListState {
  items: string[];
  padding: string;
}

export interface Append {
  readonly id: string;
  readonly paddingBytes: number;
}

/** What both the command and the query return. */
export interface ListEnd {
  readonly length: number;
  readonly last: string | undefined;
}

const WAYS_TO_APPEND: readonly ((state: ListState, item: string) => unknown)[] = [
  ({ items }, item) => items.push(item),
  ({ items }, item) => (items[items.length] = item),
  ({ items }, item) => items.splice(-1, 1, ...items.slice(-1), item),
  (state, item) => (state.items = [...state.items, item]),
];

/**
 * A list that only grows. Each process gets other code for it: another handler, a schema that
 * rejects other calls, and a field of its own.
 */
export function loadListModule(boot: BootContext): LoggedMachine {
  const random = boot.random.fork("module");
  const release = random.below(1000);
  const append = random.pick(WAYS_TO_APPEND);
  const validate = (input: unknown): Append => {
    if ((input as Append).id.endsWith(String(release % 30))) throw new Error("a reserved id");
    return input as Append;
  };
  const create = defineStateMachine<ListState>({ items: [], padding: "", [`since${release}`]: 0 })
    .command("append", validate, (state, { id, paddingBytes }) => {
      append(state, `${id} ${release}.${random.below(2 ** 30)}`);
      state.padding = id.padEnd(paddingBytes);
      if (random.chance(0.05)) throw new RefusalError("unlucky", "refused after a change");
      if (random.chance(0.05)) throw new Error("failed after a change");
      return endOf(state);
    })
    .query("end", endOf);
  return loadSimMachine(boot, create(), () => {
    if (random.chance(0.01)) return "exits";
    return random.exponential(random.chance(0.01) ? 400 : 1);
  });
}

function endOf({ items }: ListState): ListEnd {
  return { length: items.length, last: items.at(-1) };
}
