import {
  whyChangesDisabled,
  isFaultAction,
  planFault,
  type Permissions,
  type ActionPlan,
} from "../controls/actions.ts";
import { initialSides, planCommand } from "../controls/cluster-actions.ts";
import type { DashboardOptions } from "./dashboard-options.ts";
import { toggleLoad } from "../controls/load-key.ts";
import { RewindBuffer, type ClusterMoment } from "../../dash-state/moments.ts";
import {
  bindingOf,
  characterKeyName,
  type FaultAction,
  isPlaybackAction,
  type KeyAction,
  type PlaybackAction,
  type PressedKey,
  specialKeyName,
  type ViewAction,
} from "../controls/keymap.ts";
import { type Lookups, NO_LOOKUPS, rowOfKey } from "../controls/lookups.ts";
import type { MouseTarget } from "../controls/mouse.ts";
import { afterRebuild, withSelectedNode } from "./follow-cluster.ts";
import { navigate } from "./navigation.ts";
import type { ScreenModel } from "../screens/model.ts";
import { selectView } from "../../dash-state/select.ts";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import { type DashInput, emptyCluster, reduce } from "../../dash-state/store.ts";
import { recentElection } from "../slow-motion/notices.ts";
import { controlPlayback, Player } from "../slow-motion/player.ts";
import { TaskRunner } from "../controls/task-runner.ts";
import { type Task, INITIAL_UI, type UiState } from "../controls/ui-state.ts";

/**
 * Maximum length of the key=value text at the prompt. Longer values need `quorate put`, which can
 * read them from a file.
 */
const TYPED_TEXT_MAX_LENGTH = 4_096;

/** How long the status line reports that an action has succeeded. */
const SUCCESS_SHOWN_MS = 30_000;

/** The number of past cluster states kept for rewinding: about a quarter of an hour under load. */
const REWIND_STATES_MAX = 1000;

/**
 * The dashboard's state, independent of how it is drawn: the cluster state and the UI state.
 * Updates from the nodes arrive through {@link dispatch}, and key presses through {@link press}.
 * The renderer draws the result of {@link model}.
 */
export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #listeners: Set<() => void> = new Set();
  #cluster: ClusterState;
  #ui: UiState;
  #messageSinceMs = 0;
  /** The log entries, keys and key history fetched from the selected node for the current page. */
  #fetchedPageData: Lookups = NO_LOOKUPS;
  readonly tasks: TaskRunner;
  /** Replays one election or write in slow motion. */
  readonly player: Player;
  readonly #rewindBuffer: RewindBuffer;

  constructor(options: DashboardOptions) {
    const { replay, initialStatusText } = options;
    this.#options = options;
    this.#cluster = replay?.initialMoment.cluster ?? emptyCluster(options.nowMs());
    this.#rewindBuffer = replay?.rewindBuffer ?? new RewindBuffer(REWIND_STATES_MAX);
    const text = replay?.warning ?? initialStatusText;
    // The greeting gives way to the offer to replay an election, which shares its line.
    const isOutdated = ({ timeline }: ClusterState) =>
      recentElection(timeline, options.nowMs()) !== null;
    const message = text === undefined ? null : ({ severity: "info", text, isOutdated } as const);
    this.#ui = { ...INITIAL_UI, frozenMoment: replay?.initialMoment ?? null, message };
    const uiStore = { ui: () => this.#ui, setUi: this.#setUi.bind(this) };
    this.tasks = new TaskRunner(options, uiStore, (input) => this.dispatch(input));
    this.player = new Player(options.episodes, uiStore);
  }

  get ui(): UiState {
    return this.#ui;
  }

  /** Resolves when all running commands have finished. Null if none is running. */
  get commandsEnded(): Promise<unknown> | null {
    return this.tasks.commandsEnded;
  }

  get cluster(): ClusterState {
    return this.#cluster;
  }

  /** Calls `listener` after every change. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Applies an update to the cluster state. If the cluster was deleted and created again, its
   * `generation` changes, and the UI state that refers to the old cluster is reset.
   */
  dispatch(input: DashInput): void {
    const atMs = this.#options.nowMs();
    const { generation } = this.#cluster;
    this.#cluster = reduce(this.#cluster, input, atMs);
    if (this.#cluster.generation !== generation) {
      this.#ui = afterRebuild(this.#ui);
      this.#fetchedPageData = NO_LOOKUPS;
      this.player.clearAfterRebuild();
    }
    const { message } = this.#ui;
    const isOldNews =
      message?.severity === "good" && atMs - this.#messageSinceMs > SUCCESS_SHOWN_MS;
    if (isOldNews || message?.isOutdated?.(this.#cluster) === true) {
      this.#ui = { ...this.#ui, message: null };
    }
    this.#ui = withSelectedNode(this.#ui, this.#cluster);
    this.#rewindBuffer.addIfChanged({ atMs, cluster: this.#cluster });
    this.#notifyListeners();
  }

  setLookups(lookups: Lookups): void {
    this.#fetchedPageData = lookups;
    const keys = this.#ui.page === "keys" ? (lookups.keys ?? []) : [];
    const selectedRecord = keys[rowOfKey(keys, this.#ui.selectedKey)];
    if (selectedRecord !== undefined) {
      this.#ui = { ...this.#ui, selectedKey: selectedRecord.keyBytes };
    }
    this.#notifyListeners();
  }

  /**
   * Advances a slow-motion replay. If the cluster runs in slow mode (`up --slow`), also triggers a
   * redraw so that messages in flight move.
   */
  animate(elapsedMs: number, isSlowMode: boolean): void {
    this.player.animate(elapsedMs);
    if (isSlowMode && this.#ui.frozenMoment === null && this.#ui.page === "nodes") {
      this.#notifyListeners();
    }
  }

  /** Advances the recorded session (`dash --replay`) by `elapsedMs`, if it is playing. */
  advanceRecording(elapsedMs: number): void {
    if (!this.#ui.isPlaying) return;
    const { moments } = this.#rewindBuffer;
    const atMs = this.#shownMoment().atMs + elapsedMs;
    const moment = moments[this.#rewindBuffer.indexAt(atMs)] ?? this.#shownMoment();
    const isPlaying = moment !== moments.at(-1);
    this.#setUi({ frozenMoment: isPlaying ? { ...moment, atMs } : moment, isPlaying });
  }

  /** Handles the mouse. A click on a node selects it, and a second click opens it. */
  handleMouse(target: MouseTarget): void {
    const { view, selected, ui } = this.model();
    if ("key" in target) this.#pressKey(target.key);
    else if (target.nodeId === selected?.id && ui.mode === "browse") this.#pressKey("enter");
    else if (view.rows.some(({ id }) => id === target.nodeId)) {
      this.#setUi({ selectedId: target.nodeId });
    }
  }

  /** What to draw: the live state or, while the screen is frozen, the past state that it shows. */
  model(): ScreenModel {
    const { cluster, atMs } = this.#shownMoment();
    const view = selectView(cluster, atMs);
    const selected =
      view.rows.find((row) => row.id === this.#ui.selectedId) ?? view.rows[0] ?? null;
    const focusedNode = this.#options.hasKeyboard ? selected : null;
    return {
      view,
      ui: this.#ui,
      selected,
      lookups: this.#fetchedPageData,
      liveFrame: this.#options.traces?.frameFor(view, focusedNode?.id ?? null) ?? null,
      caption: this.#options.caption ?? null,
      rewindPosition: `${this.#rewindBuffer.indexAt(atMs) + 1}/${this.#rewindBuffer.moments.length}`,
      permissions: this.#permissions(),
      clusterName: this.#options.clusterName,
      rewriteCommands: this.#options.rewriteHint,
      hasKeyboard: this.#options.hasKeyboard,
    };
  }

  /** Handles a key press as Ink reports it. */
  press(input: string, key: PressedKey): void {
    const specialKey = specialKeyName(input, key);
    if (specialKey !== null) {
      this.#pressKey(specialKey);
      return;
    }
    for (const character of input) {
      const isTyping = this.#ui.mode === "write" || this.#ui.mode === "filter";
      if (isTyping && character !== "\r" && character !== "\n") {
        this.#appendTypedText(character);
      } else {
        this.#pressKey(character === "\r" ? "enter" : characterKeyName(character));
      }
    }
  }

  /**
   * Sends the first line of pasted text to the open prompt, if there is one. Pasted text must never
   * act as shortcuts. Otherwise, pasting the word "body" would remove a node: "d" asks for the
   * removal and "y" confirms it.
   */
  paste(text: string): void {
    const { mode } = this.#ui;
    if (mode === "write" || mode === "filter") this.press(text.split(/[\r\n]/u)[0] ?? "", {});
  }

  #shownMoment(): ClusterMoment {
    return this.#ui.frozenMoment ?? { atMs: this.#options.nowMs(), cluster: this.#cluster };
  }

  #permissions(): Permissions {
    return {
      readOnly: this.#options.readOnly,
      hasLocalActions: this.#options.localActions !== null,
      isFrozen: this.#ui.frozenMoment !== null,
      isReplay: this.#options.replay !== undefined,
    };
  }

  #pressKey(name: string): void {
    const binding = bindingOf(this.#ui.mode, name);
    if (binding === null) {
      // Any key other than "y" cancels, so that nothing is confirmed by accident.
      if (this.#ui.mode === "confirm") this.#runAction("cancel", name);
      return;
    }
    const { action, changesCluster } = binding;
    // Changes to the cluster are refused while the screen shows a past state. Stopping the
    // generated demo traffic is an exception.
    const stopsDemoLoad = action === "demoLoad" && this.#ui.isDemoLoadRunning;
    const refusal =
      changesCluster && !stopsDemoLoad ? whyChangesDisabled(this.#permissions()) : null;
    if (refusal !== null) this.#applyPlan({ kind: "refuse", why: refusal });
    else if (isFaultAction(action)) this.#startFault(action);
    else if (isPlaybackAction(action)) this.#controlPlayback(action, name);
    else this.#runAction(action, name);
  }

  #runAction(action: Exclude<KeyAction, FaultAction | PlaybackAction>, key: string): void {
    const model = this.model();
    switch (action) {
      case "write":
        return this.#setUi({ mode: action, typedText: "", message: null });
      case "partition":
        return this.#setUi({ mode: action, partitionSides: initialSides(model), message: null });
      case "quit":
        return this.#options.onQuit("quit");
      case "confirm":
        return this.#execute(model.ui.confirmation?.task ?? null);
      case "submit":
        this.#setUi({ mode: "browse", typedText: "" });
        return void this.tasks.write(model.ui.typedText);
      case "replayElection":
      case "replayWrite":
        return this.player.replay(
          action === "replayWrite" ? "write" : "election",
          model.view.nowMs,
        );
      case "demoLoad":
        return this.#setUi(toggleLoad(model));
      case "heal":
      case "applyPartition":
      case "moveLeader":
      case "timeOut":
      case "addNode":
      case "removeNode":
      case "tour":
        return this.#applyPlan(planCommand(action, model));
      default:
        return this.#navigate(action, key, model);
    }
  }

  #navigate(action: ViewAction, key: string, model: ScreenModel): void {
    this.#setUi(
      navigate(action, {
        key,
        model,
        rewindBuffer: this.#rewindBuffer,
        shownMoment: this.#shownMoment(),
      }),
    );
    this.player.onViewChange(action, model.ui, this.#shownMoment().atMs);
  }

  #controlPlayback(action: PlaybackAction, key: string): void {
    const { playback } = this.#ui;
    this.player.cancel();
    if (playback !== null) this.#setUi(controlPlayback(action, key, playback));
  }

  /**
   * Handles a shortcut that kills, pauses or starts a local node. The decision is based on the last
   * polled state of the node's process. That state may be stale, so the process is checked again
   * before it is signalled.
   */
  #startFault(action: FaultAction): void {
    const { view, selected, permissions } = this.model();
    const leader = view.rows.find(({ condition }) => condition === "leader") ?? null;
    this.#applyPlan(
      planFault(action, action === "killLeader" ? leader : selected, view, permissions),
    );
  }

  #applyPlan(plan: ActionPlan): void {
    if (plan.kind === "refuse") this.#setUi({ message: { severity: "warning", text: plan.why } });
    else if (plan.kind === "ask") {
      this.#setUi({ mode: "confirm", confirmation: plan, message: null });
    } else this.#execute(plan.task);
  }

  #execute(task: Task | null): void {
    this.#setUi({ mode: "browse", confirmation: null });
    if (task?.kind === "tour") this.#options.onQuit("tour");
    else if (task?.kind === "command") this.tasks.enqueueCommand(task.commandArgs);
    else if (task?.kind === "timeOut") void this.tasks.forceElectionTimeout(task);
    else if (task !== null) void this.tasks.runFault(task);
  }

  #appendTypedText(character: string): void {
    if (this.#ui.typedText.length < TYPED_TEXT_MAX_LENGTH) {
      this.#setUi({ typedText: this.#ui.typedText + character });
    }
  }

  #setUi(changes: Partial<UiState>): void {
    if (changes.message !== undefined) this.#messageSinceMs = this.#options.nowMs();
    this.#ui = { ...this.#ui, ...changes };
    this.#notifyListeners();
  }

  #notifyListeners(): void {
    for (const listener of this.#listeners) {
      listener();
    }
  }
}
