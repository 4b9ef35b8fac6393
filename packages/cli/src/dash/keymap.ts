/** What the keyboard is used for at the moment. */
export type Mode = "browse" | "confirm" | "write" | "filter" | "partition" | "help";

/** Keys that act on one node's process. */
export type FaultAction = "kill" | "killLeader" | "startOrRestart" | "pauseOrResume";

/** Keys that run a command. */
export type ClusterAction =
  | "heal"
  | "applyPartition"
  | "moveLeader"
  | "addNode"
  | "removeNode"
  | "tour";

/** Keys that change only what is shown. */
export type ViewAction =
  | "move"
  | "nextNode"
  | "page"
  | "inspect"
  | "back"
  | "help"
  | "filter"
  | "applyFilter"
  | "erase"
  | "side"
  | "cancel"
  | "freeze"
  | "step"
  | "election"
  | "live"
  | "mark"
  | "compare";

/** What a key asks for. */
export type KeyAction =
  | FaultAction
  | ClusterAction
  | ViewAction
  | "write"
  | "submit"
  | "partition"
  | "confirm"
  | "goOn"
  | "quit";

/** One line of the table from which keys are dispatched, the footer drawn and the help written. */
export interface Binding {
  /** Names as {@link specialKeyName} gives them; the first is the one that is shown. */
  readonly keys: readonly string[];
  readonly action: KeyAction;
  /** For the footer; "": with the next key; null: only in the help. */
  readonly footer: string | null;
  /** A sentence for the help. */
  readonly help: string;
  /** Whether it changes a node or the store: off in read-only mode and while frozen. */
  readonly changes: boolean;
}

function looks(keys: string, action: KeyAction, footer: string | null, help = ""): Binding {
  return { keys: keys.split(" "), action, footer, help, changes: false };
}

function changes(...given: Parameters<typeof looks>): Binding {
  return { ...looks(...given), changes: true };
}

/** Every key of the dashboard. Keys of a mode that are not listed do nothing in it. */
export const KEYMAP: Readonly<Record<Mode, readonly Binding[]>> = {
  browse: [
    looks("up k pageup", "move", "", "select the node above, or scroll up"),
    looks("down j pagedown", "move", "node", "select the node below, or scroll down"),
    looks("enter", "inspect", "open", "open the selected node"),
    changes("x", "kill", "kill", "kill the selected node with SIGKILL (asks first)"),
    changes(
      "r",
      "startOrRestart",
      "restart",
      "start the selected node, or restart it (asks first)",
    ),
    changes("p", "pauseOrResume", "pause", "pause the selected node (asks first), or resume it"),
    changes("w", "write", "write", "write a key: type key=value, Enter"),
    changes("P", "partition", "partition", "choose the sides of a partition"),
    changes("H", "heal", "heal", "end all faults of lines and disks (asks first)"),
    looks("space", "freeze", "freeze", "freeze or go on live; play or halt a recording"),
    looks("left shift+left home", "step", "", "one moment back, ten, or to the oldest"),
    looks("right shift+right", "step", "rewind", "one moment on, or ten"),
    changes("X", "killLeader", "kill leader", "kill the leader with SIGKILL (asks first)"),
    changes("t", "moveLeader", "lead", "make the selected node the leader (asks first)"),
    changes("a", "addNode", "add", "start and add one more node (asks first)"),
    changes("d", "removeNode", "remove", "remove the selected node for ever (asks first)"),
    looks("[", "election", "", "back to the last change of leader"),
    looks("]", "election", "election", "on to the next change of leader"),
    looks("m", "mark", "mark", "mark this moment"),
    looks("c", "compare", "compare", "compare this moment with the marked one"),
    looks("L end", "live", null, "back to now"),
    looks("1 2 3 4 5", "page", null, "nodes, log, events, speed, keys"),
    looks("tab", "nextNode", null, "select the next node, on any page"),
    looks("/", "filter", null, "filter events (!word hides), or keys by prefix"),
    looks("escape", "back", null, "back to the nodes"),
    changes("T", "tour", null, "take the tour (asks first)"),
    looks("n", "goOn", null, "go on with a story of the lab"),
    looks("?", "help", "help", "show or leave this page"),
    looks("q ctrl+c", "quit", "quit", "leave; the nodes keep running"),
  ],
  confirm: [looks("y", "confirm", "yes"), looks("n escape ctrl+c q enter", "cancel", "no")],
  write: [
    looks("enter", "submit", "write it"),
    looks("escape ctrl+c", "cancel", "cancel"),
    looks("backspace", "erase", null),
  ],
  filter: [
    looks("enter", "applyFilter", "keep it"),
    looks("escape ctrl+c", "cancel", "cancel"),
    looks("backspace", "erase", null),
  ],
  partition: [
    looks("up k", "move", ""),
    looks("down j", "move", "node"),
    looks("left", "side", ""),
    looks("right", "side", "side"),
    changes("enter", "applyPartition", "cut"),
    looks("escape ctrl+c q", "cancel", "cancel"),
  ],
  help: [
    looks("up k pageup", "move", ""),
    looks("down j pagedown", "move", "scroll"),
    looks("escape ? q enter space", "cancel", "back"),
    looks("ctrl+c", "quit", null),
  ],
};

/** The binding of `key` in `mode`, or null. */
export function bindingOf(mode: Mode, key: string): Binding | null {
  return KEYMAP[mode].find(({ keys }) => keys.includes(key)) ?? null;
}

/** How a key is written on the screen. */
export function keyLabel(key: string): string {
  return KEY_LABELS[key] ?? key;
}

const KEY_LABELS: Readonly<Record<string, string>> = {
  up: "↑",
  down: "↓",
  left: "←",
  right: "→",
  "shift+left": "Shift-←",
  "shift+right": "Shift-→",
  pageup: "PgUp",
  pagedown: "PgDn",
  home: "Home",
  end: "End",
  tab: "Tab",
  enter: "Enter",
  escape: "Esc",
  "ctrl+c": "Ctrl-C",
  backspace: "Backspace",
};

/** Our names of the keys that Ink reports by a flag. */
const SPECIAL_KEYS = {
  upArrow: "up",
  downArrow: "down",
  leftArrow: "left",
  rightArrow: "right",
  pageUp: "pageup",
  pageDown: "pagedown",
  home: "home",
  end: "end",
  return: "enter",
  escape: "escape",
  tab: "tab",
  backspace: "backspace",
  delete: "backspace",
} as const;

/** The facts of a key press that Ink reports and the dashboard uses. */
export type PressedKey = Readonly<
  Partial<Record<keyof typeof SPECIAL_KEYS | "ctrl" | "meta" | "shift", boolean>>
>;

/** The name of a special key, or null where `input` is text. */
export function specialKeyName(input: string, key: PressedKey): string | null {
  const name = Object.entries(SPECIAL_KEYS).find(
    ([flag]) => key[flag as keyof PressedKey] === true,
  )?.[1];
  if (name !== undefined) {
    return key.shift === true && (name === "left" || name === "right") ? `shift+${name}` : name;
  }
  if (key.ctrl === true) return `ctrl+${input}`;
  return key.meta === true ? "unused" : null;
}

/** The name of a typed character as the table has it. */
export function characterKeyName(character: string): string {
  return character === " " ? "space" : character;
}
