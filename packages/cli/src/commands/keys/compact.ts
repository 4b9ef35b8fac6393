import { RequestError } from "@quorate/client/lib";

import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonCount } from "../../output/json.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate compact 1200    revisions below 1200 can no longer be read or watched
`;

async function compact(context: CommandContext, compactRevision: number): Promise<void> {
  const { revision } = await sendRequest(context, { isWrite: true }, async (client) => {
    try {
      return await client.compact(compactRevision);
    } catch (error) {
      const isAlreadyCompacted = error instanceof RequestError && error.code === "compacted";
      if (!isAlreadyCompacted) throw error;
      const oldest = `the oldest readable revision is ${error.compactRevision}`;
      const what = `revision ${compactRevision} is already compacted: ${oldest}`;
      throw new CommandError("failed", what, { cause: error });
    }
  });
  context.printer.line(`compacted revision ${compactRevision}`);
  context.printer.printJsonDocument("CompactResult", {
    compactRevision: jsonCount(compactRevision),
    revision: jsonCount(revision),
  });
}

export function addCompactCommand({ program, runAction }: CommandLine): void {
  program
    .command("compact")
    .alias("compaction")
    .summary("discard the key history before a revision")
    .description("Discards the key history before a revision. Current values are always kept.")
    .argument(
      "<revision>",
      "the oldest revision to keep",
      wholeNumberArgument("revision", 0, Number.MAX_SAFE_INTEGER),
    )
    // etcdctl's --physical waits for the compaction to finish. Here it has always finished by the
    // time of the reply.
    .option("--physical", "no effect; accepted for compatibility with etcdctl", false)
    .addHelpText("after", EXAMPLES)
    .action((revision: number) => runAction((context) => compact(context, revision)));
}
