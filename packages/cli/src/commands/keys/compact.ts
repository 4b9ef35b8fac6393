import { RequestError } from "@quorate/wire/client";

import type { CommandLine } from "../../shell/command-line.ts";
import { wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonCount } from "../../output/json.ts";
import { requestKeys } from "./keys.ts";

const EXAMPLES = `
Examples:
  quorate compact 1200    revisions below 1200 cannot be read or watched any more
`;

async function compact(context: CommandContext, compactRevision: number): Promise<void> {
  const { revision } = await requestKeys(context, { isWrite: true }, async (client) => {
    try {
      return await client.compact(compactRevision);
    } catch (error) {
      const isDone = error instanceof RequestError && error.code === "compacted";
      if (!isDone) throw error;
      const oldest = `the oldest that can be read is ${error.compactRevision}`;
      const what = `revision ${compactRevision} is compacted already: ${oldest}`;
      throw new CommandError("failed", what, { cause: error });
    }
  });
  context.printer.line(`compacted revision ${compactRevision}`);
  context.printer.document("CompactResult", {
    compactRevision: jsonCount(compactRevision),
    revision: jsonCount(revision),
  });
}

export function addCompactCommand({ program, act }: CommandLine): void {
  program
    .command("compact")
    .alias("compaction")
    .summary("forget what keys held before a revision")
    .description("Forgets what keys held before a revision. What they hold now always stays.")
    .argument(
      "<revision>",
      "becomes the oldest that can be read",
      wholeNumberArgument("revision", 0, Number.MAX_SAFE_INTEGER),
    )
    // Quorate has nothing to do later: the answer always means that it is done.
    .option("--physical", "accepted for etcdctl's sake", false)
    .addHelpText("after", EXAMPLES)
    .action((revision: number) => act((context) => compact(context, revision)));
}
