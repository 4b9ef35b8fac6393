/** Prints a typed state machine's state or timers, a page at a time. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { inflateRawSync } from "node:zlib";
import { type QuorateClient, readListingPage } from "@quorate/client/lib";
import { readCallInput, readCallName, type ReadListingRequest } from "@quorate/wire";
import { startOfText, visibleText } from "@quorate/wire/text";

import { formatTime } from "../input/parse-time.ts";
import { escapeTerminalControls, jsonCount, jsonDocument, type JsonValue } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";
import { CommandError } from "../shell/errors.ts";
import { toJson } from "./application-call.ts";

const POLL_MS = 25;
const SHOWN_ARGUMENT_LENGTH = 80;
const COLUMNS = [
  { heading: "DUE" },
  { heading: "ID" },
  { heading: "COMMAND" },
  { heading: "ARGUMENT" },
  { heading: "FAILURES", align: "right" },
  { heading: "LAST ERROR", ifNarrow: "belowRow" },
] as const;

interface ListedTimer {
  readonly id: string;
  readonly atMs: number;
  /** In base64. */
  readonly call: string;
  readonly failures: number;
  readonly lastError: string | null;
}

async function* readText(
  client: QuorateClient,
  printer: Printer,
  selection: Pick<ReadListingRequest, "subject" | "selector">,
): AsyncGenerator<string> {
  const [listingId, decoder] = [randomUUID(), new TextDecoder("utf8", { ignoreBOM: true })];
  const readPage = async (pageNumber: number) => {
    for (; ; await sleep(POLL_MS)) {
      const { page, isLast, notFound } = await readListingPage(client, {
        ...selection,
        listingId,
        pageNumber,
      });
      if (notFound !== null) throw new CommandError("notFound", visibleText(notFound));
      if (page !== null) return { page, isLast };
    }
  };
  let reply = await printer.progressDuring("the leader is reading the state", () => readPage(0));
  for (let pageNumber = 1; ; reply = await readPage(pageNumber++)) {
    yield decoder.decode(inflateRawSync(reply.page), { stream: true });
    if (reply.isLast) return;
  }
}

export async function printState(
  client: QuorateClient,
  printer: Printer,
  path: string,
): Promise<void> {
  let [head, tail] = ["", "\n"];
  if (printer.format === "json") {
    const document = jsonDocument("MachineState", { path, state: null });
    const at = document.lastIndexOf("null");
    [head, tail] = [document.slice(0, at), document.slice(at + "null".length)];
  }
  for await (const text of readText(client, printer, { subject: "state", selector: path })) {
    const indented = printer.format === "json" ? text.replaceAll("\n", "\n  ") : text;
    await printer.writeAndDrain(head + escapeTerminalControls(indented));
    head = "";
  }
  printer.bytes(tail);
}

export async function printTimers(
  client: QuorateClient,
  printer: Printer,
  prefix: string,
): Promise<void> {
  let [rest, count] = ["", 0];
  for await (const text of readText(client, printer, { subject: "timers", selector: prefix })) {
    const lines = text.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    count += lines.length;
    const rows: string[][] = [];
    for (const line of lines) {
      const { id, atMs, call, failures, lastError } = JSON.parse(line) as ListedTimer;
      const bytes = Buffer.from(call, "base64");
      const command = readCallName(bytes);
      const argument = toJson(readCallInput(bytes, command));
      if (printer.format === "json") {
        const value = JSON.parse(argument ?? "null") as JsonValue;
        const fields = {
          id,
          atMs,
          command,
          argument: value,
          failures: jsonCount(failures),
          lastError,
        };
        await printer.printJsonLine("Timer", fields);
        continue;
      }
      const cells = [
        formatDue(atMs),
        id,
        command,
        shorten(printer, argument ?? "-"),
        String(failures),
        lastError ?? "-",
      ];
      rows.push(cells.map(visibleText));
    }
    if (rows.length > 0) printer.table({ columns: COLUMNS, rows });
    // The empty write waits for a slow reader.
    await printer.writeAndDrain("");
  }
  if (count === 0) {
    printer.note(prefix === "" ? "no timer is set" : `no timer's id begins with ${prefix}`);
  }
}

/** A timer may be set for a time that no Date can hold. */
function formatDue(atMs: number): string {
  return atMs < 8e15 ? formatTime(new Date(atMs)) : String(atMs);
}

function shorten({ isTerminal }: Printer, text: string): string {
  const isLong = isTerminal && text.length > SHOWN_ARGUMENT_LENGTH;
  return isLong ? `${startOfText(text, SHOWN_ARGUMENT_LENGTH)}…` : text;
}
