import { SOFTWARE_VERSION } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { parseWholeNumber } from "@quorate/wire/text";
import { Command, CommanderError, Help, Option } from "commander";

import { accessFlags, fileArgument } from "./access-flags.ts";
import type { CommandContext, FileOption, GlobalOptions, Surroundings } from "./context.ts";
import { parseDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import { printError } from "../output/error-report.ts";
import { sameAsInEtcdctl } from "../commands/etcdctl-words.ts";
import { environmentValue } from "./environment-value.ts";
import { exitCodeOf } from "../shell/exit-codes.ts";
import { Hints } from "../shell/hints.ts";
import { passwordOf } from "./password.ts";
import { withOwnConnections } from "../connection/connection-settings.ts";
import { checkClusterName } from "../local-cluster/folders/cluster-file.ts";
import type { Environment } from "../shell/environment.ts";
import { stateRootOf } from "../local-cluster/folders/state-directory.ts";
import type { OutputFormat } from "../output/printer.ts";
import { OUTPUT_FORMATS, Printer } from "../output/printer.ts";
import { explainDenial } from "../connection/denial.ts";
import { CLUSTER_NAME_DEFAULT, parseEndpoints } from "../target/resolve-target.ts";

/** What a command needs to register itself. */
export interface CommandLine {
  readonly program: Command;
  /** The raw arguments, including any `--`. */
  readonly args: readonly string[];
  readonly surroundings: Surroundings;
  /** Runs a command's body with its context. The body returns the exit code, or nothing for 0. */
  readonly act: (body: (context: CommandContext) => Promise<number | void> | void) => Promise<void>;
}

interface RawGlobalOptions {
  readonly endpoints?: readonly string[];
  readonly name?: string;
  readonly credentials?: string;
  readonly config?: string;
  readonly user?: string;
  readonly timeout: number;
  readonly output: OutputFormat;
  readonly hex: boolean;
  readonly color: boolean;
  readonly quiet: boolean;
  readonly verbose: boolean;
}

/** Parses a duration for commander, in ms. */
export function durationArgument(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs !== null) return durationMs;
  const isAmbiguous = /\d,\d/u.test(text);
  throw new CommandError("usage", `"${text}" is not a duration`, {
    why: [
      "a duration is a number and a unit, at most 24h",
      ...(isAmbiguous
        ? ["a comma before three digits is ambiguous: thousands separator or decimal mark"]
        : []),
    ],
    try: ["500ms", "5s", "1.5m"],
  });
}

/** Parses a timeout, which must be above 0. */
function timeoutArgument(text: string): number {
  const durationMs = durationArgument(text);
  if (durationMs > 0) return durationMs;
  throw new CommandError("usage", `"${text}" is too short: a timeout must be above 0`, {
    try: ["500ms", "5s"],
  });
}

/** Returns a commander parser for whole numbers. `max` is at most 2^53 - 1. */
export function wholeNumberArgument(name: string, min: number, max: number) {
  return (text: string): number => {
    const value = parseWholeNumber(text);
    if (value !== null && value >= min && value <= max) return value;
    const isAmbiguous = /\d[., ]\d/u.test(text);
    throw new CommandError(
      "usage",
      `${name}: "${text}" is not a whole number from ${min} to ${max}`,
      isAmbiguous ? { why: ["the only digit separator is _: 1000 or 1_000"] } : {},
    );
  };
}

function outputArgument(text: string): OutputFormat {
  const format = OUTPUT_FORMATS.find((known) => known === text);
  if (format !== undefined) return format;
  throw new CommandError("usage", `"${text}" is not an output format`, {
    try: OUTPUT_FORMATS.map((known) => `-o ${known}`),
  });
}

function addGlobalOptions(program: Command): void {
  const endpoints = (text: string): string[] => parseEndpoints(text, "--endpoints");
  program
    .optionsGroup("Global options:")
    .addOption(
      new Option(
        "--endpoints <host:port,…>",
        "nodes to connect to (env QUORATE_ENDPOINTS)",
      ).argParser(endpoints),
    )
    .addOption(
      new Option("--name <cluster>", "name of the local cluster (env QUORATE_CLUSTER)").argParser(
        checkClusterName,
      ),
    )
    .option(
      "--credentials <file>",
      "credentials file or cluster key (env QUORATE_CREDENTIALS)",
      fileArgument,
    )
    .option(
      "--config <file>",
      "use the nodes and key of this configuration (env QUORATE_CONFIG)",
      fileArgument,
    )
    .option("--user <name>", "log in with a password, from a prompt or env QUORATE_PASSWORD")
    .addOption(
      new Option(
        "--timeout <duration>",
        "how long to wait for a reply: 500ms, 5s, 1m (env QUORATE_TIMEOUT)",
      )
        .default(5_000, "5s")
        .argParser(timeoutArgument),
    )
    .addOption(
      new Option("-o, --output <format>", `${OUTPUT_FORMATS.join(", ")} (env QUORATE_OUTPUT)`)
        .default("simple")
        .argParser(outputArgument),
    )
    .option("-w, --write-out <format>", "etcdctl's name for --output", outputArgument)
    .option("--command-timeout <time>", "etcdctl's name for --timeout", timeoutArgument)
    .option("--hex", "print keys and values as \\x68\\x69, except in JSON", false)
    .option("--no-color", "disable colours (env NO_COLOR)")
    .option("-q, --quiet", "print only results and errors", false)
    .option("-v, --verbose", "log the choice of endpoints and failed attempts to stderr", false)
    .helpOption("-h, --help", "show help for a command");
  program.on("option:write-out", (text: string) =>
    program.setOptionValueWithSource("output", outputArgument(text), "cli"),
  );
  program.on("option:command-timeout", (text: string) =>
    program.setOptionValueWithSource("timeout", timeoutArgument(text), "cli"),
  );
}

/** Reads the global flags, falling back to environment variables. @throws CommandError `usage`. */
function globalOptionsOf(program: Command, environment: Environment): GlobalOptions {
  const raw = program.opts<RawGlobalOptions>();
  const isFlagged = (name: string): boolean => program.getOptionValueSource(name) === "cli";
  const orFromEnvironment = <T>(
    name: keyof RawGlobalOptions,
    flag: T,
    variable: string,
    parse: (text: string) => T,
  ): T => (isFlagged(name) ? flag : (environmentValue(environment, variable, parse) ?? flag));
  const file = (name: "credentials" | "config", variable: string): FileOption | null => {
    const path = orFromEnvironment(name, raw[name] ?? null, variable, (text) => text);
    if (path === null) return null;
    return { path, source: isFlagged(name) ? `--${name}` : variable, isFlagged: isFlagged(name) };
  };
  return {
    endpoints: raw.endpoints ?? null,
    credentials: file("credentials", "QUORATE_CREDENTIALS"),
    config: file("config", "QUORATE_CONFIG"),
    user: raw.user?.split(":", 1)[0] ?? null,
    clusterName: orFromEnvironment("name", raw.name ?? null, "QUORATE_CLUSTER", checkClusterName),
    clusterNameFlagged: isFlagged("name"),
    timeoutMs: orFromEnvironment("timeout", raw.timeout, "QUORATE_TIMEOUT", timeoutArgument),
    output: orFromEnvironment("output", raw.output, "QUORATE_OUTPUT", outputArgument),
    hex: raw.hex,
    color: raw.color,
    quiet: raw.quiet,
    verbose: raw.verbose,
  };
}

function printerFor(surroundings: Surroundings, options: GlobalOptions, hints: Hints): Printer {
  const { stdout, stderr, environment } = surroundings;
  const { color, quiet, verbose } = options;
  if (options.endpoints !== null) hints.aboutEndpoints(options.endpoints);
  hints.aboutAccess(accessFlags(options));
  const { clusterName } = options;
  if (clusterName !== null && clusterName !== CLUSTER_NAME_DEFAULT) hints.aboutCluster(clusterName);
  return new Printer({
    hints,
    stdout,
    stderr,
    environment,
    color,
    quiet,
    verbose,
    format: options.output,
    hex: options.hex,
  });
}

/** Converts a commander parse error into a `CommandError`. */
function usageError(
  error: CommanderError,
  program: Command,
  args: readonly string[],
): CommandError {
  const [first = "", ...rest] = error.message.replace(/^error: /u, "").split("\n");
  const suggestions = rest
    .flatMap(
      (line) => /Did you mean (?:one of )?(?<names>.+)\?/u.exec(line)?.groups?.["names"] ?? [],
    )
    .flatMap((names) => names.split(", "));
  const command = args.find((argument) => program.commands.some((c) => c.name() === argument));
  const helpCommand = command === undefined ? "quorate help" : `quorate ${command} --help`;
  const remedies = [
    ...sameAsInEtcdctl(first, command),
    ...suggestions.map((name) => describeSuggestion(name, command)),
    helpCommand,
  ];
  return new CommandError("usage", first, { try: [...new Set(remedies)], cause: error });
}

function describeSuggestion(name: string, command: string | undefined): string {
  if (!name.startsWith("-")) return `quorate ${name}`;
  return command === undefined ? `quorate ${name}` : `quorate ${command} ${name}`;
}

function toCommandError(error: unknown, program: Command, args: readonly string[]): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof CommanderError) return usageError(error, program, args);
  const denied = error instanceof RequestError ? explainDenial(error, null) : null;
  if (denied !== null) return denied;
  const what = error instanceof Error ? error.message : String(error);
  return new CommandError("failed", what, { cause: error });
}

/** Lists a command's own options, then the global ones under the overview's heading. */
function helpFormat(): Partial<Help> {
  const help = new Help();
  return {
    showGlobalOptions: true,
    commandDescription: (command) =>
      command.description() === "" ? command.summary() : command.description(),
    // Otherwise commander lists `--help` again, under a second global heading.
    visibleOptions: (command) =>
      help
        .visibleOptions(command)
        .filter((option) => command.parent === null || option.long !== "--help"),
    optionDescription: (option) => help.optionDescription(option).replace(" (default: false)", ""),
    styleTitle: (title) => (title === "Global Options:" ? "Global options:" : title),
  };
}

/** Global flags whose value may be the name of a command. */
const NAMING_FLAGS = ["--name", "--user", "--credentials", "--config"];

/** With `record`, `-o` may name the file as well as the format. */
function withRecordFile(args: readonly string[], isCommand: (name: string) => boolean): string[] {
  const isValue = (at: number): boolean => NAMING_FLAGS.includes(args[at - 1] ?? "");
  const command = args.findIndex((word, at) => isCommand(word) && !isValue(at));
  if (args[command] !== "record") return [...args];
  return args.flatMap((word, at) => {
    const joined = /^(?:-o|--output=|--output$)(.*)$/su.exec(word)?.[1];
    const value = joined === "" ? args[at + 1] : joined;
    if (at < command || joined === undefined || OUTPUT_FORMATS.some((format) => format === value)) {
      return word;
    }
    return joined === "" ? "--file" : ["--file", joined];
  });
}

/** Runs a command line. Resolves with the exit code after everything was written. */
export async function runCommandLine(
  args: readonly string[],
  surroundings: Surroundings,
  addCommands: (line: CommandLine, args: readonly string[]) => Promise<void> | void,
): Promise<number> {
  let exitCode = exitCodeOf("done");
  const program = new Command("quorate");
  const isCommand = (name: string): boolean => program.commands.some((c) => c.name() === name);
  const hints = new Hints(surroundings.commandPrefix, isCommand);
  const line: CommandLine = {
    program,
    args,
    surroundings,
    act: async (body) => {
      const options = globalOptionsOf(program, surroundings.environment);
      const printer = printerFor(surroundings, options, hints);
      const stateRoot = stateRootOf(surroundings.environment);
      const password = await passwordOf(program.opts<RawGlobalOptions>().user, surroundings);
      const context = { ...surroundings, options, printer, stateRoot, password };
      exitCode = (await withOwnConnections(() => body(context))) ?? exitCode;
    },
  };
  program
    .version(SOFTWARE_VERSION, "-V, --version", "print the version")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => void surroundings.stdout.write(hints.inHelp(text)),
      // Errors are printed below, once, in the form that was asked for.
      writeErr: () => undefined,
      outputError: () => undefined,
    })
    .helpCommand(false)
    .configureHelp(helpFormat());
  addGlobalOptions(program);
  await addCommands(line, args);
  try {
    await program.parseAsync(withRecordFile(args, isCommand), { from: "user" });
    return exitCode;
  } catch (error) {
    if (isHelpOrVersion(error)) return exitCodeOf("done");
    if (isWithoutCommand(error)) {
      program.outputHelp();
      return exitCodeOf("done");
    }
    return reportFailure(error, { program, args, surroundings, hints });
  }
}

function isHelpOrVersion(error: unknown): boolean {
  return error instanceof CommanderError && error.exitCode === 0;
}

/** A bare `quorate` prints the overview and succeeds. */
function isWithoutCommand(error: unknown): boolean {
  return error instanceof CommanderError && error.code === "commander.help";
}

interface Failed {
  readonly program: Command;
  readonly args: readonly string[];
  readonly surroundings: Surroundings;
  readonly hints: Hints;
}

/** Reporting a failure must not fail, so invalid environment variables are ignored here. */
function optionsForFailure({ program, surroundings }: Failed): GlobalOptions {
  const { environment } = surroundings;
  for (const seen of [environment, { QUORATE_OUTPUT: environment["QUORATE_OUTPUT"] }]) {
    try {
      return globalOptionsOf(program, seen);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
    }
  }
  return globalOptionsOf(program, {});
}

function reportFailure(error: unknown, failed: Failed): number {
  const known = toCommandError(error, failed.program, failed.args);
  const printer = printerFor(failed.surroundings, optionsForFailure(failed), failed.hints);
  const exitCode = exitCodeOf(known.code);
  printError(printer, known, exitCode);
  const isUnexpected = known.code === "failed" && known.cause !== undefined;
  if (isUnexpected && known.cause instanceof Error) printer.trace(known.cause.stack ?? "");
  return exitCode;
}
