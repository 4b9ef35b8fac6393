import { nameOfMember } from "@quorate/wire";
import type { RecoveryResult } from "@quorate/wire/recovery";
import { isoTime } from "../access/access-text.ts";
import { describeBackupContents } from "../output/backup-contents.ts";
import { jsonCount } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";
import { formatForPasting } from "../shell/pasted-steps.ts";

interface ResultOptions {
  readonly isLocal: boolean;
  /** The file that `--save` has written, or null. */
  readonly savedTo: string | null;
}

/**
 * Prints the result of a recovery: the new cluster, where the old data is, and how to replace the
 * lost members.
 */
export function printResult(
  printer: Printer,
  { plan, leader, copy }: RecoveryResult,
  { isLocal, savedTo }: ResultOptions,
): void {
  const { clusterId, nodeId, revision, keyCount } = leader;
  const members = leader.members.map(({ id }) => id);
  const outcomeText = copy === null ? "was already recovered by this plan" : "is recovered";
  const checkMark = printer.paint("good", "✓");
  printer.line(
    `${checkMark} ${clusterId} ${outcomeText}: members ${members.join(", ")}; ${nodeId} leads.`,
  );
  if (copy !== null) {
    const { node, index } = copy.header;
    printer.line(
      `  It began with what ${node} had at index ${index}: ${describeBackupContents(copy.header)}.`,
    );
    printer.line(`  Revisions continue at ${revision}, above all that the old lineage gave out.`);
    printer.line("  Each survivor keeps its old data under recovery/ in its data directory.");
    if (copy.header.users > 0) {
      printer.line(
        `  Repeat any revocation or other change of users that ${node} had not received.`,
      );
      const accessKnownUntil = isoTime(copy.header.accessKnownUntilMs ?? copy.header.timeMs);
      printer.line(
        `  Issue again any credentials from before ${accessKnownUntil} that it had not received.`,
      );
    }
  }
  if (savedTo !== null) printer.line(`  A copy is saved as ${savedTo}.`);
  const unreplacedIds = plan.lost.filter(
    (id) => !members.some((member) => nameOfMember(member) === nameOfMember(id)),
  );
  const lacksMembers = members.length < plan.survivors.length + plan.lost.length;
  const nextCommands = (lacksMembers ? replacementSteps(unreplacedIds, isLocal) : []).map((step) =>
    printer.hints.rewrite(step),
  );
  if (nextCommands.length > 0) printer.line(`Next, replace ${unreplacedIds.join(", ")}:`);
  for (const step of isLocal ? formatForPasting(nextCommands) : nextCommands) {
    printer.line(`  ${step}`);
  }
  printer.printJsonDocument("RecoveryResult", {
    clusterId,
    plan: plan.id,
    recovered: copy !== null,
    leader: nodeId,
    members,
    lost: plan.lost,
    revision: jsonCount(revision),
    keys: keyCount,
    backupId: copy?.id ?? null,
    savedTo,
    next: nextCommands,
  });
}

function replacementSteps(lost: readonly string[], isLocal: boolean): string[] {
  if (lost.length === 0) return [];
  if (isLocal) {
    return [
      ...lost.map((id) => `quorate remove-node ${id}`),
      ...lost.map(() => "quorate add-node"),
    ];
  }
  return [
    "with auto-join: start each host with an empty data directory, and it joins by itself",
    "otherwise: start a new node with --join, then run quorate member add NAME HOST:PORT",
  ];
}
