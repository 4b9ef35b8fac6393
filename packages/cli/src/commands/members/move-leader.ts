import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { jsonCount } from "../../output/json.ts";
import { sendRequest } from "../../target/request.ts";
import { MEMBER_HELP, resolveMember } from "../../target/observed-cluster.ts";

const EXAMPLES = `
Examples:
  quorate move-leader         to the most up-to-date follower
  quorate move-leader n3      also succeeds if n3 leads already
`;

async function moveLeader(context: CommandContext, target: string | undefined): Promise<void> {
  const id = target === undefined ? null : await resolveMember(context, target);
  const began = performance.now();
  const moved = await sendRequest(context, { isWrite: true }, (client) => client.moveLeader(id));
  const took = formatDuration(performance.now() - began);
  context.printer.line(`✓ ${moved.leaderId} leads term ${moved.term} after ${took}.`);
  context.printer.printJsonDocument("MoveLeaderResult", {
    leader: moved.leaderId,
    term: jsonCount(moved.term),
  });
}

export function addMoveLeaderCommand({ program, runAction }: CommandLine): void {
  program
    .command("move-leader")
    .summary("transfer leadership to another node")
    .description("Transfers leadership to a node, by default the most up-to-date follower.")
    .argument("[node]", `the new leader: ${MEMBER_HELP}`)
    .addHelpText("after", EXAMPLES)
    .action((node: string | undefined) => runAction((context) => moveLeader(context, node)));
}
