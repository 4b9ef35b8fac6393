import type { Argument, Command, Option } from "commander";

import { OUTPUT_FORMATS } from "../output/printer.ts";

/** A possible completion of the word at the cursor. */
export interface Candidate {
  readonly word: string;
  readonly description: string;
}

/** The candidates to offer, or `"files"` to let the shell complete a file name. */
export type Completion = readonly Candidate[] | "files";

/** Supplies the names of local clusters and their nodes, as completion candidates. */
export interface KnownNames {
  readonly clusterNames: () => readonly string[];
  /** The node ids of the named local cluster, or of all local clusters if `clusterName` is null. */
  readonly nodeIds: (clusterName: string | null) => readonly string[];
}

/** The result of parsing the words before the cursor. */
interface ParseState {
  readonly command: Command;
  /** How many arguments the command has been given. */
  readonly argumentCount: number;
  /** The option whose value comes next. */
  readonly optionAwaitingValue: Option | null;
  /** True after `--`: later words are arguments, even if they begin with a dash. */
  readonly isAfterDoubleDash: boolean;
  /** The value of `--name`, or null if that option has not been given. */
  readonly clusterName: string | null;
}

const NODE_SELECTORS = ["leader", "follower", "random"];
const FAULTS = ["kill", "pause", "partition", "none"];
const SIGNALS = ["KILL", "TERM", "INT", "STOP", "CONT"];

/** Completes the last of `words`, which may be empty. `words` excludes the program's name. */
export function complete(
  program: Command,
  words: readonly string[],
  knownNames: KnownNames,
): Completion {
  const currentWord = words.at(-1) ?? "";
  const state = parseWords(program, words.slice(0, -1));
  if (state.optionAwaitingValue !== null) {
    return filterByPrefix(currentWord, optionValues(state.optionAwaitingValue, knownNames, state));
  }
  if (state.isAfterDoubleDash || !currentWord.startsWith("-")) {
    return filterByPrefix(currentWord, argumentCandidates(program, state, knownNames));
  }
  const equalsIndex = currentWord.indexOf("=");
  if (equalsIndex === -1) {
    return filterByPrefix(currentWord, flagCandidates(program, state.command));
  }
  const flag = currentWord.slice(0, equalsIndex);
  const option = findOption(program, state.command, flag);
  const values = option === null ? [] : optionValues(option, knownNames, state);
  if (values === "files") return values;
  const valuesWithFlag = values.map((value) => ({ ...value, word: `${flag}=${value.word}` }));
  return filterByPrefix(currentWord, valuesWithFlag);
}

function parseWords(program: Command, words: readonly string[]): ParseState {
  let state: ParseState = {
    command: program,
    argumentCount: 0,
    optionAwaitingValue: null,
    isAfterDoubleDash: false,
    clusterName: null,
  };
  for (const word of words) state = parseWord(program, state, word);
  return state;
}

function parseWord(program: Command, state: ParseState, word: string): ParseState {
  const { command, optionAwaitingValue, isAfterDoubleDash } = state;
  if (optionAwaitingValue !== null) {
    const clusterName = optionAwaitingValue.long === "--name" ? word : state.clusterName;
    return { ...state, optionAwaitingValue: null, clusterName };
  }
  if (!isAfterDoubleDash && word === "--") return { ...state, isAfterDoubleDash: true };
  if (!isAfterDoubleDash && word.startsWith("-")) {
    const [flag = "", ...value] = word.split("=");
    if (value.length > 0) {
      return flag === "--name" ? { ...state, clusterName: value.join("=") } : state;
    }
    const option = findOption(program, command, flag);
    return { ...state, optionAwaitingValue: option?.required === true ? option : null };
  }
  const subcommand = command.commands.find((c) => c.name() === word || c.aliases().includes(word));
  if (subcommand !== undefined && state.argumentCount === 0) {
    return { ...state, command: subcommand };
  }
  return { ...state, argumentCount: state.argumentCount + 1 };
}

function findOption(program: Command, command: Command, flag: string): Option | null {
  const options = [...command.options, ...program.options];
  return options.find(({ long, short }) => flag === long || flag === short) ?? null;
}

function flagCandidates(program: Command, command: Command): Candidate[] {
  const options = new Set([...command.options, ...program.options]);
  const flags = [...options]
    .filter((option) => !option.hidden)
    .map(({ long, short, description }) => ({ word: long ?? short ?? "", description }));
  return [...flags, { word: "--help", description: "show help for a command" }];
}

function argumentCandidates(
  program: Command,
  state: ParseState,
  knownNames: KnownNames,
): Completion {
  const { command, argumentCount, clusterName } = state;
  if (argumentCount === 0 && command.commands.length > 0) return subcommandCandidates(command);
  const declaredArguments = command.registeredArguments;
  const last = declaredArguments.at(-1);
  const argument = declaredArguments[argumentCount] ?? (last?.variadic === true ? last : undefined);
  if (argument === undefined) return [];
  return argumentValues(program, argument, () => knownNames.nodeIds(clusterName));
}

function subcommandCandidates(command: Command): Candidate[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .map((subcommand) => ({ word: subcommand.name(), description: subcommand.summary() }));
}

function argumentValues(
  program: Command,
  argument: Argument,
  nodeIds: () => readonly string[],
): Completion {
  switch (argument.name()) {
    case "nodes":
      return nodeCandidates(nodeIds(), [...NODE_SELECTORS, "all"]);
    case "node":
    case "peer":
    case "groups":
      return nodeCandidates(nodeIds(), NODE_SELECTORS);
    case "topic":
      return [
        ...subcommandCandidates(program),
        { word: "exit-codes", description: "list the exit codes" },
      ];
    case "file":
      return "files";
    default:
      return toCandidates(argument.argChoices ?? []);
  }
}

function nodeCandidates(ids: readonly string[], selectors: readonly string[]): Candidate[] {
  return [
    ...toCandidates(ids),
    ...selectors.map((word) => ({ word, description: "node selector" })),
  ];
}

function optionValues(
  option: Option,
  knownNames: KnownNames,
  { clusterName }: ParseState,
): Completion {
  switch (option.long) {
    case "--peer":
      return nodeCandidates(knownNames.nodeIds(clusterName), NODE_SELECTORS);
    case "--name":
      return toCandidates(knownNames.clusterNames());
    case "--write-out":
    case "--output":
      return toCandidates(OUTPUT_FORMATS);
    case "--faults":
      return toCandidates(FAULTS);
    case "--signal":
      return toCandidates(SIGNALS);
    case "--dir":
    case "--file":
    case "--history":
      return "files";
    default:
      return toCandidates(option.argChoices ?? []);
  }
}

function toCandidates(words: readonly string[]): Candidate[] {
  return words.map((word) => ({ word, description: "" }));
}

function filterByPrefix(prefix: string, completion: Completion): Completion {
  if (completion === "files") return completion;
  return completion.filter(({ word }) => word.startsWith(prefix));
}
