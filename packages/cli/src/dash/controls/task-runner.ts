import { RequestError } from "@quorate/client/lib";
import { errorText } from "@quorate/wire/text";
import { parseAssignment, runFault } from "./actions.ts";
import { USER_SUBJECT } from "../../dash-state/event-feed.ts";
import type { LocalActions } from "../../dash-state/local-actions.ts";
import type { DashInput } from "../../dash-state/store.ts";
import type { Fault, UiStore, StatusMessage, Task } from "./ui-state.ts";

/** The operations through which keyboard shortcuts change the cluster. */
export interface TaskOptions {
  /** Null if no node runs on this machine. */
  readonly localActions: LocalActions | null;
  /** Makes the election timer of the node at this address expire. */
  readonly expireElectionTimer?: (address: string) => Promise<void>;
  /** Writes a key and describes the result. Never rejects. */
  readonly write: (key: string, value: string) => Promise<StatusMessage>;
  /**
   * Runs `quorate` with these arguments and describes the result. Never rejects. If absent,
   * keyboard shortcuts run no commands.
   */
  readonly runCommand?: (
    commandArgs: readonly string[],
    endpoints?: readonly string[],
  ) => Promise<StatusMessage>;
  /** The addresses at which the cluster's members currently reply. */
  readonly endpoints?: () => readonly string[];
}

/** Runs the commands, signals and writes that the user has confirmed, and shows their results. */
export class TaskRunner {
  readonly #options: TaskOptions;
  readonly #uiStore: UiStore;
  readonly #dispatch: (input: DashInput) => void;
  /** The latest unfinished command in each category: network faults and membership changes. */
  readonly #runningCommands = new Map<"faults" | "members", Promise<void>>();

  constructor(options: TaskOptions, uiStore: UiStore, dispatch: (input: DashInput) => void) {
    this.#options = options;
    this.#uiStore = uiStore;
    this.#dispatch = dispatch;
  }

  /** Resolves when all running commands have finished. Null if none is running. */
  get commandsEnded(): Promise<unknown> | null {
    return this.#runningCommands.size === 0 ? null : Promise.all(this.#runningCommands.values());
  }

  /** Polls the state of the local node processes. Never rejects. */
  async refreshLocalProcesses(): Promise<void> {
    const { localActions } = this.#options;
    if (localActions === null) return;
    try {
      this.#dispatch({ kind: "local", nodes: await localActions.list() });
    } catch (error) {
      const why = errorText(error);
      this.#showStatus({
        severity: "bad",
        text: `cannot read the state of the local cluster: ${why}`,
      });
    }
  }

  /**
   * Runs a `quorate` command. `partition` and `heal` commands queue behind each other. A membership
   * change is not queued, but refused while another is running. The user's confirmation was based
   * on the current member list, which the running change is about to alter.
   */
  enqueueCommand(commandArgs: readonly string[]): void {
    const category =
      commandArgs[0] === "heal" || commandArgs[0] === "partition" ? "faults" : "members";
    const previousCommand = this.#runningCommands.get(category);
    if (previousCommand !== undefined && category === "members") {
      const text = "not started: the previous change is still running";
      this.#showStatus({ severity: "warning", text });
      return;
    }
    const running = Promise.resolve(previousCommand).then(async () => {
      await this.#runCommand(commandArgs);
      if (this.#runningCommands.get(category) === running) this.#runningCommands.delete(category);
    });
    this.#runningCommands.set(category, running);
  }

  async runFault(fault: Fault): Promise<void> {
    const { localActions } = this.#options;
    if (localActions === null) return;
    this.#showStatus({ severity: "info", text: `${PROGRESS_VERBS[fault.kind]} ${fault.nodeId} …` });
    // The action is listed first, because its effects may be reported before it returns.
    this.#addToFeed(`${DONE_VERBS[fault.kind]} ${fault.nodeId}`);
    const message = await runFault(fault, localActions);
    if (message.severity !== "good") this.#addToFeed(message.text, "bad");
    this.#showStatus(message);
    await this.refreshLocalProcesses();
  }

  async forceElectionTimeout({
    nodeId,
    address,
  }: Extract<Task, { kind: "timeOut" }>): Promise<void> {
    const { expireElectionTimer } = this.#options;
    if (expireElectionTimer === undefined) return;
    this.#addToFeed(`made ${nodeId} time out`);
    try {
      await expireElectionTimer(address);
      this.#showStatus({ severity: "good", text: `made ${nodeId} time out` });
    } catch (error) {
      const why = errorText(error);
      const isUnreachable = error instanceof RequestError && error.code === "unreachable";
      const text = isUnreachable ? `${nodeId} does not reply yet; press o again` : why;
      this.#addToFeed(`could not make ${nodeId} time out`, "warning");
      this.#showStatus({ severity: "warning", text });
    }
  }

  /** Writes the `key=value` that was typed at the prompt. */
  async write(typedText: string): Promise<void> {
    const assignment = parseAssignment(typedText);
    if (assignment === null) {
      this.#showStatus({ severity: "warning", text: "nothing written: type key=value" });
      return;
    }
    this.#showStatus({ severity: "info", text: `writing ${assignment.key} …` });
    this.#showStatus(await this.#options.write(assignment.key, assignment.value));
  }

  async #runCommand(commandArgs: readonly string[]): Promise<void> {
    const { runCommand } = this.#options;
    if (runCommand === undefined) return;
    const command = `quorate ${commandArgs.filter((word) => word !== "--").join(" ")}`;
    this.#addToFeed(`ran ${command}`);
    this.#showStatus({ severity: "info", text: `${command} …` });
    this.#showStatus(await runCommand(commandArgs, this.#options.endpoints?.()));
  }

  #addToFeed(text: string, severity: StatusMessage["severity"] = "info"): void {
    this.#dispatch({ kind: "note", note: { subject: USER_SUBJECT, severity, text } });
  }

  #showStatus(message: StatusMessage): void {
    this.#uiStore.setUi({ message });
  }
}

const PROGRESS_VERBS: Readonly<Record<Fault["kind"], string>> = {
  kill: "killing",
  start: "starting",
  restart: "restarting",
  pause: "pausing",
  resume: "resuming",
};

const DONE_VERBS: Readonly<Record<Fault["kind"], string>> = {
  kill: "killed",
  start: "started",
  restart: "restarted",
  pause: "paused",
  resume: "resumed",
};
