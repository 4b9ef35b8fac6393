import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { jsonBytes } from "../../output/json.ts";
import { RecordPrinter } from "../../keys/record-printer.ts";
import { addKeyBase64Option, parseKeyOrEmpty, type KeyFlags } from "../../keys/key-argument.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate ls                     every key
  quorate ls users/              the keys that begin with users/
  quorate ls -o json | jq .key   safe for binary keys and keys with newlines

All keys are read at one revision and streamed, so there is no limit on their number.
`;

async function ls(context: CommandContext, prefix: string, flags: KeyFlags): Promise<void> {
  const keys = { prefix: parseKeyOrEmpty(prefix, flags) };
  const { printer } = context;
  const text = new RecordPrinter(printer);
  await sendRequest(context, { isWrite: false }, async (client) => {
    for await (const { key } of client.range(keys, { keysOnly: true })) {
      if (printer.format === "json") await printer.printJsonLine("Key", { key: jsonBytes(key) });
      else await text.key(key);
    }
  });
  await text.end();
}

export function addLsCommand({ program, runAction }: CommandLine): void {
  const command = program
    .command("ls")
    .summary("list keys, one per line")
    .description("Lists the keys that begin with a prefix, or all keys if none is given.")
    .argument("[prefix]", "text, or any bytes", "");
  addKeyBase64Option(command)
    .addHelpText("after", EXAMPLES)
    .action((prefix: string, flags: KeyFlags) =>
      runAction((context) => ls(context, prefix, flags)),
    );
}
