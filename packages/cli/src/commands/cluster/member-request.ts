import type { MembersChange } from "@quorate/wire";
import type { ChangeMembersOptions, ChangeMembersResult } from "@quorate/wire/client";

import type { ClusterReport } from "../../cluster/cluster-report.ts";
import { ClusterWatch } from "../../cluster/cluster-watch.ts";
import type { CommandContext, Target } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { isChangeOver } from "../../cluster/member-progress.ts";
import { statusOf } from "../../cluster/node-health.ts";
import type { JsonValue } from "../../output/json.ts";
import { jsonCount } from "../../output/json.ts";
import { requestFrom } from "../keys/keys.ts";

/** What a change of members may be asked with; see the flags of `quorate member`. */
export interface ChangeFlags {
  readonly dryRun: boolean;
  readonly force: boolean;
  readonly ifConfig?: number;
}

export const PLAIN_CHANGE: ChangeFlags = { dryRun: false, force: false };

function optionsOf(flags: ChangeFlags): ChangeMembersOptions {
  const { dryRun, force, ifConfig } = flags;
  return { dryRun, force, expectedConfigurationIndex: ifConfig ?? null };
}

/** Asks the leader for a change of members; resolves when it is committed, or was tried out. */
export async function requestChange(
  context: CommandContext,
  target: Target,
  change: MembersChange,
  flags: ChangeFlags,
): Promise<ChangeMembersResult> {
  try {
    return await requestFrom(context, target, { isWrite: !flags.dryRun }, (client) =>
      client.changeMembers(change, optionsOf(flags)),
    );
  } catch (error) {
    throw error instanceof CommandError ? explained(error) : error;
  }
}

/** The leader answers when C_old,new is committed. Who leaves may be stopped only once C_new is (Raft §6). */
export async function waitForNewMembers(
  { options, printer }: CommandContext,
  target: Target,
  begun: ChangeMembersResult,
): Promise<void> {
  const look = ({ nodes }: ClusterReport): object | null =>
    nodes
      .flatMap((node) => statusOf(node) ?? [])
      .find(
        (status) =>
          status.configurationIndex >= begun.configurationIndex &&
          (status.retired || isChangeOver(status)),
      ) ?? null;
  const watch = new ClusterWatch(target);
  try {
    if ((await watch.until(look, options.timeoutMs, null)) !== null) return;
    printer.note(
      printer.hints.in(
        "The change will be finished, but is not yet. Stop no node until quorate member list shows it.",
      ),
    );
  } finally {
    await watch.close();
  }
}

/** After a failed change of members, the list of members shows what happened. */
function explained(error: CommandError): CommandError {
  const isUnknown = error.code === "outcomeUnknown";
  const what = isUnknown
    ? `${error.message}: the members may have changed, or may yet`
    : error.message;
  const why = isUnknown
    ? ["what a majority has of a change is finished by whoever leads next"]
    : error.why;
  const remedies = [...(isUnknown ? ["quorate member list"] : []), ...error.remedies];
  const known = remedies.length === 0 ? ["quorate member list"] : [...new Set(remedies)];
  return new CommandError(error.code, what, { why, try: known, cause: error.cause });
}

/** Prints what was done, or what would be, step by step. */
export function printChange(
  context: CommandContext,
  change: MembersChange,
  flags: ChangeFlags,
  result: ChangeMembersResult,
): void {
  const { printer } = context;
  const sign = flags.dryRun ? printer.paint("dim", "would") : printer.paint("good", "✓");
  for (const step of result.steps) printer.line(`${sign} ${step}`);
  if (flags.dryRun) printer.line("Nothing was changed (--dry-run).");
  printer.document("MemberChangeResult", changeFields(change, flags, result));
}

function changeFields(
  change: MembersChange,
  flags: ChangeFlags,
  result: ChangeMembersResult,
): Record<string, JsonValue> {
  return {
    change: { ...change },
    dryRun: flags.dryRun,
    configurationIndex: jsonCount(result.configurationIndex),
    steps: result.steps,
  };
}
