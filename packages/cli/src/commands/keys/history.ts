import {
  type HistoryChange,
  type QuorateClient,
  RequestError,
  type StoredRecord,
} from "@quorate/client/lib";
import { startOfBytes, textOfBytes, visibleText } from "@quorate/wire/text";

import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatTime } from "../../input/parse-time.ts";
import type { KeySelection, RangeFlags } from "../../keys/range-argument.ts";
import { addRangeArguments, parseKeySelection } from "../../keys/range-argument.ts";
import { previousRecordFields, recordFields } from "../../keys/record-json.ts";
import { hexText } from "../../keys/record-printer.ts";
import { linesOfValue, valueDiff } from "../../keys/value-diff.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import type { TableColumn } from "../../output/table.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate history config                       who changed it, and when
  quorate history config --diff                what each change did to the value
  quorate history app/ --prefix --limit 20     the last 20 changes under app/
  quorate history app/ --prefix -o json | jq .user

Lists one change per line, newest first: revision, time, user, type, key and value. Control
characters are escaped, and a terminal shows only the start of a long value; -o json is exact.
Changes from before version 0.3 have no time or user. quorate status shows how far back the history
reaches. A key's current value is listed however old it is: such older values come last, in key order.
`;

interface HistoryFlags extends RangeFlags {
  readonly diff: boolean;
  readonly limit?: number;
}

const COLUMNS: readonly TableColumn[] = [
  { heading: "REVISION", align: "right" },
  { heading: "TIME" },
  { heading: "USER" },
  { heading: "TYPE" },
  { heading: "KEY" },
  { heading: "VALUE" },
];

/**
 * A long history is printed as several tables, to bound the memory used. A table ends when it
 * reaches either of these two limits.
 */
const TABLE_MAX_ROWS = 500;
const TABLE_MAX_CHARACTERS: number = 1024 * 1024;
const SHOWN_VALUE_BYTES = 80;

type Changes = AsyncIterable<HistoryChange>;
/** A key's record before a change. Null if the key did not exist. */
type PreviousRecord = StoredRecord | null | "compacted";

async function history(
  context: CommandContext,
  { keys, kind }: KeySelection,
  { diff, limit = 0 }: HistoryFlags,
): Promise<void> {
  const { printer } = context;
  await sendRequest(context, { isWrite: false }, async (client) => {
    const changes = client.history(keys, { limit });
    const count =
      diff || printer.format === "json"
        ? await printDiffsOrJson(printer, changes, diff ? client : null)
        : await printTables(printer, changes);
    const { compactRevision } = changes;
    const advice = kind === "range" ? "" : "; for all keys that begin with this one, add --prefix";
    if (count === 0) printer.note(`no changes found${advice}`);
    if (compactRevision <= 1 || (limit > 0 && count === limit)) return;
    printer.note(
      `before revision ${compactRevision}, the history is compacted to the last value of each key`,
    );
  });
}

async function printTables(printer: Printer, changes: Changes): Promise<number> {
  let rows: string[][] = [];
  let [count, characters] = [0, 0];
  const flush = (): void => {
    if (rows.length > 0) printer.table({ columns: COLUMNS, rows });
    [rows, characters] = [[], 0];
  };
  for await (const change of changes) {
    const isTruncated = printer.isTerminal && change.value.length > SHOWN_VALUE_BYTES;
    const value = displayBytes(
      printer,
      isTruncated ? startOfBytes(change.value, SHOWN_VALUE_BYTES) : change.value,
    );
    const row = [...changeCells(printer, change), isTruncated ? `${value}…` : value];
    rows.push(row);
    count += 1;
    characters += value.length + change.key.length;
    if (rows.length < TABLE_MAX_ROWS && characters < TABLE_MAX_CHARACTERS) continue;
    flush();
    // The empty write waits for stdout to drain, in case its reader is slow.
    await printer.writeAndDrain("");
  }
  flush();
  return count;
}

/**
 * Prints each change as a diff or a JSON entry, and returns their number.
 * @param client Used to read the previous values. Null if they are not wanted.
 */
async function printDiffsOrJson(
  printer: Printer,
  changes: Changes,
  client: QuorateClient | null,
): Promise<number> {
  let count = 0;
  const previousOf = client === null ? () => null : createPreviousRecordReader(client);
  for await (const change of changes) {
    count += 1;
    const previous = await previousOf(change);
    if (printer.format !== "json") {
      await printer.writeAndDrain(`${diffLines(printer, change, previous).join("\n")}\n`);
      continue;
    }
    const isPrevCompacted = previous === "compacted";
    await printer.printJsonLine("Change", {
      revision: jsonCount(change.revision),
      time: change.time?.toISOString() ?? null,
      user: change.user,
      type: change.type,
      ...(change.reason === undefined ? {} : { reason: change.reason }),
      kv: change.type === "put" ? recordFields(change) : { key: jsonBytes(change.key) },
      ...(client === null
        ? {}
        : { prevKv: previousRecordFields(isPrevCompacted ? null : previous), isPrevCompacted }),
    });
  }
  return count;
}

/**
 * Returns a function that, given a change, finds the key's record just before that change. The
 * function must be called with the newest change first.
 * The previous record is normally read at the previous revision. But one transaction can put a key
 * and then delete it, as part of an open-ended range. The record before such a delete comes from
 * the put, at the same revision.
 */
function createPreviousRecordReader(
  client: QuorateClient,
): (change: HistoryChange) => Promise<PreviousRecord> {
  let seenInRevision = { revision: 0, puts: new Set<string>() };
  return async ({ type, key, revision, version }) => {
    if (seenInRevision.revision !== revision) seenInRevision = { revision, puts: new Set() };
    if (type === "put") seenInRevision.puts.add(hexText(key));
    if (!seenInRevision.puts.has(hexText(key))) {
      const sameRevisionChanges = client.history(key, {
        fromRevision: revision,
        toRevision: revision,
      });
      for await (const change of sameRevisionChanges) if (change.type === "put") return change;
    }
    return version === 1 ? null : await recordAt(client, key, revision - 1);
  };
}

async function recordAt(
  client: QuorateClient,
  key: Uint8Array,
  revision: number,
): Promise<PreviousRecord> {
  try {
    return (await client.list(key, { revision })).kvs[0] ?? null;
  } catch (error) {
    if (error instanceof RequestError && error.code === "compacted") return "compacted";
    throw error;
  }
}

function diffLines(printer: Printer, change: HistoryChange, previous: PreviousRecord): string[] {
  const { paint } = printer;
  const heading = paint("strong", changeCells(printer, change).join("  "));
  const value = change.type === "put" ? change.value : null;
  if (previous === "compacted") {
    const lines = linesOfValue(printer, value).map((text) => `  ${visibleText(text)}`);
    return [heading, paint("dim", "(the previous value is compacted)"), ...lines];
  }
  return [heading, ...valueDiff(printer, previous?.value ?? null, value)];
}

function changeCells(
  printer: Printer,
  { revision, time, user, type, key, reason }: HistoryChange,
): string[] {
  const when = time === null ? "-" : formatTime(time);
  const who = user ?? (reason === undefined ? "-" : `(${reason})`);
  return [String(revision), when, visibleText(who), type, displayBytes(printer, key)];
}

function displayBytes({ isHex }: Printer, bytes: Uint8Array): string {
  return isHex ? hexText(bytes) : visibleText(textOfBytes(bytes));
}

export function addHistoryCommand({ program, runAction }: CommandLine): void {
  const command = program
    .command("history")
    .summary("list the changes to keys, with time and user")
    .description("Lists each change to a key or range: its revision, time, user and value.");
  addRangeArguments(command)
    .option("--diff", "show the lines that each change removed and added", false)
    .option(
      "--limit <n>",
      "list only the newest n changes",
      wholeNumberArgument("--limit", 0, Number.MAX_SAFE_INTEGER),
    )
    .addHelpText("after", EXAMPLES)
    .action((key: string, rangeEnd: string | undefined, flags: HistoryFlags) =>
      runAction((context) => history(context, parseKeySelection(key, rangeEnd, flags), flags)),
    );
}
