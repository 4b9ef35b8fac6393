import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { LocalCluster, LocalNodeState } from "../../local-cluster/local-cluster.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import { requireSelectors, selectByLastRole, SELECTOR_HELP } from "../../target/local-nodes.ts";
import { selectLocalNodes } from "./stop.ts";

const PAUSE_EXAMPLES = `
Examples:
  quorate pause leader       it stays connected but silent, so the others elect a new leader
  quorate pause n2

Undo: quorate resume
`;

const RESUME_EXAMPLES = `
Examples:
  quorate resume             every paused node
  quorate resume n2
`;

/** What differs between the `pause` and `resume` commands. */
interface PauseAction {
  readonly signal: "SIGSTOP" | "SIGCONT";
  /** The state that a node must be in for the signal to be sent. */
  readonly requiredState: LocalNodeState;
  /** The verb that starts the success message. */
  readonly pastTense: string;
  readonly jsonOutputKind: string;
}

const PAUSE: PauseAction = {
  signal: "SIGSTOP",
  requiredState: "running",
  pastTense: "Paused",
  jsonOutputKind: "PauseResult",
};
const RESUME: PauseAction = {
  signal: "SIGCONT",
  requiredState: "paused",
  pastTense: "Resumed",
  jsonOutputKind: "ResumeResult",
};

/** Signals one node. Returns `[id]` if its state changed, and otherwise an empty array. */
function signalNode(
  context: CommandContext,
  cluster: LocalCluster,
  id: string,
  action: PauseAction,
): string[] {
  const { state, pid } = cluster.node(id);
  if (state !== action.requiredState) {
    const remedy = state === "down" ? [`quorate start ${id}`] : [];
    if (state === "down") throw new CommandError("failed", `${id} is down`, { try: remedy });
    context.printer.line(`${id} is already ${state}.`);
    return [];
  }
  if (cluster.signal(id, action.signal) === null) {
    throw new CommandError("failed", `${id} has just exited`, { try: [`quorate start ${id}`] });
  }
  const undoHint = action.signal === "SIGSTOP" ? `   Undo: quorate resume ${id}` : "";
  const { printer } = context;
  const message = `${action.pastTense} ${id} (pid ${pid ?? "-"}, ${action.signal}).`;
  printer.line(`${message}${printer.hints.rewrite(undoHint)}`);
  return [id];
}

async function pauseOrResume(
  context: CommandContext,
  selectors: readonly string[],
  action: PauseAction,
): Promise<void> {
  const cluster = requireLocalCluster(context);
  const ids =
    action.requiredState === "paused"
      ? selectByLastRole(cluster, selectors, "paused")
      : await selectLocalNodes(context, cluster, selectors, [action.requiredState]);
  if (ids.length === 0) context.printer.line(`No node is ${action.requiredState}.`);
  const changed = ids.flatMap((id) => signalNode(context, cluster, id, action));
  context.printer.printJsonDocument(action.jsonOutputKind, { nodes: changed });
}

export function addPauseCommand({ program, runAction }: CommandLine): void {
  program
    .command("pause")
    .summary("freeze nodes of a local cluster (SIGSTOP)")
    .description("Freezes node processes: their connections stay open, but they do not reply.")
    .argument("[nodes...]", SELECTOR_HELP)
    .addHelpText("after", PAUSE_EXAMPLES)
    .action((nodes: string[]) =>
      runAction((context) => {
        requireSelectors(nodes, "pause");
        return pauseOrResume(context, nodes, PAUSE);
      }),
    );
}

export function addResumeCommand({ program, runAction }: CommandLine): void {
  program
    .command("resume")
    .alias("unpause")
    .summary("resume paused nodes (SIGCONT)")
    .description("Resumes the given nodes, or all paused nodes.")
    .argument(
      "[nodes...]",
      `${SELECTOR_HELP}; a role is the one that a node had when it was paused`,
    )
    .addHelpText("after", RESUME_EXAMPLES)
    .action((nodes: string[]) =>
      runAction((context) => pauseOrResume(context, nodes.length === 0 ? ["all"] : nodes, RESUME)),
    );
}
