import type { EventSeverity, NodeId } from "@quorate/wire";
import type { Moment } from "./history.ts";
import type { Mode } from "./keymap.ts";

/** A signal or a start that a key asked for. */
export interface Fault {
  readonly kind: "kill" | "start" | "restart" | "pause" | "resume";
  readonly nodeId: NodeId;
}

/** What a key can have done: also a `quorate` command with these words, or the tour. */
export type Deed =
  | Fault
  | { readonly kind: "command"; readonly words: readonly string[] }
  | { readonly kind: "tour" };

/** The line above the footer: what was asked, and what came of it. */
export interface StatusMessage {
  readonly severity: EventSeverity;
  readonly text: string;
}

/** The pages of the keys 1 to 5. */
export const TABS = ["nodes", "log", "events", "speed", "keys"] as const;

export type Page = (typeof TABS)[number] | "node" | "compare";

/** What the keyboard has done to the screen. */
export interface UiState {
  readonly mode: Mode;
  readonly page: Page;
  /** Null: the first row. */
  readonly selectedId: NodeId | null;
  /** Where the page was scrolled to: an entry's index, an event's number, or a line. Null: it was not. */
  readonly anchor: number | null;
  /** What events must contain, or after `!` must not. */
  readonly filter: string;
  /** What keys must begin with. */
  readonly prefix: string;
  /** What the screen stands still at, while it is frozen. */
  readonly frozen: Moment | null;
  /** A recording runs by itself. */
  readonly isPlaying: boolean;
  /** What the shown moment is compared with. */
  readonly mark: Moment | null;
  /** In mode `partition`: the side of each node that is not on the first. */
  readonly sides: ReadonlyMap<NodeId, number>;
  /** What waits for a yes, in mode `confirm`. */
  readonly asked: { readonly deed: Deed; readonly question: string } | null;
  /** What was typed, in modes `write` and `filter`. */
  readonly draft: string;
  readonly message: StatusMessage | null;
}

export const INITIAL_UI: UiState = {
  mode: "browse",
  page: "nodes",
  selectedId: null,
  anchor: null,
  filter: "",
  prefix: "",
  frozen: null,
  isPlaying: false,
  mark: null,
  sides: new Map(),
  asked: null,
  draft: "",
  message: null,
};
