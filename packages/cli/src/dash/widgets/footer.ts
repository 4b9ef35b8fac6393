import { isSlow } from "@quorate/wire";
import { whyChangesDisabled, whyFaultDisabled, isFaultAction } from "../controls/actions.ts";
import { padOrTruncate, printable, truncateStart, truncate, widthOf } from "../text/format.ts";
import { type Binding, KEYMAP, keyLabel } from "../controls/keymap.ts";
import { checkLoadAllowed } from "../controls/load-key.ts";
import type { UiState } from "../controls/ui-state.ts";
import { severityGlyph, severityTone } from "./event-lines.ts";
import type { Paint } from "../text/paint.ts";
import type { ShortcutContext } from "../controls/cluster-actions.ts";

/**
 * The footer: as many of the current mode's keyboard shortcuts as fit in one line. Disabled ones
 * are in parentheses.
 */
export function footerLine(context: ShortcutContext, columns: number, paint: Paint): string {
  const items = footerItems(context);
  let width = items.reduce((sum, { text }) => sum + widthOf(text) + 2, 0);
  // The last two items, help and quit, are never dropped.
  while (width > columns && items.length > 2) {
    width -= widthOf(items.splice(-3, 1)[0]?.text ?? "") + 2;
  }
  return items.map((item) => ` ${paintItem(item, paint)}`).join(" ");
}

function paintItem({ text, isGrayedOut }: FooterItem, paint: Paint): string {
  if (isGrayedOut) return paint.tone("dim", text);
  const keyLabelEnd = text.indexOf(" ");
  return paint.tone("accent", text.slice(0, keyLabelEnd)) + text.slice(keyLabelEnd);
}

interface FooterItem {
  readonly text: string;
  readonly isGrayedOut: boolean;
}

/**
 * Lists the shortcuts for the footer. A binding whose `footerLabel` is null is left out. A binding
 * whose `footerLabel` is empty shares the next binding's label, as ↑ does in "↑↓ scroll".
 */
function footerItems(context: ShortcutContext): FooterItem[] {
  let pendingKeyLabels = "";
  /**
   * The `timeOut` action forces an election timeout. It works only in slow mode (`quorate up
   * --slow`), which slows Raft down so that a person can watch it.
   */
  const hasNodeInSlowMode = context.view.rows.some(
    ({ status }) => status !== null && isSlow(status),
  );
  // The user can freeze the display and step back through earlier states. Meanwhile, hide the
  // shortcuts that change the cluster: they are disabled, and the shortcuts for stepping need the
  // space.
  return KEYMAP[context.ui.mode]
    .filter(({ changesCluster }) => !changesCluster || context.ui.frozenMoment === null)
    .filter(({ action }) => action !== "timeOut" || hasNodeInSlowMode)
    .flatMap((binding) => {
      pendingKeyLabels += keyLabel(binding.keys[0] ?? "");
      if (binding.footerLabel === null || binding.footerLabel === "") {
        pendingKeyLabels = binding.footerLabel === null ? "" : pendingKeyLabels;
        return [];
      }
      const actionText = toggleLabel(binding, context.ui) ?? actionLabel(binding, context);
      const text = `${pendingKeyLabels} ${actionText}`;
      pendingKeyLabels = "";
      const isGrayedOut = isDisabled(binding, context);
      return [{ text: isGrayedOut ? `(${text})` : text, isGrayedOut }];
    });
}

function toggleLabel({ action }: Binding, ui: UiState): string | null {
  if (action === "demoLoad" && ui.isDemoLoadRunning) return "stop load";
  if (action === "pausePlayback" && ui.playback?.playState !== "playing") return "play";
  return action === "inspect" && ui.page === "sequence" ? "animate" : null;
}

/**
 * A key's label in the current state. For example, the `r` key is labeled "start" for a stopped
 * node, and the `p` key "resume" for a paused node.
 */
function actionLabel(
  { action, footerLabel }: Binding,
  { selected, ui, permissions }: ShortcutContext,
): string {
  const state = selected?.localNode?.state;
  const defaultLabel = footerLabel ?? "";
  switch (action) {
    case "startOrRestart":
      return state === "stopped" ? "start" : "restart";
    case "pauseOrResume":
      return state === "paused" ? "resume" : "pause";
    case "freeze":
      if (permissions.isReplay === true) return ui.isPlaying ? "pause" : "play";
      return ui.frozenMoment === null ? "freeze" : "live";
    default:
      return action === "move" && ui.mode === "browse" && ui.page !== "nodes"
        ? "scroll"
        : defaultLabel;
  }
}

function isDisabled(binding: Binding, context: ShortcutContext): boolean {
  const { action, changesCluster } = binding;
  if (action === "demoLoad") return checkLoadAllowed(context) !== null;
  if (!isFaultAction(action)) {
    return changesCluster && whyChangesDisabled(context.permissions) !== null;
  }
  const target =
    action === "killLeader"
      ? (context.view.rows.find((row) => row.condition === "leader") ?? null)
      : context.selected;
  return whyFaultDisabled(action, target, context.permissions) !== null;
}

/** Below this width, not even the prompt fits. */
const STATUS_MIN_COLUMNS = 24;

/** The line for confirmations, text input and results. */
export function statusLine(ui: UiState, columns: number, paint: Paint): string {
  if (columns < STATUS_MIN_COLUMNS) return "";
  if (ui.mode === "write" || ui.mode === "filter") {
    const prompt = ui.mode === "write" ? " write key=value: " : " /";
    const available = columns - prompt.length - 1;
    return `${paint.tone("bold", prompt)}${truncateStart(printable(ui.typedText), available)}█`;
  }
  if (ui.mode === "confirm" && ui.confirmation !== null) {
    const answerHint = "  y/n";
    const fullQuestion = ` ? ${printable(ui.confirmation.question)}`;
    // A prompt is a question followed by its consequence, such as "kill n1 with SIGKILL? leaves 2/3
    // up". On a narrow screen, cut the question to two words so that the consequence stays visible.
    const fittedQuestion =
      widthOf(fullQuestion + answerHint) <= columns
        ? fullQuestion
        : fullQuestion.replace(/^( \? \S+ [^\s,?]+)[^?]*\?/u, "$1?");
    const question = truncate(fittedQuestion, columns - answerHint.length);
    return paint.tone("warning", question + answerHint);
  }
  if (ui.message === null) return "";
  const text = padOrTruncate(printable(ui.message.text), columns - 3).trimEnd();
  const glyph = paint.tone(severityTone(ui.message.severity), severityGlyph(ui.message.severity));
  return ` ${glyph} ${text}`;
}
