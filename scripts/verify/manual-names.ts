/** Checks that every command, flag, setting and environment variable in the manual exists. */
import { readFileSync } from "node:fs";
import { variableName } from "@quorate/wire/text";
import { SETTINGS } from "../../packages/node/src/config/settings.ts";
import { type Command, commandProgram } from "./command-program.ts";
import { listSources } from "./sources.ts";

/** The names that the product and its scripts define. */
export interface Names {
  readonly program: Command;
  /** The flags of each script, by its name in package.json or in scripts/. */
  readonly scripts: ReadonlyMap<string, readonly string[]>;
  /** Every source text that may define a variable, a constant or a name with hyphens. */
  readonly code: string;
}

const PAGE = /^(?:README\.md|CONTRIBUTING\.md|SECURITY\.md|docs\/.*\.md)$/u;
/** Excludes this check and its test, which mentions names that do not exist. */
const CODE = /^(?:bin|packages|scripts)\/(?!verify\/manual-names).*\.(?:ts|mjs|js)$/u;

const DAEMON_FLAGS = [...Object.keys(SETTINGS), "config", "check-config", "version", "help"].map(
  (key) => `--${key}`,
);

const DAEMON_VARIABLES = [...Object.keys(SETTINGS), "config"].map(variableName);

/** Names of other programs that the manual mentions. */
const THIRD_PARTY_NAMES = {
  node: [
    "--enable-source-maps",
    "--import",
    "--conditions",
    "--expose-gc",
    "--max-semi-space-size",
    "--initial-old-space-size",
    "--test",
    "--v8-pool-size",
  ],
  profiling: ["--perf-basic-prof", "--interpreted-frames-native-stack", "--no-children"],
  npm: ["--allow-git", "--ignore-scripts", "--include", "--omit"],
  pnpm: ["--filter"],
  esbuild: ["--banner", "--bundle", "--external", "--outfile", "--platform", "--sourcemap"],
  etcdctl: ["--cacert", "--cert", "--cluster", "--dial-timeout", "--key", "--peer-urls"],
  deployment: ["--build", "--format", "--from-file", "--now", "--pull", "--rm"],
  // The changelog names it.
  previousRelease: ["lease-reads"],
  compose: ["--force-recreate", "--no-deps"],
  aws: ["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_SHARED_CREDENTIALS_FILE"],
  kubectl: [
    "--cascade",
    "--delete-emptydir-data",
    "--ignore-not-found",
    "--replicas",
    "--server-side",
  ],
  system: ["F_FULLFSYNC", "NODE_EXTRA_CA_CERTS", "NODE_OPTIONS", "O_DIRECT", "TCP_NODELAY"],
};

const FLAG = /(?<![\w-])--[a-z][a-z\d-]*/gu;
/** A script declares a flag to `parseArgs`, or lists it in its help. */
const SCRIPT_FLAG = /([a-z-]+)"?: (?:\{\s*type: "|TEXT\b)|^ +(?:-\w, )?--([a-z-]+)/gmu;
const VARIABLE = /\b[A-Z]+(?:_[A-Z\d]+)+\b/gu;
const SETTING_KEY = /"(?<key>[a-z]+(?:-[a-z]+)+)":/gu;
const HYPHENATED = /^[a-z]+(?:-[a-z]+)+$/u;
const CALL =
  /(?:^|[\s/])(?<program>quorated?|npm test|npm run [a-z]+)(?<rest> [^|&;#·]*)?(?=$|[|&;#·])/gu;

export async function checkManualNames(): Promise<string> {
  const names = await collectNames();
  const pages = (await listSources()).filter((file) => PAGE.test(file));
  return pages
    .flatMap((page) =>
      unknownNames(readFileSync(page, "utf8"), names).map((fault) => `${page}:${fault}`),
    )
    .join("\n");
}

export async function collectNames(): Promise<Names> {
  const sources = (await listSources()).filter((file) => CODE.test(file));
  const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as { scripts: object };
  const flagsOf = (script: string): string[] =>
    sources
      .filter((file) => file === `scripts/${script}.ts` || file.startsWith(`scripts/${script}/`))
      .flatMap((file) => [...readFileSync(file, "utf8").matchAll(SCRIPT_FLAG)])
      .map(([, option, inHelp]) => `--${option ?? inHelp}`);
  const others = sources.flatMap(
    (file) => /^scripts\/((?:measure\/)?[\w-]+)\.ts$/u.exec(file)?.[1] ?? [],
  );
  return {
    program: await commandProgram(),
    scripts: new Map(
      [...Object.keys(scripts), ...others].map((script) => [script, flagsOf(script)]),
    ),
    code: sources.map((file) => readFileSync(file, "utf8")).join("\n"),
  };
}

/** One `line: message` for each name in the code of a Markdown text that does not exist. */
export function unknownNames(markdown: string, names: Names): string[] {
  const foreign = Object.values(THIRD_PARTY_NAMES).flat();
  const commands = withSubcommands(names.program);
  const anyFlag = new Set(
    [foreign, DAEMON_FLAGS, ...commands.map(flagsOfCommand), ...names.scripts.values()].flat(),
  );
  const isVariable = (name: string): boolean =>
    foreign.includes(name) ||
    DAEMON_VARIABLES.includes(name) ||
    new RegExp(String.raw`\b${name}\b`, "u").test(names.code);
  const isName = (name: string): boolean =>
    name in SETTINGS ||
    foreign.includes(name) ||
    commands.some((command) => command.name() === name) ||
    names.code.includes(`"${name}"`);
  return extractCode(markdown).flatMap(({ line, text }) => {
    const inCalls = [...text.matchAll(CALL)].flatMap(({ groups = {} }) =>
      checkInvocation(groups["program"] ?? "", groups["rest"] ?? "", names),
    );
    const keys = [...text.matchAll(SETTING_KEY)].map(({ groups }) => groups?.["key"] ?? "");
    const unknown = [
      ...(text.match(FLAG) ?? []).filter((flag) => !anyFlag.has(flag)),
      ...(text.match(VARIABLE) ?? []).filter((name) => !isVariable(name)),
      ...keys.filter((key) => !(key in SETTINGS)),
      ...(HYPHENATED.test(text) && !isName(text) ? [text] : []),
    ];
    const faults = inCalls.length > 0 ? inCalls : unknown.map((name) => `there is no ${name}`);
    return faults.map((fault) => `${line}: ${fault}`);
  });
}

/** A flag must belong to the command that it is shown with. */
function checkInvocation(program: string, rest: string, names: Names): string[] {
  const unknownFlags = (owner: string, known: readonly string[], args: string): string[] =>
    (args.match(FLAG) ?? [])
      .filter((flag) => !known.includes(flag))
      .map((flag) => `${owner} has no ${flag}`);
  if (program === "quorated") return unknownFlags(program, DAEMON_FLAGS, rest);
  if (program !== "quorate") {
    const flags = names.scripts.get(program.replace(/^npm (?:run )?/u, ""));
    return flags === undefined ? [`there is no ${program}`] : unknownFlags(program, flags, rest);
  }
  // What follows "--" belongs to the program that the command starts.
  const [args = ""] = rest.split(" -- ");
  let command = names.program;
  let path = program;
  const known = flagsOfCommand(command);
  for (const word of args.trim().split(/\s+/u)) {
    if (command.commands.length === 0 || word === "help" || !/^[a-z][a-z-]*$/u.test(word)) break;
    const child = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word));
    if (child === undefined) return [`there is no ${path} ${word}`];
    command = child;
    path = `${path} ${word}`;
    known.push(...flagsOfCommand(child));
  }
  return unknownFlags(path, known, args);
}

function flagsOfCommand(command: Command): string[] {
  return ["--help", ...command.options.flatMap(({ long }) => long ?? [])];
}

function withSubcommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

/** Each line of a fenced block, and each code span, which may be wrapped over two lines. */
function extractCode(markdown: string): { line: number; text: string }[] {
  return [...markdown.matchAll(/^ *```.*?\n(?<block>.*?)^ *```$|`(?<span>[^`]+)`/gmsu)].flatMap(
    ({ groups = {}, index }) => {
      const line = markdown.slice(0, index).split("\n").length;
      const { block, span = "" } = groups;
      if (block === undefined) return [{ line, text: span.replace(/\s+/gu, " ") }];
      return block.split("\n").map((text, at) => ({ line: line + 1 + at, text }));
    },
  );
}
