import { observeCluster } from "../../cluster/observation/observe.ts";
import { memberStatuses } from "../../cluster/reports/upgrade-lines.ts";
import type { Target } from "../../cluster/target.ts";
import type { CommandLine } from "../../input/command-line.ts";
import { confirm } from "../../input/confirm.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequestTo } from "../../target/request.ts";
import { resolveTarget } from "../../target/resolve-target.ts";

const EXAMPLES = `
Examples:
  quorate finish-upgrade
  quorate finish-upgrade -y -o json

Every member must be up and run the new version. Needs the role operator.
See docs/guides/upgrading.md.
`;

/**
 * Checks that no member runs an old version. The leader checks this too, but the CLI checks first,
 * because a leader running 0.2.0 or earlier would not understand the finish-upgrade request.
 */
async function requireUpgradedMembers(context: CommandContext, target: Target): Promise<void> {
  const report = await observeCluster(target, context.options.timeoutMs);
  const statuses = memberStatuses(report);
  const outdatedMembers = statuses.filter(({ newestFormat = null }) => newestFormat === null);
  if (outdatedMembers.length === 0) return;
  const unresponsiveMembers = report.members.filter(
    ({ id }) => !statuses.some(({ nodeId }) => nodeId === id),
  );
  throw new CommandError("failed", "nothing was changed: not every member is upgraded", {
    why: [
      ...outdatedMembers.map(({ nodeId }) => `${nodeId} runs an older version`),
      ...unresponsiveMembers.map(({ id }) => `${id} does not reply`),
    ],
    try: ["upgrade every member first: see docs/guides/upgrading.md", "quorate status"],
  });
}

async function finishUpgrade(context: CommandContext, isConfirmed: boolean): Promise<void> {
  const { printer } = context;
  const target = resolveTarget(context);
  await requireUpgradedMembers(context, target);
  const sendFinishUpgrade = (dryRun: boolean) =>
    sendRequestTo(context, target, { isWrite: !dryRun }, (client) =>
      client.finishUpgrade({ dryRun }),
    );
  let result = await sendFinishUpgrade(true);
  if (result.format > result.previousFormat) {
    const question = `Enable format ${result.format}? This cannot be undone: no node can go back to the previous version.`;
    await confirm(context, question, isConfirmed);
    result = await sendFinishUpgrade(false);
  }
  const { format, previousFormat } = result;
  const isChanged = format > previousFormat;
  printer.line(
    isChanged
      ? `✓ The upgrade is finished: the cluster has moved from format ${previousFormat} to ${format}.`
      : `The cluster already has format ${format}; nothing was changed.`,
  );
  printer.printJsonDocument("FinishUpgradeResult", { isChanged, previousFormat, format });
}

export function addFinishUpgradeCommand({ program, runAction }: CommandLine): void {
  program
    .command("finish-upgrade")
    .summary("make an upgrade final, and enable its features")
    .description(
      "Enables the newest data format in a cluster that holds upgrades. This cannot be undone.",
    )
    .option("-y, --yes", "do not ask for confirmation", false)
    .addHelpText("after", EXAMPLES)
    .action(({ yes }: { yes: boolean }) => runAction((context) => finishUpgrade(context, yes)));
}
