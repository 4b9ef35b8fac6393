/** The text of docs/reference/commands.md, from the definitions that `quorate --help` prints. */
import { EXIT_CODES } from "../../packages/cli/src/shell/exit-codes.ts";
import { type Command, commandProgram } from "./command-program.ts";

/** Placeholders, flags and shell strings in a description, unless they are already marked as code. */
const CODE = /`[^`]+`|<\w+>|(?<![\w-])--[a-z][a-z\d-]*|\$'[^']*'|(?:\\x\w\w)+/gu;
/** An argument or flag that means the same in this many commands is explained once, at the top. */
const COMMON_MIN = 3;

export async function commandsPage(): Promise<string> {
  const program = await commandProgram();
  const groups = [...Map.groupBy(subcommandsOf(program), (command) => command.helpGroup())].map(
    ([heading, commands]) => ({ title: heading.replace(/(?: \(.*)?:$/u, ""), commands }),
  );
  const common = commonItems(program);
  const link = (command: Command): string => `[${command.name()}](#quorate-${command.name()})`;
  return `# Commands

This page lists every command of \`quorate\`. \`quorate COMMAND --help\` adds examples.
[Text and numbers](text.md) describes how to type keys, values and durations, and
[configuration](configuration.md) has the daemon's settings and the environment variables.

${groups.map(({ title, commands }) => `- **${title}:** ${commands.map(link).join(", ")}`).join("\n")}

## Shared flags

${[...helpLines(program).values()].join("\n")}

## Common arguments and flags

Each command's section begins with its arguments, and with those of its flags that are explained here or
under an earlier subcommand. Its other flags follow.

${common.join("\n")}

## Choosing nodes and credentials

A command takes its nodes from the first of these that names any: \`--endpoints\`, \`--name\`,
\`--config\`, \`--credentials\`, \`QUORATE_ENDPOINTS\`, \`QUORATE_CONFIG\`, \`QUORATE_CREDENTIALS\`, the
local cluster, \`127.0.0.1:7001\`. Commands for local processes, such as \`kill\`, \`down\` and
\`up --fresh\`, refuse if those nodes include no address of the local cluster.

It takes its [credentials](client.md#credentials) from the first of these: \`--credentials\`, the
\`cluster-key\` of \`--config\`, \`QUORATE_CREDENTIALS\`, the \`cluster-key\` of \`QUORATE_CONFIG\`, the key
of a local cluster from \`quorate up --secure\`. A cluster key makes it the admin. \`QUORATE_CREDENTIALS\`
is ignored if \`--name\` or \`--config\` names another cluster, and by commands that start and stop local
processes. With \`--user\`, the credentials or the \`tls-ca\` of \`--config\` only verify the nodes, and the
password identifies the user. \`--verbose\` shows both choices.

## Exit codes

| code | meaning |
| -: | - |
${Object.values(EXIT_CODES)
  .map(({ code, meaning }) => `| ${code} | ${meaning} |`)
  .join("\n")}

${groups.flatMap(({ title, commands }) => [`## ${title}`, ...commands.map((one) => formatSection(one, "quorate", new Set(common)))]).join("\n\n")}`;
}

/** The lines that several commands share, at most one for each term. */
function commonItems(program: Command): string[] {
  const itemsBelow = (command: Command): [string, string][] => [
    ...helpLines(command),
    ...subcommandsOf(command).flatMap(itemsBelow),
  ];
  const commands = subcommandsOf(program).map(itemsBelow);
  const countCommandsWith = (line: string): number =>
    commands.filter((items) => items.some(([, other]) => other === line)).length;
  const common = new Map(
    commands.flat().filter(([, line]) => countCommandsWith(line) >= COMMON_MIN),
  );
  return [...common.values()].sort();
}

/**
 * A command's heading, purpose, arguments and flags, followed by those of its subcommands.
 * @param shown the lines that the reader has met, which are not repeated.
 */
function formatSection(command: Command, parent: string, shown: Set<string>): string {
  const path = `${parent} ${command.name()}`;
  const summary = command.summary().replace(/^./u, (first) => first.toUpperCase());
  const purpose = command.description() === "" ? `${summary}.` : command.description();
  const aliases = command.aliases().map((alias) => ` Alias: \`${alias}\`.`);
  let usage = command.usage().replace(/^\[options\] ?(?:\[command\])?/u, "");
  const lines: string[] = [];
  for (const [term, line] of helpLines(command)) {
    if (!shown.has(line)) lines.push(line);
    else if (term.startsWith("-")) usage = `${usage} [${term.replace(/^-\w, /u, "")}]`.trim();
    shown.add(line);
  }
  return [
    `${command.parent?.parent === null ? "###" : "####"} ${path}`,
    `${usage === "" ? "" : `\`${usage}\`: `}${markCode(purpose)}${aliases.join("")}`,
    lines.join("\n"),
    ...subcommandsOf(command).map((child) => formatSection(child, path, shown)),
  ].join("\n\n");
}

/** Leaves out the hidden ones, and the `help` that commander adds to a group. */
function subcommandsOf(command: Command): Command[] {
  const visible = command.createHelp().visibleCommands(command);
  return command.commands.filter((child) => visible.includes(child));
}

/** The line that explains each argument and flag. */
function helpLines(command: Command): Map<string, string> {
  const help = command.createHelp();
  const items = new Map([
    ...command.registeredArguments
      .filter(({ description }) => description !== "")
      .map((argument) => [argument.name(), help.argumentDescription(argument)] as const),
    ...command.options
      .filter(({ hidden }) => !hidden)
      .map((option) => [option.flags, help.optionDescription(option)] as const),
  ]);
  for (const [term, text] of items) {
    items.set(
      term,
      `- \`${term}\`: ${markCode(text.replace(' (default: "")', "").replaceAll('"', ""))}`,
    );
  }
  return items;
}

function markCode(text: string): string {
  return text.replaceAll(CODE, (code) => (code.startsWith("`") ? code : `\`${code}\``));
}
