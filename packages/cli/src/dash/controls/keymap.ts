/** The input mode, which selects the key bindings. */
export type Mode = "browse" | "confirm" | "write" | "filter" | "partition" | "help" | "slow";

/** Keys that act on one node's process. */
export type FaultAction = "kill" | "killLeader" | "startOrRestart" | "pauseOrResume";

/** Keys that run a command. */
export type ClusterAction =
  | "heal"
  | "applyPartition"
  | "moveLeader"
  | "timeOut"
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

/** Keys that control slow motion. */
const PLAYBACK_ACTIONS = [
  "pausePlayback",
  "stepPlayback",
  "playbackSpeed",
  "unfoldPlayback",
  "restartPlayback",
  "showSequence",
  "leavePlayback",
] as const;

export type PlaybackAction = (typeof PLAYBACK_ACTIONS)[number];

export function isPlaybackAction(action: KeyAction): action is PlaybackAction {
  return PLAYBACK_ACTIONS.some((one) => one === action);
}

export type KeyAction =
  | PlaybackAction
  | "replayElection"
  | "replayWrite"
  | "demoLoad"
  | FaultAction
  | ClusterAction
  | ViewAction
  | "write"
  | "submit"
  | "partition"
  | "confirm"
  | "quit";

/** An entry of the table that drives key dispatch, the footer and the help page. */
export interface Binding {
  /** Names as {@link specialKeyName} returns them. The footer shows the first. */
  readonly keys: readonly string[];
  readonly action: KeyAction;
  /** Footer label. "": shares the label of the next binding. Null: listed only on the help page. */
  readonly footer: string | null;
  /** Description on the help page. */
  readonly help: string;
  /** Whether it changes a node or the store. Disabled in read-only mode and while frozen. */
  readonly changes: boolean;
}

function views(keys: string, action: KeyAction, footer: string | null, help = ""): Binding {
  return { keys: keys.split(" "), action, footer, help, changes: false };
}

function changes(...given: Parameters<typeof views>): Binding {
  return { ...views(...given), changes: true };
}

/** All key bindings, by mode. The footer has room for the first few. */
export const KEYMAP: Readonly<Record<Mode, readonly Binding[]>> = {
  browse: [
    views("up k pageup", "move", "", "select the node above, or scroll up"),
    views("down j pagedown", "move", "node", "select the node below, or scroll down"),
    changes("x", "kill", "kill", "kill the selected node with SIGKILL (asks first)"),
    changes(
      "r",
      "startOrRestart",
      "restart",
      "start the selected node, or restart it (asks first)",
    ),
    changes("w", "write", "write", "write a key: type key=value, Enter"),
    changes("o", "timeOut", "time out", "make the selected node time out now (up --slow)"),
    views("e", "replayElection", "replay", "replay the last election in slow motion"),
    changes("p", "pauseOrResume", "pause", "pause the selected node (asks first), or resume it"),
    views("enter", "inspect", "open", "open the selected node or key"),
    changes("P", "partition", "partition", "partition the network: choose each node's side"),
    changes("H", "heal", "heal", "heal all network and disk faults (asks first)"),
    changes("l", "demoLoad", "load", "start or stop a gentle demo load on a local cluster"),
    views("space", "freeze", "freeze", "freeze or unfreeze; play or pause a recording"),
    views("left shift+left home", "step", "", "step back one moment, ten, or to the oldest"),
    views("right shift+right", "step", "rewind", "step forward one moment, or ten"),
    changes("X", "killLeader", "kill leader", "kill the leader with SIGKILL (asks first)"),
    changes("t", "moveLeader", "lead", "make the selected node the leader (asks first)"),
    changes("a", "addNode", "add", "start and add one more node (asks first)"),
    changes("d", "removeNode", "remove", "remove the selected node permanently (asks first)"),
    views("W", "replayWrite", "replay write", "replay the last write in slow motion"),
    views("u", "unfoldPlayback", null, "unfold a replay into single messages, or fold it"),
    views("[", "election", "", "jump to the previous leader change"),
    views("]", "election", "election", "jump to the next leader change"),
    views("m", "mark", "mark", "mark this moment"),
    views("c", "compare", "compare", "compare this moment with the marked one"),
    views("L end", "live", null, "return to the present"),
    views("1 2 3 4 5 6", "page", null, "page: nodes, log, events, speed, keys, sequence"),
    views("tab", "nextNode", null, "select the next node, on any page"),
    views("/", "filter", null, "filter events (!word hides), or keys by prefix"),
    views("escape", "back", null, "return to the nodes page"),
    changes("T", "tour", null, "take the tour (asks first)"),
    views("?", "help", "help", "show or close this help"),
    views("q ctrl+c", "quit", "quit", "quit; only a tour's nodes stop"),
  ],
  confirm: [views("y", "confirm", "yes"), views("n escape ctrl+c q enter", "cancel", "no")],
  write: [
    views("enter", "submit", "write"),
    views("escape ctrl+c", "cancel", "cancel"),
    views("backspace", "erase", null),
  ],
  filter: [
    views("enter", "applyFilter", "apply"),
    views("escape ctrl+c", "cancel", "cancel"),
    views("backspace", "erase", null),
  ],
  partition: [
    views("up k", "move", ""),
    views("down j", "move", "node"),
    views("left", "side", ""),
    views("right", "side", "side"),
    changes("enter", "applyPartition", "cut"),
    views("escape ctrl+c q", "cancel", "cancel"),
  ],
  slow: [
    views("space", "pausePlayback", "pause"),
    views("left up k shift+left pageup home", "stepPlayback", ""),
    views("right down j shift+right pagedown end", "stepPlayback", "step"),
    views("-", "playbackSpeed", "slower"),
    views("+ =", "playbackSpeed", "faster"),
    views("u", "unfoldPlayback", null),
    views("0", "restartPlayback", "restart"),
    views("6", "showSequence", "sequence"),
    views("e", "replayElection", "election"),
    views("W", "replayWrite", "write"),
    views("escape q 1 2 3 4 5", "leavePlayback", "back"),
    views("ctrl+c", "quit", null),
  ],
  help: [
    views("up k pageup", "move", ""),
    views("down j pagedown", "move", "scroll"),
    views("escape ? q enter space", "cancel", "back"),
    views("ctrl+c", "quit", null),
  ],
};

/** The binding of `key` in `mode`, or null. */
export function bindingOf(mode: Mode, key: string): Binding | null {
  return KEYMAP[mode].find(({ keys }) => keys.includes(key)) ?? null;
}

/** The key's name on the screen. */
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

/** Our names for the keys that Ink reports as flags. */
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

/** The flags of an Ink key press that the dashboard uses. */
export type PressedKey = Readonly<
  Partial<Record<keyof typeof SPECIAL_KEYS | "ctrl" | "meta" | "shift", boolean>>
>;

/** The name of a special key, or null if `input` is text. */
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

/** The name of a typed character in {@link KEYMAP}. */
export function characterKeyName(character: string): string {
  return character === " " ? "space" : character;
}
