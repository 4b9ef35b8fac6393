import type { NodeId } from "@quorate/wire";
import type { Replay } from "../recording/load-replay.ts";
import {
  changesRefused,
  isFaultAction,
  parseAssignment,
  planFault,
  runFault,
  type Permissions,
  type Plan,
} from "./actions.ts";
import { planCommand } from "./cluster-actions.ts";
import { History, type Moment } from "./history.ts";
import {
  bindingOf,
  characterKeyName,
  type FaultAction,
  type KeyAction,
  type PressedKey,
  specialKeyName,
} from "./keymap.ts";
import type { LocalActions } from "./local-actions.ts";
import { type Lookups, NO_LOOKUPS } from "./lookups.ts";
import type { Pointed } from "./mouse.ts";
import type { Narration } from "./narration.ts";
import { navigate } from "./navigation.ts";
import type { ScreenModel } from "./screens/overview.ts";
import { selectView } from "./select.ts";
import { type ClusterState, type DashInput, emptyCluster, reduce } from "./store.ts";
import { type Deed, type Fault, INITIAL_UI, type StatusMessage, type UiState } from "./ui-state.ts";

/** Longest key=value that the prompt takes: beyond it, `quorate put` reads from a file. */
const DRAFT_MAX_LENGTH = 4_096;

/** Moments that one can go back to: a quarter of an hour under load. */
const MOMENTS_MAX = 1000;

export type Leaving = "quit" | "tour";

/** What the dashboard's state needs from its surroundings. */
export interface DashboardOptions {
  readonly clusterName: string;
  /** Makes the commands in a text of this program ready to be pasted. */
  readonly hint: (text: string) => string;
  readonly readOnly: boolean;
  readonly hasKeys: boolean;
  /** Null: no node can be signalled from here. */
  readonly localActions: LocalActions | null;
  /** Sends a write and says what came of it; never rejects. */
  readonly write: (key: string, value: string) => Promise<StatusMessage>;
  readonly nowMs: () => number;
  /** Called when the user asks to leave. */
  readonly onQuit: (leaving: Leaving) => void;
  /** Runs `quorate` with these words and says what came of it; never rejects. Absent: no key can. */
  readonly runCommand?: (words: readonly string[]) => Promise<StatusMessage>;
  /** Shown instead of a cluster. */
  readonly replay?: Replay;
  readonly narration?: Narration;
  /** On the status line, until a key has something to say. */
  readonly greeting?: string;
}

/**
 * The dashboard without a screen: what is known of the cluster, and what the keyboard changed. The
 * streams dispatch into it, keys are pressed on it, and a screen draws its {@link model}.
 */
export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #listeners: Set<() => void> = new Set();
  #cluster: ClusterState;
  #ui: UiState;
  #lookups: Lookups = NO_LOOKUPS;
  /** The commands of keys that run, by what they change. */
  readonly #commands = new Map<"lines" | "members", Promise<void>>();
  readonly #history: History;

  constructor(options: DashboardOptions) {
    const { replay, greeting } = options;
    const text = replay?.warning ?? greeting;
    this.#options = options;
    this.#cluster = replay?.first.cluster ?? emptyCluster(options.nowMs());
    this.#history = replay?.history ?? new History(MOMENTS_MAX);
    const message = text === undefined ? null : ({ severity: "info", text } as const);
    this.#ui = { ...INITIAL_UI, frozen: replay?.first ?? null, message };
  }

  get ui(): UiState {
    return this.#ui;
  }

  /** Resolves when no command of a key runs any more; null: none does. */
  get commandsEnded(): Promise<unknown> | null {
    return this.#commands.size === 0 ? null : Promise.all(this.#commands.values());
  }

  get cluster(): ClusterState {
    return this.#cluster;
  }

  /** `listener` is called after every change; the returned function ends that. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  dispatch(input: DashInput): void {
    const atMs = this.#options.nowMs();
    this.#cluster = reduce(this.#cluster, input, atMs);
    this.#history.offer({ atMs, cluster: this.#cluster });
    this.#changed();
  }

  found(lookups: Lookups): void {
    this.#lookups = lookups;
    this.#changed();
  }

  /** Lets time pass in a recording, if it is playing. */
  play(passedMs: number): void {
    if (!this.#ui.isPlaying) return;
    const { moments } = this.#history;
    const atMs = this.#shown().atMs + passedMs;
    const moment = moments[this.#history.placeOf(atMs)] ?? this.#shown();
    const isPlaying = moment !== moments.at(-1);
    this.#setUi({ frozen: isPlaying ? { ...moment, atMs } : moment, isPlaying });
  }

  /** A click selects a node, and a second one opens it. */
  point(at: Pointed): void {
    const { view, selected, ui } = this.model();
    if ("key" in at) this.#pressKey(at.key);
    else if (at.nodeId === selected?.id && ui.mode === "browse") this.#pressKey("enter");
    else if (view.rows.some(({ id }) => id === at.nodeId)) this.#setUi({ selectedId: at.nodeId });
  }

  /** What to draw now. While the screen is frozen, this is what it showed then. */
  model(): ScreenModel {
    const { cluster, atMs } = this.#shown();
    const view = selectView(cluster, atMs);
    return {
      view,
      ui: this.#ui,
      selected: view.rows.find((row) => row.id === this.#ui.selectedId) ?? view.rows[0] ?? null,
      lookups: this.#lookups,
      narration: this.#options.narration ?? null,
      place: `${this.#history.placeOf(atMs) + 1}/${this.#history.moments.length}`,
      permissions: this.#permissions(),
      clusterName: this.#options.clusterName,
      hint: this.#options.hint,
      hasKeys: this.#options.hasKeys,
    };
  }

  /** Takes what Ink reports of key presses. */
  press(input: string, key: PressedKey): void {
    const special = specialKeyName(input, key);
    if (special !== null) {
      this.#pressKey(special);
      return;
    }
    for (const character of input) {
      const isTyping = this.#ui.mode === "write" || this.#ui.mode === "filter";
      if (isTyping && character !== "\r" && character !== "\n") {
        this.#type(character);
      } else {
        this.#pressKey(character === "\r" ? "enter" : characterKeyName(character));
      }
    }
  }

  /** Pasted text is no keys: "body" would say yes to a removal. A prompt takes its first line. */
  paste(text: string): void {
    const { mode } = this.#ui;
    if (mode === "write" || mode === "filter") this.press(text.split(/[\r\n]/u)[0] ?? "", {});
  }

  /** Looks again which processes this machine runs. Never rejects. */
  async refreshLocal(): Promise<void> {
    const { localActions } = this.#options;
    if (localActions === null) return;
    try {
      this.dispatch({ kind: "local", nodes: await localActions.list() });
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      this.#say({ severity: "bad", text: `the local cluster cannot be read: ${why}` });
    }
  }

  #shown(): Moment {
    return this.#ui.frozen ?? { atMs: this.#options.nowMs(), cluster: this.#cluster };
  }

  #permissions(): Permissions {
    return {
      readOnly: this.#options.readOnly,
      hasLocalActions: this.#options.localActions !== null,
      isFrozen: this.#ui.frozen !== null,
      isReplay: this.#options.replay !== undefined,
    };
  }

  #pressKey(name: string): void {
    const found = bindingOf(this.#ui.mode, name);
    if (found === null) {
      // Every key but yes means no, so that nobody confirms by accident.
      if (this.#ui.mode === "confirm") this.#act("cancel", name);
      return;
    }
    const { action, changes } = found;
    const why = changes ? changesRefused(this.#permissions()) : null;
    if (why !== null) this.#follow({ kind: "refuse", why });
    else if (isFaultAction(action)) this.#startFault(action);
    else this.#act(action, name);
  }

  #act(action: Exclude<KeyAction, FaultAction>, key: string): void {
    const model = this.model();
    switch (action) {
      case "write":
      case "partition":
        return this.#setUi({ mode: action, draft: "", message: null });
      case "quit":
        return this.#options.onQuit("quit");
      case "confirm":
        return this.#do(model.ui.asked?.deed ?? null);
      case "submit":
        return this.#submit();
      case "goOn":
        this.#options.narration?.goOn();
        return this.#setUi({ anchor: null });
      case "heal":
      case "applyPartition":
      case "moveLeader":
      case "addNode":
      case "removeNode":
      case "tour":
        return this.#follow(planCommand(action, model));
      default:
        return this.#setUi(
          navigate(action, { key, model, history: this.#history, shown: this.#shown() }),
        );
    }
  }

  /** Judges by the last look at the processes. They are checked again before a signal. */
  #startFault(action: FaultAction): void {
    const { view, selected, permissions } = this.model();
    const leader = view.rows.find(({ condition }) => condition === "leader") ?? null;
    this.#follow(planFault(action, action === "killLeader" ? leader : selected, view, permissions));
  }

  #follow(plan: Plan): void {
    if (plan.kind === "refuse") this.#say({ severity: "warning", text: plan.why });
    else if (plan.kind === "ask") this.#setUi({ mode: "confirm", asked: plan, message: null });
    else this.#do(plan.deed);
  }

  #do(deed: Deed | null): void {
    this.#setUi({ mode: "browse", asked: null });
    if (deed?.kind === "tour") this.#options.onQuit("tour");
    else if (deed?.kind === "command") this.#begin(deed.words);
    else if (deed !== null) void this.#run(deed);
  }

  /** A heal follows its partition. A change of members does not wait: its effect was told for now. */
  #begin(words: readonly string[]): void {
    const what = words[0] === "heal" || words[0] === "partition" ? "lines" : "members";
    const before = this.#commands.get(what);
    if (before !== undefined && what === "members") {
      this.#follow({ kind: "refuse", why: "nothing was done: the last change is still under way" });
      return;
    }
    const running = Promise.resolve(before).then(async () => {
      await this.#command(words);
      if (this.#commands.get(what) === running) this.#commands.delete(what);
    });
    this.#commands.set(what, running);
  }

  async #command(words: readonly string[]): Promise<void> {
    const { runCommand } = this.#options;
    if (runCommand === undefined) return;
    const command = `quorate ${words.filter((word) => word !== "--").join(" ")}`;
    this.#tell(null, `you ran ${command}`);
    this.#say({ severity: "info", text: `${command} …` });
    this.#say(await runCommand(words));
  }

  async #run(fault: Fault): Promise<void> {
    const { localActions } = this.#options;
    if (localActions === null) return;
    this.#say({ severity: "info", text: `${PRESENT[fault.kind]} ${fault.nodeId} …` });
    const message = await runFault(fault, localActions);
    if (message.severity === "good") this.#tell(fault.nodeId, `you ${PAST[fault.kind]} it`);
    this.#say(message);
    await this.refreshLocal();
  }

  #submit(): void {
    const { draft } = this.#ui;
    const assignment = parseAssignment(draft);
    this.#setUi({ mode: "browse", draft: "" });
    if (assignment === null) {
      this.#say({ severity: "warning", text: "nothing written: type key=value" });
      return;
    }
    this.#say({ severity: "info", text: `writing ${assignment.key} …` });
    void this.#options
      .write(assignment.key, assignment.value)
      .then((message) => this.#say(message));
  }

  #type(character: string): void {
    if (this.#ui.draft.length < DRAFT_MAX_LENGTH) {
      this.#setUi({ draft: this.#ui.draft + character });
    }
  }

  #tell(subject: NodeId | null, text: string): void {
    this.dispatch({ kind: "note", note: { subject, severity: "info", text } });
  }

  #say(message: StatusMessage): void {
    this.#setUi({ message });
  }

  #setUi(changes: Partial<UiState>): void {
    this.#ui = { ...this.#ui, ...changes };
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) {
      listener();
    }
  }
}

const PRESENT: Readonly<Record<Fault["kind"], string>> = {
  kill: "killing",
  start: "starting",
  restart: "restarting",
  pause: "pausing",
  resume: "resuming",
};

const PAST: Readonly<Record<Fault["kind"], string>> = {
  kill: "killed",
  start: "started",
  restart: "restarted",
  pause: "paused",
  resume: "resumed",
};
