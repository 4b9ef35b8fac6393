import type { Argument, Command, Option } from "commander";

import { OUTPUT_FORMATS } from "../output/printer.ts";

/** A word that may stand where the cursor is. */
export interface Candidate {
  readonly word: string;
  readonly description: string;
}

/** `files`: the shell completes names of files itself. */
export type Completion = readonly Candidate[] | "files";

/** The names on this machine that can be completed. */
export interface KnownNames {
  readonly clusterNames: () => readonly string[];
  /** Ids of the nodes of one local cluster; null: of all. */
  readonly nodeIds: (clusterName: string | null) => readonly string[];
}

/** What the words of a command line mean so far. */
interface Place {
  readonly command: Command;
  /** How many arguments the command has been given. */
  readonly argumentCount: number;
  /** The option whose value comes next. */
  readonly pending: Option | null;
  readonly onlyArguments: boolean;
  readonly clusterName: string | null;
}

const SELECTORS = ["leader", "follower", "random", "all"];
const FAULTS = ["kill", "pause", "partition", "none"];
const SIGNALS = ["KILL", "TERM", "INT", "STOP", "CONT"];

/**
 * What the last of `words` can be completed to; it may be empty. The first of them follows the name
 * of the program.
 */
export function complete(
  program: Command,
  words: readonly string[],
  known: KnownNames,
): Completion {
  const current = words.at(-1) ?? "";
  const place = placeOf(program, words.slice(0, -1));
  if (place.pending !== null) return startingWith(current, valuesOf(place.pending, known));
  if (place.onlyArguments || !current.startsWith("-")) {
    return startingWith(current, argumentsAt(program, place, known));
  }
  const equals = current.indexOf("=");
  if (equals === -1) return startingWith(current, flagsOf(program, place.command));
  const flag = current.slice(0, equals);
  const option = findOption(program, place.command, flag);
  const values = option === null ? [] : valuesOf(option, known);
  if (values === "files") return values;
  const whole = values.map((value) => ({ ...value, word: `${flag}=${value.word}` }));
  return startingWith(current, whole);
}

function placeOf(program: Command, words: readonly string[]): Place {
  let place: Place = {
    command: program,
    argumentCount: 0,
    pending: null,
    onlyArguments: false,
    clusterName: null,
  };
  for (const word of words) place = after(program, place, word);
  return place;
}

function after(program: Command, place: Place, word: string): Place {
  const { command, pending, onlyArguments } = place;
  if (pending !== null) {
    const clusterName = pending.long === "--name" ? word : place.clusterName;
    return { ...place, pending: null, clusterName };
  }
  if (!onlyArguments && word === "--") return { ...place, onlyArguments: true };
  if (!onlyArguments && word.startsWith("-")) {
    const [flag = "", ...value] = word.split("=");
    if (value.length > 0) {
      return flag === "--name" ? { ...place, clusterName: value.join("=") } : place;
    }
    const option = findOption(program, command, flag);
    return { ...place, pending: option?.required === true ? option : null };
  }
  const inner = command.commands.find((c) => c.name() === word || c.aliases().includes(word));
  if (inner !== undefined && place.argumentCount === 0) return { ...place, command: inner };
  return { ...place, argumentCount: place.argumentCount + 1 };
}

function findOption(program: Command, command: Command, flag: string): Option | null {
  const options = [...command.options, ...program.options];
  return options.find(({ long, short }) => flag === long || flag === short) ?? null;
}

function flagsOf(program: Command, command: Command): Candidate[] {
  const options = new Set([...command.options, ...program.options]);
  const flags = [...options]
    .filter((option) => !option.hidden)
    .map(({ long, short, description }) => ({ word: long ?? short ?? "", description }));
  return [...flags, { word: "--help", description: "show the help of a command" }];
}

function argumentsAt(program: Command, place: Place, known: KnownNames): Completion {
  const { command, argumentCount, clusterName } = place;
  if (argumentCount === 0 && command.commands.length > 0) return namesOf(command);
  const declared = command.registeredArguments;
  const last = declared.at(-1);
  const argument = declared[argumentCount] ?? (last?.variadic === true ? last : undefined);
  if (argument === undefined) return [];
  return argumentValues(program, argument, () => known.nodeIds(clusterName));
}

function namesOf(command: Command): Candidate[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .map((inner) => ({ word: inner.name(), description: inner.summary() }));
}

function argumentValues(
  program: Command,
  argument: Argument,
  nodeIds: () => readonly string[],
): Completion {
  switch (argument.name()) {
    case "nodes":
    case "node":
      return [
        ...plain(nodeIds()),
        ...SELECTORS.map((word) => ({ word, description: "whichever is one now" })),
      ];
    case "id":
    case "groups":
      return plain(nodeIds());
    case "topic":
      return [...namesOf(program), { word: "exit-codes", description: "what each one means" }];
    case "file":
      return "files";
    default:
      return plain(argument.argChoices ?? []);
  }
}

function valuesOf(option: Option, known: KnownNames): Completion {
  switch (option.long) {
    case "--name":
      return plain(known.clusterNames());
    case "--write-out":
    case "--output":
      return plain(OUTPUT_FORMATS);
    case "--faults":
      return plain(FAULTS);
    case "--signal":
      return plain(SIGNALS);
    case "--dir":
    case "--file":
    case "--history":
      return "files";
    default:
      return plain(option.argChoices ?? []);
  }
}

function plain(words: readonly string[]): Candidate[] {
  return words.map((word) => ({ word, description: "" }));
}

function startingWith(begun: string, completion: Completion): Completion {
  if (completion === "files") return completion;
  return completion.filter(({ word }) => word.startsWith(begun));
}
