import assert from "node:assert/strict";
import { test } from "node:test";

import { errorLines, printError } from "../../src/commands/run-command-line.ts";
import { CommandError } from "../../src/shell/errors.ts";
import { Hints } from "../../src/shell/hints.ts";
import { painterFor } from "../../src/output/colors.ts";
import { jsonBytes, jsonCount, jsonDocument } from "../../src/output/json.ts";
import { type OutputFormat, Printer } from "../../src/output/printer.ts";
import { formatLogLine } from "@quorate/wire/text";

class TextCollector {
  readonly isTTY: boolean;
  text = "";

  constructor(isTTY: boolean) {
    this.isTTY = isTTY;
  }

  write(chunk: string | Uint8Array): void {
    this.text += typeof chunk === "string" ? chunk : Buffer.from(chunk).toString("utf8");
  }
}

function printerOn(isTTY: boolean, format: OutputFormat, quiet = false) {
  const stdout = new TextCollector(isTTY);
  const stderr = new TextCollector(isTTY);
  const environment = { NO_COLOR: "1" };
  const hints = new Hints("quorate", () => true);
  const fixed = { environment, hints, color: true, verbose: false, format, quiet };
  return { printer: new Printer({ stdout, stderr, ...fixed }), stdout, stderr };
}

const TABLE = {
  columns: [{ heading: "NODE" }, { heading: "TERM", align: "right" }, { heading: "NOTE" }],
  rows: [
    ["n1", "7", ""],
    ["node-2", "1024", "paused"],
  ],
} as const;

test("-o simple on a terminal: prints aligned columns with headings and right-aligned numbers", () => {
  const { printer, stdout } = printerOn(true, "simple");
  printer.table(TABLE);
  assert.equal(stdout.text, "NODE    TERM  NOTE\nn1         7\nnode-2  1024  paused\n");
});

test("-o simple in a pipe: prints tab-separated rows without headings, and keeps empty cells", () => {
  const { printer, stdout } = printerOn(false, "simple");
  printer.table(TABLE);
  assert.equal(stdout.text, "n1\t7\t\nnode-2\t1024\tpaused\n");
});

test("-o simple: a human-readable table keeps its headings when output is piped", () => {
  const { printer, stdout } = printerOn(false, "simple");
  printer.table(TABLE, "readable");
  assert.equal(stdout.text.split("\n")[0], "NODE    TERM  NOTE");
});

test("-o table: draws a table with ASCII borders", () => {
  const { printer, stdout } = printerOn(false, "table");
  printer.table(TABLE);
  assert.equal(
    stdout.text,
    [
      "+--------+------+--------+",
      "| NODE   | TERM | NOTE   |",
      "+--------+------+--------+",
      "| n1     |    7 |        |",
      "| node-2 | 1024 | paused |",
      "+--------+------+--------+",
      "",
    ].join("\n"),
  );
});

test("-o json: prints one document instead of lines and tables", () => {
  const { printer, stdout } = printerOn(false, "json");
  printer.line("OK");
  printer.table(TABLE);
  printer.printJsonDocument("PutResult", { revision: jsonCount(2 ** 53 - 1), created: true });
  assert.deepEqual(JSON.parse(stdout.text), {
    apiVersion: "quorate/v1",
    kind: "PutResult",
    revision: "9007199254740991",
    created: true,
  });
});

test("-o json: apiVersion and kind are the first fields", () => {
  assert.match(
    jsonDocument("X", { a: 1 }),
    /^\{\n {2}"apiVersion": "quorate\/v1",\n {2}"kind": "X"/u,
  );
});

test("-o json: bytes are printed as text if they are valid UTF-8, and as base64 otherwise", () => {
  assert.equal(jsonBytes(Buffer.from("grüße")), "grüße");
  assert.deepEqual(jsonBytes(Uint8Array.of(0xff, 0x00, 0x80)), { base64: "/wCA" });
  const view = new Uint8Array(Buffer.from("..abc..").buffer, 0, 0);
  assert.equal(jsonBytes(view), "");
});

test("terminal control characters are escaped in lines, tables, errors, JSON and logs", () => {
  const { printer, stdout, stderr } = printerOn(true, "simple");
  const wild = "a\u001b[2J\u009bb\u202e";
  const tame = "a\\x1b[2J\\x9bb\\u202e";
  printer.line(wild);
  printer.table({ columns: [{ heading: "X" }], rows: [[`${wild}\n`]] });
  assert.equal(stdout.text, `${tame}\nX\n${tame}\\n\n`);
  printer.note(wild);
  printError(printer, new CommandError("failed", wild, { why: [wild], try: [wild] }), 1);
  assert.equal(stderr.text, `${tame}\nerror: ${tame}\n  why:  ${tame}\n  try:  ${tame}\n`);

  const document = jsonDocument("X", { wild });
  assert.match(document, /^[\n\x20-\x7e]*$/u);
  assert.equal((JSON.parse(document) as { wild: string }).wild, wild);
  for (const line of [wild, JSON.stringify({ level: 30, time: 0, msg: wild, why: wild })]) {
    assert.match(formatLogLine(line), /^[\x20-\x7e]*$/u);
  }
});

test("the printer keeps its own colour codes while escaping other control characters", () => {
  const stdout = new TextCollector(true);
  const fixed = {
    hints: new Hints("quorate", () => true),
    color: true,
    verbose: false,
    quiet: false,
  };
  const environment = { TERM: "xterm" };
  const printer = new Printer({ stdout, stderr: stdout, environment, format: "simple", ...fixed });
  printer.line(`${printer.paint("good", "✓")} done\u0007`);
  assert.equal(stdout.text, "\u001b[38;5;28m✓\u001b[0m done\\x07\n");
});

test("--quiet suppresses messages and notes, but not tables", () => {
  const { printer, stdout, stderr } = printerOn(false, "simple", true);
  printer.line("Killed n2.");
  printer.note("waiting");
  printer.table(TABLE);
  assert.equal(stdout.text.split("\n").length, 3);
  assert.equal(stderr.text, "");
});

test("colours are used only on a capable terminal, and only if not disabled by NO_COLOR or a flag", () => {
  const tty = { isTTY: true };
  assert.notEqual(painterFor(tty, { TERM: "xterm" }, true)("bad", "x"), "x");
  assert.equal(painterFor({ isTTY: false }, { TERM: "xterm" }, true)("bad", "x"), "x");
  assert.equal(painterFor({}, { TERM: "xterm" }, true)("bad", "x"), "x");
  assert.equal(painterFor(tty, { TERM: "dumb" }, true)("bad", "x"), "x");
  assert.equal(painterFor(tty, { TERM: "vt100" }, true)("bad", "x"), "x");
  assert.equal(painterFor(tty, { TERM: "xterm", NO_COLOR: "1" }, true)("bad", "x"), "x");
  assert.notEqual(painterFor(tty, { TERM: "xterm", NO_COLOR: "" }, true)("bad", "x"), "x");
  assert.equal(painterFor(tty, { TERM: "xterm" }, false)("bad", "x"), "x");
});

const ERROR = new CommandError("notApplied", "no leader: 2 of 5 nodes answer", {
  why: ["n3 and n5 are down", "n4 is paused", "third", "a fourth is too many"],
  try: ["quorate start n3 n5", "quorate resume n4"],
});

test("errors: print a message, at most three reasons, and the commands to try", () => {
  assert.deepEqual(errorLines(ERROR, printerOn(false, "simple").printer), [
    "error: no leader: 2 of 5 nodes answer",
    "  why:  n3 and n5 are down",
    "        n4 is paused",
    "        third",
    "  try:  quorate start n3 n5",
    "        quorate resume n4",
  ]);
});

test("errors: with -o json, the message, reasons and remedies go to stderr as JSON", () => {
  const { printer, stdout, stderr } = printerOn(false, "json");
  printError(printer, ERROR, 5);
  assert.equal(stdout.text, "");
  assert.deepEqual(JSON.parse(stderr.text), {
    apiVersion: "quorate/v1",
    kind: "Error",
    code: "notApplied",
    exitCode: 5,
    what: "no leader: 2 of 5 nodes answer",
    why: ["n3 and n5 are down", "n4 is paused", "third"],
    try: ["quorate start n3 n5", "quorate resume n4"],
  });
});

test("logs: a JSON record is formatted as time, level, message and fields, and other lines are unchanged", () => {
  const record = {
    level: 40,
    time: 1_763_000_000_123,
    pid: 7,
    msg: "slow disk",
    term: 3,
    why: "a b",
  };
  assert.equal(
    formatLogLine(JSON.stringify(record)),
    '02:13:20.123 warn  slow disk term=3 why="a b"',
  );
  const stack = "failed: Error: a\nb\u001B\n    at app.ts:3:7";
  assert.equal(
    formatLogLine(JSON.stringify({ ...record, msg: stack })),
    '02:13:20.123 warn  failed: Error: a term=3 why="a b"\n  b\\x1b\n      at app.ts:3:7',
  );
  assert.equal(formatLogLine("    at main.ts:3:7"), "    at main.ts:3:7");
  assert.equal(formatLogLine("42"), "42");
  // An application may print JSON of its own.
  for (const line of ["[ 1, 2 ]", '{"a":1}', '{"level":"error","msg":{"code":7}}']) {
    assert.equal(formatLogLine(line), line);
  }
  assert.match(formatLogLine(JSON.stringify({ level: 30, time: "\u001B[31mx" })), /^[ -~]+ info/u);
});

test("progressDuring erases its progress text even if the work fails", async () => {
  const { printer, stderr } = printerOn(true, "simple");
  await assert.rejects(printer.progressDuring("reading", () => Promise.reject(new Error("no"))));
  assert.match(stderr.text, /^[^\n]*reading[^\n]*\r {9}\r$/u);
});

function printedOn(columns: number, print: (printer: Printer) => void): string[] {
  const { printer, stdout } = printerOn(true, "simple");
  Object.assign(stdout, { columns });
  print(printer);
  return stdout.text.trimEnd().split("\n");
}

test("a narrow terminal: prose is wrapped between words, but never within a command", () => {
  const text = "n3 is down for now: quorate start n3 --wait; then wait.   Undo: quorate heal";
  const wrapped = (columns: number) => printedOn(columns, (printer) => printer.prose(text));
  assert.deepEqual(wrapped(30), [
    "n3 is down for now:",
    "  quorate start n3 --wait;",
    "  then wait.",
    "  Undo: quorate heal",
  ]);
  assert.deepEqual([wrapped(text.length), wrapped(0)], [[text], [text]]);
  assert.deepEqual(
    printedOn(30, (printer) => printer.line(text)),
    [text],
  );
});

test("a narrow terminal: only the columns that may give way leave the table, the last one first", () => {
  const columns = [
    { heading: "NODE" },
    { heading: "SIZE", ifNarrow: "omitted" },
    { heading: "NOTE", ifNarrow: "belowRow" },
  ] as const;
  const rows = [
    ["n1", "7", ""],
    ["n2", "8", "is paused"],
  ];
  const fitted = (width: number) => printedOn(width, (printer) => printer.table({ columns, rows }));
  assert.deepEqual(fitted(21), ["NODE  SIZE  NOTE", "n1    7", "n2    8     is paused"]);
  assert.deepEqual(fitted(20), ["NODE  SIZE", "n1    7", "n2    8", "  is paused"]);
  assert.deepEqual(fitted(9), ["NODE", "n1", "n2", "  is", "  paused"]);
  assert.equal(printedOn(5, (printer) => printer.table(TABLE)).length, 3);
});
