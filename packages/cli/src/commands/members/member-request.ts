import type { MembersChange } from "@quorate/wire";
import type { ChangeMembersOptions, ChangeMembersResult } from "@quorate/client/lib";

import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { Target } from "../../cluster/target.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import { sendRequestTo } from "../../target/request.ts";

/** The flags that the subcommands of `quorate member` share. */
export interface ChangeFlags {
  readonly dryRun: boolean;
  readonly force: boolean;
  /** Make the change only if the current cluster configuration has this log index. */
  readonly ifConfig?: number;
}

export const DEFAULT_CHANGE_FLAGS: ChangeFlags = { dryRun: false, force: false };

function toChangeOptions(flags: ChangeFlags): ChangeMembersOptions {
  const { dryRun, force, ifConfig } = flags;
  return { dryRun, force, expectedConfigurationIndex: ifConfig ?? null };
}

/**
 * Sends a membership change to the leader. Resolves once it is committed or, in a dry run,
 * validated.
 */
export async function requestChange(
  context: CommandContext,
  target: Target,
  change: MembersChange,
  flags: ChangeFlags,
): Promise<ChangeMembersResult> {
  try {
    return await sendRequestTo(context, target, { isWrite: !flags.dryRun }, (client) =>
      client.changeMembers(change, toChangeOptions(flags)),
    );
  } catch (error) {
    throw error instanceof CommandError ? withMemberAdvice(error) : error;
  }
}

/**
 * Adds advice to the error of a failed membership change. Suggests `quorate member list` if the
 * outcome is unknown, or if the error has no other suggestion. The member list shows whether the
 * change happened.
 */
function withMemberAdvice(error: CommandError): CommandError {
  const isOutcomeUnknown = error.code === "outcomeUnknown";
  const message = isOutcomeUnknown
    ? `${error.message}: the membership may have changed, or may still change`
    : error.message;
  const why = isOutcomeUnknown
    ? ["if a majority stored the change, the next leader completes it"]
    : error.why;
  const remedies = [...(isOutcomeUnknown ? ["quorate member list"] : []), ...error.remedies];
  const suggestions = remedies.length === 0 ? ["quorate member list"] : [...new Set(remedies)];
  return new CommandError(error.code, message, { why, try: suggestions, cause: error.cause });
}

/** Prints the steps of a membership change. For a dry run, prints the planned steps. */
export function printChange(
  context: CommandContext,
  change: MembersChange,
  flags: ChangeFlags,
  result: ChangeMembersResult,
): void {
  const { printer } = context;
  if (!result.isComplete && !flags.dryRun) {
    const note =
      "The change is still in progress. Do not stop any node until quorate member list shows the new members.";
    printer.note(printer.hints.rewrite(note));
  }
  const prefix = flags.dryRun ? printer.paint("dim", "would") : printer.paint("good", "✓");
  for (const step of result.steps) {
    // A dry run prints "would" before each action. Lines such as "votes before: …" describe the
    // quorum instead of an action, so they are printed without that prefix.
    printer.line(flags.dryRun && step.startsWith("votes") ? step : `${prefix} ${step}`);
  }
  if (flags.dryRun) printer.line("Nothing was changed (--dry-run).");
  printer.printJsonDocument("MemberChangeResult", changeResultJson(change, flags, result));
}

function changeResultJson(
  change: MembersChange,
  flags: ChangeFlags,
  result: ChangeMembersResult,
): Record<string, JsonValue> {
  return {
    change: { ...change },
    dryRun: flags.dryRun,
    configurationIndex: jsonCount(result.configurationIndex),
    steps: result.steps,
    isComplete: result.isComplete,
  };
}
