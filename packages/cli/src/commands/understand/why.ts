import { describeNonMemberHosts } from "../../cluster/health/pending-hosts.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { statusOf, relayEndpoint } from "../../cluster/health/node-health.ts";
import { pastEvents } from "../../cluster/events/past-events.ts";
import { requireMonitorPermission } from "../../cluster/observation/require-monitor.ts";
import {
  type Answer,
  diagnose,
  type Evidence,
  whyNoLeader,
  whyNotCommitted,
  whyReadOnly,
  whySlow,
} from "../../why/answers.ts";
import {
  type BusiestClients,
  findBusiestClients,
  printBusiestClients,
} from "../../why/busiest-clients.ts";
import type { JsonValue } from "../../output/json.ts";
import {
  findLargestPrefixes,
  prefixFields,
  printLargestPrefixes,
} from "../../why/largest-prefixes.ts";
import {
  createNodeClient,
  type ObservedCluster,
  observeTarget,
} from "../../target/observed-cluster.ts";

const EXAMPLES = `
Examples:
  quorate why                      finds the most serious problem, if there is one
  quorate why no-leader
  quorate why not-committed 1046
  quorate why slow
  quorate why read-only -o json

Changes nothing, and works without a quorum. Fix the causes in the order listed.
`;

async function collectEvidence({ context, target, report }: ObservedCluster): Promise<Evidence> {
  await requireMonitorPermission(target, "why");
  await using client = await createNodeClient({ context, target, report });
  const directlyReachable = report.nodes.filter(
    (node) => statusOf(node) !== null && relayEndpoint(node) === null,
  );
  const events = directlyReachable.map(
    async ({ id, address }) => [id, await pastEvents(client, address)] as const,
  );
  return {
    report,
    nonMemberHostNotes: describeNonMemberHosts(target, report),
    events: new Map(await Promise.all(events)),
  };
}

/**
 * Prints a diagnosis. `problemExists` says whether the cluster has the problem that the user asked
 * about. The JSON output calls that field `isSo`.
 */
function printAnswer(context: CommandContext, answer: Answer, busiest?: BusiestClients): void {
  printVerdict(context, answer);
  if (busiest !== undefined) printBusiestClients(context.printer, busiest);
  const clients = busiest?.clients.map((one) => ({ ...one }));
  printDocument(context, answer, clients === undefined ? {} : { clients });
}

function printVerdict(
  { printer }: CommandContext,
  { problemExists: hasProblem, verdict, causes, facts }: Answer,
): void {
  const { paint, hints } = printer;
  const statusIcon = hasProblem
    ? paint("bad", "✗")
    : causes.length > 0
      ? paint("warning", "!")
      : paint("good", "✓");
  printer.line(`${statusIcon} ${hints.rewrite(verdict)}`);
  for (const [index, { text, remedy }] of causes.entries()) {
    printer.line(`${index + 1}. ${text}.\n   do: ${paint("strong", hints.rewrite(remedy))}`);
  }
  if (facts.length > 0) printer.line(paint("dim", ["The nodes report:", ...facts].join("\n  ")));
}

function printDocument(
  { printer }: CommandContext,
  { problemExists: hasProblem, verdict, causes, facts }: Answer,
  details: Readonly<Record<string, JsonValue>>,
): void {
  const { hints } = printer;
  const causeFields = causes.map(({ code, text, remedy }) => ({
    code,
    text,
    try: hints.rewrite(remedy),
  }));
  printer.printJsonDocument("WhyResult", {
    isSo: hasProblem,
    verdict,
    causes: causeFields,
    facts,
    ...details,
  });
}

async function explainSlowness(context: CommandContext): Promise<void> {
  const observed = await observeTarget(context);
  const answer = whySlow(await collectEvidence(observed), Date.now());
  printAnswer(context, answer, await findBusiestClients(observed));
}

/** Only this topic measures the keys, because that reads them all, and takes seconds in a large store. */
async function explainRejections(context: CommandContext): Promise<void> {
  const observed = await observeTarget(context);
  const answer = whyReadOnly(await collectEvidence(observed));
  printVerdict(context, answer);
  const search = () => findLargestPrefixes(observed);
  const largest = await context.printer.progressDuring("measuring the keys", search);
  printLargestPrefixes(context.printer, largest);
  printDocument(context, answer, { prefixes: largest.prefixes.map(prefixFields) });
}

export function addWhyCommand({ program, runAction }: CommandLine): void {
  const runDiagnosis = (analyze: (evidence: Evidence) => Answer): Promise<void> =>
    runAction(async (context) =>
      printAnswer(context, analyze(await collectEvidence(await observeTarget(context)))),
    );
  const whyCommand = program
    .command("why")
    .summary("diagnose the cluster, or one problem")
    .description(
      "Diagnoses the cluster, or one problem, from the nodes' status and their recent events.",
    )
    .addHelpText("after", EXAMPLES);
  whyCommand
    .command("no-leader")
    .summary("explain why no node wins an election")
    .action(() => runDiagnosis(whyNoLeader));
  whyCommand
    .command("not-committed")
    .summary("explain why a log entry is not committed")
    .argument(
      "<index>",
      "the entry's log index",
      wholeNumberArgument("index", 1, Number.MAX_SAFE_INTEGER),
    )
    .action((index: number) => runDiagnosis((evidence) => whyNotCommitted(evidence, index)));
  whyCommand
    .command("slow")
    .summary("break down the latency of a write, and name the busiest clients")
    .action(() => runAction(explainSlowness));
  whyCommand
    .command("read-only")
    .summary("explain why writes are rejected, and what fills the store")
    .action(() => runAction(explainRejections));
  // This must come last, or the subcommands above would inherit `allowExcessArguments`.
  whyCommand.allowExcessArguments().action(() => {
    if (whyCommand.args.length === 0) {
      return runDiagnosis((evidence) => diagnose(evidence, Date.now()));
    }
    throw new CommandError("usage", `why: there is no topic "${whyCommand.args.join(" ")}"`, {
      why: [`topics: ${whyCommand.commands.map((topic) => topic.name()).join(", ")}`],
      try: ["quorate why"],
    });
  });
}
