import { watch } from "node:fs";
import { basename, dirname } from "node:path";
import { formatLogLine } from "@quorate/wire/text";

import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { LogTailer } from "../../local-cluster/folders/node-log.ts";
import { realPathOf } from "../../local-cluster/folders/state-directory.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import { SELECTOR_HELP } from "../../target/local-nodes.ts";
import { selectLocalNodes } from "./stop.ts";

const EXAMPLES = `
Examples:
  quorate logs                 the last lines from every node
  quorate logs n2 -n 1000
  quorate logs leader -f       follow new lines until Ctrl-C
  quorate logs n1 --raw | jq   the original JSON lines
`;

interface LogsOptions {
  readonly follow: boolean;
  readonly lines: number;
  readonly raw: boolean;
}

interface NodeLog {
  readonly id: string;
  readonly path: string;
  readonly reader: LogTailer;
}

/** An application may print any text, which would break a program that parses each line. */
function asJson(line: string): string {
  try {
    JSON.parse(line);
    if (line.startsWith("{")) return line;
  } catch {
    // It is wrapped below.
  }
  return JSON.stringify({ msg: line });
}

function printLine(context: CommandContext, line: string, prefix: string, isRaw: boolean): void {
  context.printer.bytes(`${prefix}${isRaw ? asJson(line) : formatLogLine(line)}\n`);
}

function nodeIdPrefix(context: CommandContext, log: NodeLog, logs: readonly NodeLog[]): string {
  return logs.length === 1 ? "" : `${context.printer.paint("strong", log.id)} `;
}

/** Prints new lines until Ctrl-C, which counts as success. */
function follow(context: CommandContext, logs: readonly NodeLog[], isRaw: boolean): Promise<void> {
  const signal = context.interrupts.enableGracefulStop();
  const printNew = (log: NodeLog): void => {
    const prefix = isRaw ? "" : nodeIdPrefix(context, log, logs);
    log.reader.readNew((line) => printLine(context, line, prefix, isRaw));
  };
  return new Promise((resolve) => {
    // Watch the folder, because rotation renames the log and starts a new file.
    const watchers = logs.map((log) => {
      const name = basename(log.path);
      return watch(dirname(log.path), (_event, changedFile) => {
        if (changedFile === null || changedFile === name) printNew(log);
      });
    });
    for (const log of logs) printNew(log);
    signal.addEventListener("abort", () => {
      for (const watcher of watchers) watcher.close();
      resolve();
    });
  });
}

function openLog(cluster: LocalCluster, id: string): NodeLog {
  const path = cluster.node(id).logPath;
  return { id, path, reader: new LogTailer(path) };
}

async function printLogs(
  context: CommandContext,
  selectors: readonly string[],
  options: LogsOptions,
): Promise<void> {
  const cluster = requireLocalCluster(context, "show");
  const selectorsOrAll = selectors.length === 0 ? ["all"] : selectors;
  const states = ["running", "paused", "down"] as const;
  const ids = await selectLocalNodes(context, cluster, selectorsOrAll, states);
  const isRaw = options.raw || context.printer.format === "json";
  const existingLogs = ids
    .map((id) => openLog(cluster, id))
    .filter((log) => realPathOf(log.path) !== null);
  for (const log of existingLogs) {
    const prefix = isRaw ? "" : nodeIdPrefix(context, log, existingLogs);
    for (const line of log.reader.readLastLines(options.lines)) {
      printLine(context, line, prefix, isRaw);
    }
  }
  if (options.follow) await follow(context, existingLogs, isRaw);
}

export function addLogsCommand({ program, runAction }: CommandLine): void {
  program
    .command("logs")
    .summary("print the logs of local nodes")
    .description(
      "Prints the last log lines of the given nodes, or of all nodes. Each node rotates its " +
        "log between two files of up to 8 MiB, node.log and node.log.1.",
    )
    .argument("[nodes...]", SELECTOR_HELP)
    .option("-f, --follow", "keep printing new lines until Ctrl-C", false)
    .option(
      "-n, --lines <count>",
      "number of lines per node",
      wholeNumberArgument("-n", 0, 1e6),
      100,
    )
    .option("--raw", "print the original JSON lines, and other text in the field msg", false)
    .addHelpText("after", EXAMPLES)
    .action((nodes: string[], options: LogsOptions) =>
      runAction((context) => printLogs(context, nodes, options)),
    );
}
