import { reloadModule } from "@quorate/client/lib";
import type { MemberReload } from "@quorate/wire";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { judgeReload } from "../../cluster/reports/reload-report.ts";
import { sendRequest } from "../../target/request.ts";

/** A member gives up on a module that has not loaded after a minute. */
const RELOAD_TIMEOUT_MS = 75_000;

const EXAMPLES = `
Examples:
  quorate reload
  quorate reload -o json

First copy the new version over the module's file on every host: no code crosses the network.
If one member cannot load its file, none switches, and the exit code is 1. It is 8 if the others
have switched, but a member is down or runs another version. Needs the admin.
See docs/guides/state-machine.md.
`;

async function reload(context: CommandContext): Promise<void> {
  const { printer, options } = context;
  const members: readonly MemberReload[] = await sendRequest(
    context,
    { isWrite: true },
    async (client) => {
      // A quick read comes first, so that a cluster without a leader fails after the usual time.
      await client.auth.info();
      return await reloadModule(client, options.givenTimeoutMs ?? RELOAD_TIMEOUT_MS);
    },
  );
  const { lines, error } = judgeReload(members);
  for (const line of lines) printer.line(line);
  printer.printJsonDocument("ReloadResult", { members });
  if (error !== null) throw error;
}

export function addReloadCommand({ program, runAction }: CommandLine): void {
  program
    .command("reload")
    .summary("release a new version of the state machine")
    .description(
      "Makes every member load its state machine's file again, without a restart or an election.",
    )
    .addHelpText("after", EXAMPLES)
    .action(() => runAction(reload));
}
