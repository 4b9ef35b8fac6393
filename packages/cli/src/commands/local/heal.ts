import type { NodeReport } from "../../cluster/cluster-report.ts";
import { reportCluster } from "../../cluster/cluster-report.ts";
import { describeHealth, repairCommands } from "../../cluster/cluster-wording.ts";
import type { CommandLine } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { askEach, type NodeAddress } from "../../cluster/line-cuts.ts";
import { isAimedAt, type NodeHealth } from "../../cluster/node-health.ts";
import { observeCluster } from "../../cluster/observe.ts";
import type { AskedCluster } from "./line-request.ts";
import { clientOf, failureOf, look } from "./line-request.ts";

const HEAL_EXAMPLES = `
Examples:
  quorate heal

It fails if a node that may be cut off does not answer. A node that is down needs no healing,
because its cuts ended with its process.
`;

/** No node is there that could have cut lines. */
const ENDED: ReadonlySet<NodeHealth> = new Set(["down", "lost data", "starting"]);

/** Nodes that may be cut off: those that say so, and those that do not answer. */
function toHeal({ nodes, report }: AskedCluster): NodeAddress[] {
  return nodes.filter(({ id }) => {
    const node = report.nodes.find((other) => other.id === id);
    // A process that has ended took its cuts with it.
    if (node === undefined || ENDED.has(node.health)) return false;
    return (
      node.answer.kind !== "answered" || node.answer.status.faults.length > 0 || isAimedAt(node)
    );
  });
}

function reportsOf({ report }: AskedCluster, nodes: readonly NodeAddress[]): NodeReport[] {
  return report.nodes.filter(({ id }) => nodes.some((node) => node.id === id));
}

async function heal(context: CommandContext): Promise<void> {
  const asked = await look(context);
  await using client = clientOf(asked);
  const outcomes = await askEach(toHeal(asked), async ({ address }) => {
    await client.setFaults(address, [], 0);
    // Only where there are any: a node of the first release does not know the request.
    const { aimedFaults = [] } = await client.status(address);
    if (aimedFaults.length > 0) await client.inspect(address).aim(null, 0);
  });
  const healed = outcomes.filter(({ error }) => error === null).map(({ id }) => id);
  // A node that refuses cuts has none.
  const failed = outcomes.filter(
    ({ error }) => error !== null && error.code !== "faultsNotAllowed",
  );
  if (failed.length > 0) {
    const isOne = failed.length === 1;
    throw new CommandError(
      failureOf(outcomes),
      `${failed.map(({ id }) => id).join(", ")}: ${isOne ? "its" : "their"} lines may still be cut`,
      {
        why: [
          ...failed.slice(0, 2).map(({ id, error }) => `${id}: ${error?.message ?? ""}`),
          ...(healed.length === 0 ? [] : [`${healed.join(", ")} obeyed`]),
        ],
        try: [...new Set([...repairCommands(reportsOf(asked, failed)), "quorate heal"])],
      },
    );
  }
  const { printer } = context;
  const deed = asked.report.nodes.some(isAimedAt) ? "Ended the faults" : "Healed the lines";
  const what = healed.length === 0 ? "No line was cut." : `${deed} of ${healed.join(", ")}.`;
  const report = reportCluster(await observeCluster(asked.target, context.options.timeoutMs));
  printer.line(`${what} ${describeHealth(report).text}`);
  printer.document("HealResult", { healed });
}

export function addHealCommand({ program, act }: CommandLine): void {
  program
    .command("heal")
    .summary("undo partition, link, disk and gate")
    .description("Heals every line between nodes, and ends the faults of disks and all gates.")
    .addHelpText("after", HEAL_EXAMPLES)
    .action(() => act((context) => heal(context)));
}
