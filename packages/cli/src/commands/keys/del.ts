import { type Keys, RequestError, type StoredRecord } from "@quorate/client/lib";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import { formerFields, recordFields } from "../../keys/record-json.ts";
import { RecordText } from "../../keys/record-text.ts";
import { deleteInParts } from "../../keys/delete-in-parts.ts";
import { requestKeys } from "../../target/request.ts";
import { addRangeArguments, keysOf, type RangeFlags } from "../../keys/range-argument.ts";
import { addIfRevision, type ConditionFlags, ifRevisionOf } from "../../keys/write-condition.ts";

const EXAMPLES = `
Examples:
  quorate del hello
  quorate del hello --if-rev 12        only if it was last modified at revision 12
  quorate del users/ --prefix          delete all matching keys atomically
  quorate del "" --prefix              delete every key
  quorate del hello --prev-kv          also print the deleted key and value

Deleting a missing key succeeds and prints "deleted 0". For a range, or with --prev-kv, the count
is printed as a bare number, as in etcdctl.
`;

interface DelFlags extends ConditionFlags, RangeFlags {
  readonly prevKv: boolean;
  readonly inParts: boolean;
}

async function del(
  context: CommandContext,
  [keyText, endText]: readonly [string, string | undefined],
  flags: DelFlags,
): Promise<void> {
  const named = keysOf(keyText, endText, flags);
  const ifRevision = ifRevisionOf(flags);
  if (named.kind === "range") {
    if (ifRevision === null) return deleteRange(context, named.keys, flags);
    throw new CommandError("usage", "--if-rev applies to a single key, not to a range");
  }
  const { keys: key } = named;
  const { prevKv } = flags;
  const { printer } = context;
  const result = await requestKeys(context, { isWrite: true }, (client) =>
    client.delete(key, { ifRevision, prevKv }),
  );
  const former = result.prevKv ?? null;
  if (prevKv) await printDeleted(printer, former === null ? [] : [former]);
  else printer.line(`deleted ${result.deleted ? 1 : 0}`);
  printer.document("DeleteResult", {
    key: jsonBytes(key),
    deleted: result.deleted,
    revision: jsonCount(result.revision),
    index: jsonCount(result.index),
    term: jsonCount(result.term),
    ...(prevKv ? { prevKv: formerFields(former) } : {}),
  });
}

async function deleteRange(
  context: CommandContext,
  keys: Keys,
  { prevKv, inParts }: DelFlags,
): Promise<void> {
  const { printer } = context;
  if (prevKv && inParts) {
    throw new CommandError("usage", "--prev-kv and --in-parts cannot be combined");
  }
  const result = await requestKeys(context, { isWrite: true }, async (client) => {
    if (inParts) return deleteInParts(client, keys);
    try {
      return await client.deleteRange(keys, { prevKv });
    } catch (error) {
      if (!(error instanceof RequestError) || error.code !== "tooLarge") throw error;
      throw new CommandError("failed", error.message, {
        try: [
          prevKv ? "leave out --prev-kv" : "add --in-parts   (deletes in batches, not atomically)",
        ],
        cause: error,
      });
    }
  });
  const { deleted, prevKvs, revision, index, term } = result;
  await printDeleted(printer, prevKvs, deleted);
  printer.document("DeleteRangeResult", {
    deleted,
    revision: jsonCount(revision),
    index: jsonCount(index),
    term: jsonCount(term),
    ...(prevKv ? { prevKvs: prevKvs.map((record) => recordFields(record)) } : {}),
  });
}

/** Prints the number of deleted keys, and their previous records if requested. */
async function printDeleted(
  printer: Printer,
  prevKvs: readonly StoredRecord[],
  deleted: number = prevKvs.length,
): Promise<void> {
  if (printer.format === "json") return;
  const text = new RecordText(printer);
  await text.line(String(deleted));
  await text.records(prevKvs);
  await text.end();
}

export function addDelCommand({ program, act }: CommandLine): void {
  const command = program
    .command("del")
    .summary("delete keys")
    .description("Deletes keys. Returns once a majority has the change on disk.");
  addIfRevision(addRangeArguments(command))
    .option("--prev-kv", "also print the deleted keys and values", false)
    .option("--in-parts", "delete in batches, not atomically; other writes run in between", false)
    .addHelpText("after", EXAMPLES)
    .action((key: string, rangeEnd: string | undefined, flags: DelFlags) =>
      act((context) => del(context, [key, rangeEnd], flags)),
    );
}
