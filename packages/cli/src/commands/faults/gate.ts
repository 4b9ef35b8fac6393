import type { Gate, GatedMessage } from "@quorate/wire";
import { GATED_CLIENT_MESSAGES, GATED_PEER_MESSAGES } from "@quorate/wire";
import { Argument } from "commander";

import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { injectFaults, faultDurationOption } from "./fault-request.ts";
import {
  MEMBER_HELP,
  observeTargetWithFaults,
  resolveMembers,
} from "../../target/observed-cluster.ts";

const INTERCEPTABLE_MESSAGES = [...GATED_PEER_MESSAGES, ...GATED_CLIENT_MESSAGES];

const EXAMPLES = `
Examples:
  quorate gate n1 crash --send AppendEntriesReply --index 7   after storing entry 7, before replying
  quorate gate leader crash --send PutReply                   after committing a put, before replying
  quorate gate leader drop --send AppendEntries --peer n3
  quorate gate n2 hold --receive RequestVote --for 5s

Held messages are released when the gate ends. Undo: quorate heal; after a crash: quorate start
`;

interface GateFlags {
  readonly send?: GatedMessage;
  readonly receive?: GatedMessage;
  readonly peer?: string;
  readonly index?: number;
  readonly commit?: number;
  readonly term?: number;
  readonly for: number;
}

function parseMessageType(text: string): GatedMessage {
  const normalizedText = text.toLowerCase().replaceAll(/[-_\s]/gu, "");
  const message = INTERCEPTABLE_MESSAGES.find((known) => known.toLowerCase() === normalizedText);
  if (message !== undefined) return message;
  throw new CommandError("usage", `"${text}" is not a message type that a gate can intercept`, {
    why: [`messages: ${INTERCEPTABLE_MESSAGES.join(", ")}`],
  });
}

/**
 * Installs a gate on the node `nodeName`. A gate is an injected fault that intercepts one type of
 * message, and delays it, drops it or crashes the node.
 */
async function installGate(
  context: CommandContext,
  nodeName: string,
  action: Gate["action"],
  flags: GateFlags,
): Promise<void> {
  const { send, receive, index = null, commit = null, term = null } = flags;
  const message = send ?? receive;
  if (message === undefined || (send !== undefined && receive !== undefined)) {
    throw new CommandError("usage", "gate takes exactly one of --send and --receive", {
      try: ["quorate gate --help"],
    });
  }
  const observedCluster = await observeTargetWithFaults(context);
  const names = flags.peer === undefined ? [nodeName] : [nodeName, flags.peer];
  const [id = "", peer = null] = resolveMembers(names, observedCluster);
  const direction = send === undefined ? "from" : "to";
  const fault: Gate = { kind: "gate", action, direction, message, peer, index, commit, term };
  await injectFaults(observedCluster, [{ id, fault }], flags.for);
}

export function addGateCommand({ program, runAction }: CommandLine): void {
  const positiveIntegerParser = (name: string) =>
    wholeNumberArgument(name, 1, Number.MAX_SAFE_INTEGER);
  program
    .command("gate")
    .summary("hold or drop messages, or crash when one passes")
    .description(`Intercepts a node's messages of one type: ${INTERCEPTABLE_MESSAGES.join(", ")}.`)
    .argument("<node>", MEMBER_HELP)
    .addArgument(
      new Argument("<action>", "what to do with a matching message").choices([
        "hold",
        "drop",
        "crash",
      ]),
    )
    .option(
      "--send <message>",
      "intercept this message just before the node sends it",
      parseMessageType,
    )
    .option(
      "--receive <message>",
      "intercept this message just before the node handles it",
      parseMessageType,
    )
    .option("--peer <node>", "only to or from this node, leader or follower")
    .option(
      "--index <n>",
      "only if it carries or acknowledges this entry, or a later one",
      positiveIntegerParser("--index"),
    )
    .option(
      "--commit <n>",
      "only if it reports this entry as committed",
      positiveIntegerParser("--commit"),
    )
    .option("--term <n>", "only in this term or a later one", positiveIntegerParser("--term"))
    .addOption(faultDurationOption("fault"))
    .addHelpText("after", EXAMPLES)
    .action((node: string, action: Gate["action"], flags: GateFlags) =>
      runAction((context) => installGate(context, node, action, flags)),
    );
}
