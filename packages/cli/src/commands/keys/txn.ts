import { decodeLines } from "@quorate/wire/text";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { openInput } from "../../input/input-file.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import { previousRecordFields, recordFields } from "../../keys/record-json.ts";
import { RecordPrinter } from "../../keys/record-printer.ts";
import {
  type ParsedTxnStep,
  readTransaction,
  type TxnAnswer,
} from "../../keys/transaction-text.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate txn -i              prompt for each part
  quorate txn < sale.txt      read a file in etcdctl's format:

    mod("stock") > "0"
    value("state") = "open"

    put stock "8"
    put orders/7 paid

    get stock

There are three parts, each ended by an empty line: conditions, requests to run if all conditions
hold, and requests to run otherwise. A condition compares version, create, mod, value or lease
using =, !=, < or >. If the second part is empty, the third must end with its empty line.
Requests are get, put, del and incr, with their usual flags. Double quotes allow
escapes: "\\n", "\\xfc".

Exit code 7: a condition was false, and the failure requests were applied.
`;

interface TxnFlags {
  readonly interactive: boolean;
}

/** An executed request and its result. */
interface ExecutedStep {
  readonly step: ParsedTxnStep;
  readonly answer: TxnAnswer;
}

async function txn(
  context: CommandContext,
  file: string,
  { interactive }: TxnFlags,
): Promise<number> {
  const { printer, stdin } = context;
  const isInteractive = interactive || (file === "-" && stdin.isTTY === true);
  const transaction = await readTransaction(decodeLines(await openInput(context, file)), {
    showPrompt: (part) => (isInteractive ? printer.line(part) : undefined),
    mustReachEnd: !isInteractive,
  });
  if (transaction.success.length === 0 && transaction.failure.length > 0) {
    printer.note("there are no success requests: the requests run only if a condition is false");
  }
  const result = await sendRequest(context, { isWrite: true }, (client) => client.txn(transaction));
  const { succeeded, responses, revision, index, term } = result;
  const steps = succeeded ? transaction.success : transaction.failure;
  const executed = responses.flatMap((answer, at) => {
    const step = steps[at];
    return step === undefined ? [] : [{ step, answer }];
  });
  if (printer.format !== "json") await printAnswers(context, succeeded, executed);
  printer.printJsonDocument("TxnResult", {
    succeeded,
    revision: jsonCount(revision),
    index: jsonCount(index),
    term: jsonCount(term),
    responses: executed.map(answerFields),
  });
  return exitCodeOf(succeeded ? "done" : "conditionFalse");
}

async function printAnswers(
  { printer }: CommandContext,
  succeeded: boolean,
  executed: readonly ExecutedStep[],
): Promise<void> {
  const recordPrinter = new RecordPrinter(printer);
  await recordPrinter.line(succeeded ? "SUCCESS" : "FAILURE");
  for (const executedStep of executed) {
    await recordPrinter.line("");
    await printAnswer(recordPrinter, executedStep);
  }
  await recordPrinter.end();
}

async function printAnswer(
  recordPrinter: RecordPrinter,
  { step, answer }: ExecutedStep,
): Promise<void> {
  switch (answer.kind) {
    case "put":
      await recordPrinter.line("OK");
      await recordPrinter.records(answer.prevKv === null ? [] : [answer.prevKv]);
      break;
    case "increment":
      await recordPrinter.line(String(answer.value));
      break;
    case "deleteRange":
      await recordPrinter.line(String(answer.deleted));
      await recordPrinter.records(answer.prevKvs);
      break;
    case "range":
      if (hasRangeFlag(step, "countOnly")) await recordPrinter.line(String(answer.count));
      await recordPrinter.records(answer.kvs);
  }
}

function hasRangeFlag({ operation }: ParsedTxnStep, flag: "countOnly" | "keysOnly"): boolean {
  return operation.kind === "range" && operation[flag];
}

function answerFields({ step, answer }: ExecutedStep): JsonValue {
  switch (answer.kind) {
    case "put":
      return { kind: "put", prevKv: previousRecordFields(answer.prevKv) };
    case "increment":
      return { kind: "increment", value: jsonCount(answer.value), created: answer.created };
    case "deleteRange": {
      const { kind, deleted, prevKvs } = answer;
      return { kind, deleted, prevKvs: prevKvs.map((record) => recordFields(record)) };
    }
    case "range": {
      const { kind, count, more, kvs } = answer;
      const keysOnly = hasRangeFlag(step, "keysOnly");
      return { kind, count, more, kvs: kvs.map((record) => recordFields(record, { keysOnly })) };
    }
  }
}

export function addTxnCommand({ program, runAction }: CommandLine): void {
  program
    .command("txn")
    .summary("run several requests as one transaction")
    .description("Checks conditions, then applies one of two lists of requests, all atomically.")
    .argument("[file]", "file with the transaction, or - for standard input", "-")
    .option("-i, --interactive", "prompt for each part", false)
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: TxnFlags) => runAction((context) => txn(context, file, flags)));
}
