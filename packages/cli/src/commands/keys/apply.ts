import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { exactBytes } from "../../keys/key-argument.ts";
import { RecordText } from "../../keys/record-text.ts";
import { jsonBytes } from "../../output/json.ts";
import { requestKeys } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate apply "transfer ann bob 30"    after quorate up --app ledger.ts
`;

async function apply(context: CommandContext, commandText: string): Promise<void> {
  const command = exactBytes(commandText, "command");
  const reply = await requestKeys(context, { isWrite: true }, (client) => client.apply(command));
  const { printer } = context;
  if (printer.format !== "json") {
    const text = new RecordText(printer);
    await text.value(reply);
    await text.end();
  }
  printer.document("ApplyResult", { reply: jsonBytes(reply) });
}

export function addApplyCommand({ program, act }: CommandLine): void {
  program
    .command("apply")
    .summary("send a command to your own state machine")
    .description("Sends a command to the state machine that the nodes run, and prints its reply.")
    .argument("<command>", "text, or any bytes")
    .addHelpText("after", EXAMPLES)
    .action((command: string) => act((context) => apply(context, command)));
}
