/** Writes docs/reference/configuration.md out of the code that reads flags, files and the environment. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { ConfigError } from "../../packages/node/src/config/config-error.ts";
import { parseNodeConfig } from "../../packages/node/src/config/node-config.ts";
import { SETTINGS } from "../../packages/node/src/config/settings.ts";
import { type Command, commandProgram } from "./command-program.ts";
import { listSources } from "./sources.ts";

const PAGE = "docs/reference/configuration.md";

type Row = readonly string[];

/** What the variables mean. Which ones there are, the sources say. */
const VARIABLES: Readonly<Record<string, string>> = {
  COLORTERM: "set to anything: the dashboard uses 256 colours",
  COLUMNS: "the width of `quorate dash --once` where it does not print to a terminal (default 80)",
  HOME: "where `.local/state` is, if `XDG_STATE_HOME` is not set",
  INK_SCREEN_READER: "`true`: the dashboard prints lines of text, the same as `--plain`",
  LANG: "like `LC_ALL`, if neither `LC_ALL` nor `LC_CTYPE` is set",
  LC_ALL: "a locale other than UTF-8: the dashboard draws with ASCII characters only",
  LC_CTYPE: "like `LC_ALL`, if that is not set",
  NO_COLOR: "set to anything: the same as `--no-color`",
  PATH: "decides whether hints begin with `quorate` or with `npx quorate`",
  QUORATE_CLUSTER: "the same as `--name`",
  QUORATE_ENDPOINTS: "the same as `--endpoints`; the flag `--name` wins over it",
  QUORATE_OUTPUT: "the same as `--output`",
  QUORATE_TIMEOUT: "the same as `--timeout`",
  TERM: "`dumb`: no colours. A name with `256` in it: the dashboard uses 256 colours",
  XDG_RUNTIME_DIR:
    "where `quorated` puts the lock of a data directory whose path is too long for it",
  XDG_STATE_HOME: "local clusters are in its folder `quorate` (default `~/.local/state`)",
};
const PROGRAMS = /^packages\/(?:cli|node)\/src\/(?!testing\/)/u;
const VARIABLE = /\benv(?:ironment)?\["(?<read>[A-Z_]+)"\](?! = )|"(?<own>QUORATE_[A-Z]+)"/gu;
/** The dashboard sets it for the libraries that it loads. */
const OWN_VARIABLE = "NODE_ENV";

/** What is wrong with the page: nothing, if the code would write it as it is. */
export async function checkConfigurationPage(): Promise<string> {
  const isCurrent = readFileSync(PAGE, "utf8") === (await configurationPage());
  return isCurrent ? "" : `${PAGE} is outdated: npm run fix writes it anew`;
}

export async function writeConfigurationPage(): Promise<string> {
  writeFileSync(PAGE, await configurationPage());
  return "";
}

async function configurationPage(): Promise<string> {
  const program = await commandProgram();
  const text = `<!-- Written by scripts/verify/configuration-page.ts from the code: npm run fix -->

# Configuration

Every setting of the daemon \`quorated\`, every flag of the command \`quorate\`, and every environment
variable that they read. How durations, numbers and lists are written: [text.md](text.md).

## The daemon

Each setting is a flag (\`--log-level warn\`) and a key of the JSON file that \`--config FILE\` names
(\`"log-level": "warn"\`). A flag wins over the file. In the file, switches are \`true\` or \`false\`, and
\`initial-cluster\` may be an object: \`{"n1": "10.0.0.1:7001"}\`.

${table(["setting", "value", "default", "meaning"], settingRows())}

An election timeout is drawn anew each time, from \`election-timeout-ms\` up to twice as much. Give all
members the same times. A snapshot is taken when the log has grown by \`snapshot-log-bytes\` or by a
quarter of the last snapshot, whichever is more ([large values count later](data-directory.md#limits)).

\`lease-reads\` stays correct only while no member's clock runs more than a tenth faster than another's
and no machine is suspended. Three more flags have no key: \`--config FILE\`, \`--version\`, \`--help\`.

## The command

These flags go with every command:

${table(["flag", "default", "meaning"], flagRows(program))}

These belong to the commands that are named:

${table(["command", "flag", "default", "meaning"], commandRows(program))}

## Environment variables

A flag wins over its variable. A variable that is set to nothing counts as not set.

${table(["variable", "meaning"], await variableRows())}
`;
  const formatter = ["--stdin-filepath", PAGE];
  return execFileSync("node_modules/.bin/oxfmt", formatter, { input: text, encoding: "utf8" });
}

function settingRows(): Row[] {
  const required = missingSettings();
  return Object.entries(SETTINGS).map(([key, { placeholder, description, parse }]) => {
    const refused = parse(undefined);
    const expected =
      refused.kind === "fault" ? refused.problem.replace(/^nothing is not /u, "") : "";
    const [meaning, standard] = splitDefault(description);
    if (placeholder === null) return [code(key), "switch", "off", meaning];
    return [code(key), expected, required.includes(key) ? "required" : standard, meaning];
  });
}

function missingSettings(): string[] {
  try {
    parseNodeConfig({});
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.faults.map(({ key }) => key);
  }
}

function flagRows(command: Command): Row[] {
  return command.options.map((option) => {
    const { flags, defaultValue, defaultValueDescription, description, argChoices } = option;
    const [meaning, standard] = splitDefault(description);
    const isValue = typeof defaultValue === "string" || typeof defaultValue === "number";
    const choices = argChoices === undefined ? "" : ` (${argChoices.join(", ")})`;
    const shown = defaultValueDescription ?? (isValue ? String(defaultValue) : standard);
    return [code(flags), shown, `${meaning}${choices}`];
  });
}

/** One row for each flag, with all commands that have it alike. */
function commandRows(program: Command): Row[] {
  const owners = new Map<string, { readonly row: Row; readonly commands: string[] }>();
  const add = (command: Command, path: readonly string[]): void => {
    for (const row of path.length === 0 ? [] : flagRows(command)) {
      const known = owners.get(row.join("|"))?.commands ?? [];
      owners.set(row.join("|"), { row, commands: [...known, code(path.join(" "))] });
    }
    for (const child of command.commands) add(child, [...path, child.name()]);
  };
  add(program, []);
  return [...owners.values()].map(({ row, commands }) => [commands.join(", "), ...row]);
}

/** Parts "how often (default 50)" into the two. */
function splitDefault(description: string): [meaning: string, standard: string] {
  const match = /^(?<meaning>.*) \(default:? (?<standard>[^)]*)\)$/u.exec(description);
  return [match?.groups?.["meaning"] ?? description, match?.groups?.["standard"] ?? ""];
}

async function variableRows(): Promise<Row[]> {
  const names = new Set<string>();
  for (const file of (await listSources()).filter((name) => PROGRAMS.test(name))) {
    for (const { groups } of readFileSync(file, "utf8").matchAll(VARIABLE)) {
      names.add(groups?.["read"] ?? groups?.["own"] ?? "");
    }
  }
  names.delete(OWN_VARIABLE);
  const described = Object.entries(VARIABLES);
  // Fails with the names that are missing there, or that nothing reads any more.
  assert.deepEqual([...names].sort(), described.map(([name]) => name).sort());
  return described.map(([name, meaning]) => [code(name), meaning]);
}

function code(text: string): string {
  return `\`${text}\``;
}

function table(head: Row, rows: readonly Row[]): string {
  const lines = [head, head.map(() => "-"), ...rows];
  return lines.map((row) => `| ${row.join(" | ")} |`).join("\n");
}
