/** The input mode, which selects the key bindings. `slow` is a slow-motion replay. */
export type Mode = "browse" | "confirm" | "write" | "filter" | "partition" | "help" | "slow";

/** Actions on one node's process. */
export type FaultAction = "kill" | "killLeader" | "startOrRestart" | "pauseOrResume";

/**
 * Actions that run a command on the cluster. `timeOut` expires the selected node's election timer.
 * `tour` starts the guided tour.
 */
export type ClusterAction =
  | "heal"
  | "applyPartition"
  | "moveLeader"
  | "timeOut"
  | "addNode"
  | "removeNode"
  | "tour";

/**
 * Actions that change only what is shown. The less obvious ones:
 * - `side` puts the selected node on one side of a planned network partition.
 * - `step` moves back or forward through the recorded cluster states.
 * - `election` jumps to the previous or next leader change.
 * - `live` returns to the present.
 * - `mark` remembers the displayed state, and `compare` compares the displayed state with the
 * remembered one.
 */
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

/**
 * Actions that control a slow-motion replay. `unfoldPlayback` toggles whether each message is shown
 * separately. `showSequence` opens the sequence diagram.
 */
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
  return PLAYBACK_ACTIONS.some((playbackAction) => playbackAction === action);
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
  /**
   * The label in the footer, or null to leave the binding out of the footer. An empty string makes
   * this key share the next binding's label. For example, ↑ and ↓ share the label "node".
   */
  readonly footerLabel: string | null;
  /** Description on the help page. */
  readonly help: string;
  /**
   * Whether the action changes a node or the store. Such actions are disabled in read-only mode,
   * and while the user has frozen the display.
   */
  readonly changesCluster: boolean;
}

function viewBinding(
  keys: string,
  action: KeyAction,
  footerLabel: string | null,
  help = "",
): Binding {
  return { keys: keys.split(" "), action, footerLabel, help, changesCluster: false };
}

function clusterChangingBinding(...args: Parameters<typeof viewBinding>): Binding {
  return { ...viewBinding(...args), changesCluster: true };
}

/** All key bindings, by mode. The footer has room for the first few. */
export const KEYMAP: Readonly<Record<Mode, readonly Binding[]>> = {
  browse: [
    viewBinding("up k pageup", "move", "", "select the node above, or scroll up"),
    viewBinding("down j pagedown", "move", "node", "select the node below, or scroll down"),
    clusterChangingBinding("x", "kill", "kill", "kill the selected node with SIGKILL (asks first)"),
    clusterChangingBinding(
      "r",
      "startOrRestart",
      "restart",
      "start the selected node, or restart it (asks first)",
    ),
    clusterChangingBinding("w", "write", "write", "write a key: type key=value, Enter"),
    clusterChangingBinding(
      "o",
      "timeOut",
      "time out",
      "make the selected node time out now (up --slow)",
    ),
    viewBinding("e", "replayElection", "replay", "replay the last election in slow motion"),
    clusterChangingBinding(
      "p",
      "pauseOrResume",
      "pause",
      "pause the selected node (asks first), or resume it",
    ),
    viewBinding("enter", "inspect", "open", "open the selected node or key"),
    clusterChangingBinding(
      "P",
      "partition",
      "partition",
      "partition the network: choose each node's side",
    ),
    clusterChangingBinding("H", "heal", "heal", "heal all network and disk faults (asks first)"),
    clusterChangingBinding(
      "l",
      "demoLoad",
      "load",
      "start or stop a gentle demo load on a local cluster",
    ),
    viewBinding("space", "freeze", "freeze", "freeze or unfreeze; play or pause a recording"),
    viewBinding("left shift+left home", "step", "", "step back one moment, ten, or to the oldest"),
    viewBinding("right shift+right", "step", "rewind", "step forward one moment, or ten"),
    clusterChangingBinding(
      "X",
      "killLeader",
      "kill leader",
      "kill the leader with SIGKILL (asks first)",
    ),
    clusterChangingBinding(
      "t",
      "moveLeader",
      "lead",
      "make the selected node the leader (asks first)",
    ),
    clusterChangingBinding("a", "addNode", "add", "start and add one more node (asks first)"),
    clusterChangingBinding(
      "d",
      "removeNode",
      "remove",
      "remove the selected node permanently (asks first)",
    ),
    viewBinding("W", "replayWrite", "replay write", "replay the last write in slow motion"),
    viewBinding("u", "unfoldPlayback", null, "unfold a replay into single messages, or fold it"),
    viewBinding("[", "election", "", "jump to the previous leader change"),
    viewBinding("]", "election", "election", "jump to the next leader change"),
    viewBinding("m", "mark", "mark", "mark this moment"),
    viewBinding("c", "compare", "compare", "compare this moment with the marked one"),
    viewBinding("L end", "live", null, "return to the present"),
    viewBinding("1 2 3 4 5 6", "page", null, "page: nodes, log, events, speed, keys, sequence"),
    viewBinding("tab", "nextNode", null, "select the next node, on any page"),
    viewBinding("/", "filter", null, "filter events (!word hides), or keys by prefix"),
    viewBinding("escape", "back", null, "return to the nodes page"),
    clusterChangingBinding("T", "tour", null, "take the tour (asks first)"),
    viewBinding("?", "help", "help", "show or close this help"),
    viewBinding("q ctrl+c", "quit", "quit", "quit; only a tour's nodes stop"),
  ],
  confirm: [
    viewBinding("y", "confirm", "yes"),
    viewBinding("n escape ctrl+c q enter", "cancel", "no"),
  ],
  write: [
    viewBinding("enter", "submit", "write"),
    viewBinding("escape ctrl+c", "cancel", "cancel"),
    viewBinding("backspace", "erase", null),
  ],
  filter: [
    viewBinding("enter", "applyFilter", "apply"),
    viewBinding("escape ctrl+c", "cancel", "cancel"),
    viewBinding("backspace", "erase", null),
  ],
  partition: [
    viewBinding("up k", "move", ""),
    viewBinding("down j", "move", "node"),
    viewBinding("left", "side", ""),
    viewBinding("right", "side", "side"),
    clusterChangingBinding("enter", "applyPartition", "cut"),
    viewBinding("escape ctrl+c q", "cancel", "cancel"),
  ],
  slow: [
    viewBinding("space", "pausePlayback", "pause"),
    viewBinding("left up k shift+left pageup home", "stepPlayback", ""),
    viewBinding("right down j shift+right pagedown end", "stepPlayback", "step"),
    viewBinding("-", "playbackSpeed", "slower"),
    viewBinding("+ =", "playbackSpeed", "faster"),
    viewBinding("u", "unfoldPlayback", null),
    viewBinding("0", "restartPlayback", "restart"),
    viewBinding("6", "showSequence", "sequence"),
    viewBinding("e", "replayElection", "election"),
    viewBinding("W", "replayWrite", "write"),
    viewBinding("escape q 1 2 3 4 5", "leavePlayback", "back"),
    viewBinding("ctrl+c", "quit", null),
  ],
  help: [
    viewBinding("up k pageup", "move", ""),
    viewBinding("down j pagedown", "move", "scroll"),
    viewBinding("escape ? q enter space", "cancel", "back"),
    viewBinding("ctrl+c", "quit", null),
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

/**
 * Ink reports a special key by setting a boolean such as `upArrow`. This table maps each boolean to
 * the key's name in {@link KEYMAP}.
 */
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
