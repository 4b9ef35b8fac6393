/*
 * Pure handlers for the keyboard shortcuts that change only the view, not the cluster. Each handler
 * returns the UI fields to change.
 *
 * A moment is the cluster's state at one time. While `frozenMoment` is set, the screen shows that
 * moment instead of the live cluster. `scrollAnchor` is the scroll position, or null if the page is
 * not scrolled.
 */
import { textOfBytes } from "@quorate/wire/text";
import { PARTITION_SIDE_LABELS } from "../controls/cluster-actions.ts";
import { filterFeed, indexInFeed } from "../../dash-state/event-feed.ts";
import { graphemesOf } from "../text/format.ts";
import type { RewindBuffer, ClusterMoment } from "../../dash-state/moments.ts";
import type { ViewAction } from "../controls/keymap.ts";
import { prefixBytesOf, rowOfChange, rowOfKey } from "../controls/lookups.ts";
import { HELP_SCROLL_MAX_ROWS } from "../screens/help.ts";
import { scrollEntries } from "../screens/entries-panel.ts";
import { contentsUnavailableReason, type ScreenModel } from "../screens/model.ts";
import { stepBy } from "../controls/playback.ts";
import { TABS, type UiState } from "../controls/ui-state.ts";

type UiChange = Partial<UiState>;

/** A key press and its context. */
export interface KeyPress {
  readonly key: string;
  readonly model: ScreenModel;
  readonly rewindBuffer: RewindBuffer;
  /** The cluster state that is on the screen, with its time. */
  readonly shownMoment: ClusterMoment;
}

/** Distance and direction of each movement key. */
const STEPS_BY_KEY: Readonly<Record<string, number>> = {
  up: -1,
  k: -1,
  pageup: -10,
  pagedown: 10,
  left: -1,
  "shift+left": -10,
  "shift+right": 10,
  "[": -1,
  home: -Infinity,
};

export function navigate(action: ViewAction, press: KeyPress): UiChange {
  const { key, model, rewindBuffer, shownMoment } = press;
  const { ui } = model;
  const steps = STEPS_BY_KEY[key] ?? 1;
  switch (action) {
    case "move":
      return move(model, steps);
    case "nextNode":
      return moveNodeSelection(model, model.selected === model.view.rows.at(-1) ? -Infinity : 1);
    case "page":
      return { page: TABS[Number(key) - 1] ?? "nodes", scrollAnchor: null };
    case "inspect":
      return ui.page === "keys" ? openRow(model) : inspect(ui);
    case "back":
      if (ui.page === "history") return { page: "keys", scrollAnchor: null };
      if (ui.page === "keys" && ui.prefix !== "") return leaveFolder(ui);
      return { page: "nodes", scrollAnchor: null, filter: "", message: null };
    case "help":
      return { mode: "help", scrollAnchor: null };
    case "filter":
      return ui.page === "keys"
        ? { mode: "filter", typedText: ui.prefix }
        : { mode: "filter", page: "events", scrollAnchor: null, typedText: ui.filter };
    case "applyFilter":
      return ui.page === "keys"
        ? { mode: "browse", prefix: ui.typedText, selectedKey: null }
        : { mode: "browse", filter: ui.typedText, scrollAnchor: null };
    case "erase":
      return { typedText: graphemesOf(ui.typedText).slice(0, -1).join("") };
    case "side":
      return changePartitionSide(model, steps);
    case "cancel":
      return cancel(ui);
    case "freeze":
      return toggleFreeze(press);
    case "step":
      return freezeAt(rewindBuffer.stepFrom(shownMoment, steps));
    case "election":
      return freezeAt(rewindBuffer.findLeaderChange(shownMoment, steps < 0 ? -1 : 1));
    case "live":
      return model.permissions.isReplay === true
        ? freezeAt(rewindBuffer.stepFrom(shownMoment, Infinity))
        : { frozenMoment: null, scrollAnchor: null, message: null };
    case "mark":
      return {
        markedMoment: shownMoment,
        message: { severity: "info", text: "marked; go to another moment and press c to compare" },
      };
    case "compare":
      return ui.markedMoment === null
        ? warn("nothing to compare with; press m to mark a moment first")
        : { page: "compare", scrollAnchor: null, message: null };
  }
}

function openRow(model: ScreenModel): UiChange {
  const { ui, lookups } = model;
  const keys = contentsUnavailableReason(model) === null ? (lookups.keys ?? []) : [];
  const { keyBytes: selectedKey, keysInFolder } = keys[rowOfKey(keys, ui.selectedKey)] ?? {};
  if (selectedKey === undefined) return {};
  return keysInFolder === undefined
    ? { page: "history", selectedKey, scrollAnchor: null }
    : { prefix: textOfBytes(selectedKey), selectedKey };
}

/** A slash that begins a key ends no folder. */
function leaveFolder(ui: UiState): UiChange {
  const parentLength = ui.prefix.slice(0, -1).lastIndexOf("/") + 1;
  const prefix = parentLength > 1 ? ui.prefix.slice(0, parentLength) : "";
  return { prefix, selectedKey: prefixBytesOf(ui) };
}

/**
 * Opens the selected node's page. On the sequence page, which shows an election or a write as a
 * sequence diagram, it instead starts a slow-motion replay from the selected step.
 */
function inspect({ page, playback }: UiState): UiChange {
  if (page === "history") return {};
  if (page !== "sequence" || playback === null) return { page: "node", scrollAnchor: null };
  const playing = { ...playback, stepProgress: 0, playState: "playing" } as const;
  return { mode: "slow", page: "nodes", playback: playing, isPlaying: false, message: null };
}

function warn(text: string): UiChange {
  return { message: { severity: "warning", text } };
}

function freezeAt(frozenMoment: ClusterMoment | null): UiChange {
  return frozenMoment === null
    ? warn("no leader change in that direction")
    : { frozenMoment, isPlaying: false, scrollAnchor: null, message: null };
}

function toggleFreeze({ model: { ui, permissions }, shownMoment }: KeyPress): UiChange {
  if (permissions.isReplay === true) return { isPlaying: !ui.isPlaying, message: null };
  return { frozenMoment: ui.frozenMoment === null ? shownMoment : null, message: null };
}

function cancel({ mode }: UiState): UiChange {
  const browseState = { mode: "browse", confirmation: null, typedText: "" } as const;
  if (mode === "help" || mode === "filter") return { ...browseState, scrollAnchor: null };
  return { ...browseState, message: { severity: "info", text: "cancelled" } };
}

function clamp(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(value, max));
}

function moveNodeSelection({ view: { rows }, selected }: ScreenModel, steps: number): UiChange {
  const position = rows.findIndex((row) => row.id === selected?.id);
  return { selectedId: rows[clamp(position + steps, 0, rows.length - 1)]?.id ?? null };
}

/** While the user sets up a network partition, moves the selected node to another side of it. */
function changePartitionSide({ ui, selected }: ScreenModel, steps: number): UiChange {
  if (selected === null) return {};
  const side = clamp(
    (ui.partitionSides.get(selected.id) ?? 0) + steps,
    0,
    PARTITION_SIDE_LABELS.length - 1,
  );
  return { partitionSides: new Map(ui.partitionSides).set(selected.id, side), message: null };
}

/**
 * Moves the selection or scrolls the page's list. Scrolling to the end of the log or the event list
 * turns auto-scroll back on.
 */
function move(model: ScreenModel, steps: number): UiChange {
  const { ui } = model;
  if (ui.mode === "help") {
    return { scrollAnchor: clamp((ui.scrollAnchor ?? 0) + steps, 0, HELP_SCROLL_MAX_ROWS - 1) };
  }
  if (ui.mode === "partition") return moveNodeSelection(model, steps);
  switch (ui.page) {
    case "keys":
      return moveInKeys(model, steps);
    case "history":
      return moveInHistory(model, steps);
    case "sequence":
      return ui.playback === null ? {} : { playback: stepBy(ui.playback, steps) };
    case "events":
      return moveInEvents(model, steps);
    case "log":
    case "node":
      return { scrollAnchor: scrollEntries(model, steps) };
    default:
      return moveNodeSelection(model, steps);
  }
}

function moveInKeys({ ui, lookups }: ScreenModel, steps: number): UiChange {
  const keys = lookups.keys ?? [];
  const key = keys[clamp(rowOfKey(keys, ui.selectedKey) + steps, 0, keys.length - 1)];
  return key === undefined ? {} : { selectedKey: key.keyBytes };
}

function moveInHistory({ ui, lookups }: ScreenModel, steps: number): UiChange {
  const changes = lookups.history?.changes ?? [];
  const row = clamp(rowOfChange(changes, ui.scrollAnchor) + steps, 0, changes.length - 1);
  return { scrollAnchor: row === 0 ? null : (changes[row]?.revision ?? null) };
}

function moveInEvents({ ui, view }: ScreenModel, steps: number): UiChange {
  const lines = filterFeed(view.feed, ui.filter);
  const position = indexInFeed(lines, ui.scrollAnchor) + steps;
  return {
    scrollAnchor:
      position >= lines.length - 1 ? null : (lines[Math.max(0, position)]?.number ?? null),
  };
}
