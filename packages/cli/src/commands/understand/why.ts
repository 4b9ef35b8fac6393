import { reportCluster } from "../../cluster/cluster-report.ts";
import { type CommandLine, wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { statusOf } from "../../cluster/node-health.ts";
import { observeCluster } from "../../cluster/observe.ts";
import { pastEvents } from "../../cluster/past-events.ts";
import { resolveTarget } from "../../cluster/target.ts";
import { noNodeAnswers } from "../../cluster/unreachable.ts";
import {
  type Answer,
  whyNoLeader,
  whyNotCommitted,
  whyReadOnly,
  whySlow,
} from "../../why/answers.ts";
import type { Evidence } from "../../why/causes.ts";
import { clientOf } from "../local/line-request.ts";

const EXAMPLES = `
Examples:
  quorate why no-leader
  quorate why not-committed 1046
  quorate why slow
  quorate why read-only -o json

It only asks, and works without a quorum. Causes are listed in the order in which to act.
`;

async function gather(context: CommandContext): Promise<Evidence> {
  const target = resolveTarget(context);
  const report = reportCluster(await observeCluster(target, context.options.timeoutMs));
  if (report.health === "unreachable") throw noNodeAnswers(target, report);
  await using client = clientOf({ context, target });
  const answering = report.nodes.filter((node) => statusOf(node) !== null);
  const events = answering.map(
    async ({ id, address }) => [id, await pastEvents(client, address)] as const,
  );
  return { report, events: new Map(await Promise.all(events)) };
}

function print({ printer }: CommandContext, { isSo, verdict, causes, facts }: Answer): void {
  const { paint, hints } = printer;
  const sign = isSo
    ? paint("bad", "✗")
    : causes.length > 0
      ? paint("warning", "!")
      : paint("good", "✓");
  printer.line(`${sign} ${hints.in(verdict)}`);
  for (const [at, { text, remedy }] of causes.entries()) {
    printer.line(`${at + 1}. ${text}.\n   do: ${paint("strong", hints.in(remedy))}`);
  }
  if (facts.length > 0) printer.line(paint("dim", ["The nodes say:", ...facts].join("\n  ")));
  const listed = causes.map(({ code, text, remedy }) => ({ code, text, try: hints.in(remedy) }));
  printer.document("WhyResult", { isSo, verdict, causes: listed, facts });
}

export function addWhyCommand({ program, act }: CommandLine): void {
  const ask = (question: (evidence: Evidence) => Answer): Promise<void> =>
    act(async (context) => print(context, question(await gather(context))));
  const why = program
    .command("why")
    .summary("explain: no-leader, not-committed, slow, read-only")
    .description("Explains what is wrong, from what the nodes report and what they decided last.")
    .addHelpText("after", EXAMPLES)
    .action(() => act(() => why.outputHelp()));
  why
    .command("no-leader")
    .summary("what keeps an election from being won")
    .action(() => ask(whyNoLeader));
  why
    .command("not-committed")
    .summary("what an entry of the log waits for")
    .argument("<index>", "its index", wholeNumberArgument("index", 1, Number.MAX_SAFE_INTEGER))
    .action((index: number) => ask((evidence) => whyNotCommitted(evidence, index)));
  why
    .command("slow")
    .summary("where the time of a write goes")
    .action(() => ask((evidence) => whySlow(evidence, Date.now())));
  why
    .command("read-only")
    .summary("what keeps writes from being taken")
    .action(() => ask(whyReadOnly));
}
