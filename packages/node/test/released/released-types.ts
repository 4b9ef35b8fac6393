import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const REPOSITORY = fileURLToPath(new URL("../../../..", import.meta.url));

/** The entry points of the releases, and their sources. */
const DOORS: ReadonlyMap<string, string> = new Map([
  ["@quorate/wire", "wire/src/index.ts"],
  ["@quorate/wire/net", "wire/src/net/index.ts"],
  ["@quorate/wire/client", "wire/src/client/index.ts"],
  ["@quorate/wire/history", "wire/src/history/index.ts"],
  ["@quorate/wire/text", "wire/src/text/index.ts"],
  ["quorate/node", "node/src/embedding/index.ts"],
  ["quorate/replay", "node/src/lab/replay/index.ts"],
  ["@quorate/node", "node/src/index.ts"],
  ["@quorate/node/testing", "node/src/testing/index.ts"],
  ["@quorate/cli/verify", "cli/src/verify/index.ts"],
]);

/**
 * What a program gets from Quorate and hands back, or where it has to expect more values than there
 * were: of these it sees today's.
 */
const GROWING: readonly string[] = [
  "wire/src/hello.ts",
  "wire/src/software-version.ts",
  "node/src/kv/kv-state.ts",
  "node/src/kv/snapshot-error.ts",
  "node/src/raft/raft-core.ts",
  "node/src/testing/campaign/coverage.ts",
  "node/src/testing/campaign/plan-overrides.ts",
  "node/src/testing/checkers/invariant-violation.ts",
  "node/src/testing/coverage.ts",
  "node/src/testing/invariant-violation.ts",
  "node/src/testing/machine/seeded-random.ts",
  "node/src/testing/plan-overrides.ts",
  "node/src/testing/seeded-random.ts",
  "node/src/testing/sim-process.ts",
];

/**
 * Lists of words that a node sends, and where each is declared today. A node sends a new word only to
 * a client that announces it, so a released client never gets one (protocol.md, on compatibility).
 */
const WORD_LISTS: ReadonlyMap<string, string> = new Map([
  ["REQUEST_ERROR_CODES", "wire/src/protocol/error-codes.ts"],
  ["NODE_EVENT_KINDS", "wire/src/protocol/node-event.ts"],
]);

const CLIENT_CODES = "wire/src/client/request-error.ts";

/** A program has to expect new members of these; those of the release are compared. */
const UNIONS: ReadonlyMap<string, { readonly name: string; readonly key: string }> = new Map([
  ["wire/src/wire-message.ts", { name: "WireMessage", key: "type" }],
  ["wire/src/requests/index.ts", { name: "ClientRequest", key: "type" }],
  ["node/src/kv/kv-command.ts", { name: "KvCommand", key: "kind" }],
  ["node/src/kv/kv-result.ts", { name: "KvResult", key: "kind" }],
]);

const COMPILE = [
  "--ignoreConfig --module nodenext --target es2024 --strict --exactOptionalPropertyTypes",
  "--skipLibCheck --allowImportingTsExtensions --types node --typeRoots",
]
  .join(" ")
  .split(" ")
  .concat(join(REPOSITORY, "packages/node/node_modules/@types"));

const DECLARE = [
  "--declaration --emitDeclarationOnly --noCheck --removeComments",
  "--rewriteRelativeImportExtensions --customConditions @quorate/source",
]
  .join(" ")
  .split(" ");

/** What the compiler finds wrong; empty: nothing. */
function compile(args: readonly string[]): string {
  try {
    execFileSync(join(REPOSITORY, "node_modules/.bin/tsc"), [...COMPILE, ...args]);
    return "";
  } catch (error) {
    const faults = error instanceof Error && "stdout" in error ? String(error.stdout) : "";
    // A compiler that was killed found nothing wrong, and nothing right.
    if (faults !== "") return faults;
    throw error;
  }
}

/**
 * What the compiler says to a program that uses every name of a release as it was declared
 * then, with the packages of today. Empty: it compiles.
 *
 * @param released Folder of the release's packages.
 * @param scratch An empty folder inside the repository.
 */
export function faultsOfReleasedProgram(released: string, scratch: string): string {
  const today = join(scratch, "today");
  const then = join(scratch, "released");
  declare(join(REPOSITORY, "packages"), today, movedFolder);
  declare(released, then, (source) => source);
  for (const file of globSync("**/*.d.ts", { cwd: then })) pointToToday(then, today, file);
  const programs = doorsOf(released, (source) => source).map((door, at) => {
    const program = join(scratch, `program-${at}.ts`);
    writeFileSync(program, useOf(then, door));
    return program;
  });
  return compile(["--noEmit", ...programs]);
}

/** Maps a path of the releases to its folder today. */
function movedFolder(source: string): string {
  return source
    .replace("node/src/testing/", "sim/src/")
    .replace("wire/src/client/", "client/src/")
    .replace("wire/src/history/", "checker/src/")
    .replace(/^wire\/src\/(?=codec\/|requests\/|(?!index\.)[^/]+$)/u, "wire/src/protocol/");
}

/** An older release lacks some. */
function doorsOf(packages: string, locate: (source: string) => string): string[] {
  return [...DOORS.values()].map(locate).filter((source) => existsSync(join(packages, source)));
}

/** Every type by its name, and every value as what it was. */
function useOf(then: string, door: string): string {
  const names = new Set(namesOf(join(then, door)));
  return [
    `import type { ${[...names].join(", ")} } from "./today/${movedFolder(door)}";`,
    `import * as today from "./today/${movedFolder(door)}";`,
    `import * as released from "./released/${door}";`,
    `export const used: typeof released = today;`,
  ].join("\n");
}

/** The names that a module exports, by its declarations. */
function namesOf(source: string): string[] {
  const text = readFileSync(source.replace(/\.ts$/u, ".d.ts"), "utf8");
  const listed = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gmu)].flatMap(([, names = ""]) =>
    names.split(",").map((name) => name.replace(/^\s*type /u, "").trim()),
  );
  const declared = [
    ...text.matchAll(/^export (?:declare )?(?:class|const|function|interface|type) (\w+)/gmu),
  ].map(([, name = ""]) => name);
  const passedOn = [...text.matchAll(/^export (?:type )?\* from "(.*)"/gmu)].flatMap(
    ([, path = ""]) => namesOf(join(dirname(source), path)),
  );
  return [...listed, ...declared, ...passedOn].filter((name) => name !== "");
}

/** Writes the declarations of some packages to `target`, as a program uses them. */
function declare(packages: string, target: string, locate: (source: string) => string): void {
  // The compiler skips a file that it first reaches through node_modules, as node reaches wire's.
  const roots = [
    ...globSync("{wire,client,checker,node}/src/**/*.ts", { cwd: packages }),
    ...doorsOf(packages, locate),
  ];
  const sources = [...new Set(roots)].map((source) => join(packages, source));
  const faults = compile([...DECLARE, "--rootDir", packages, "--outDir", target, ...sources]);
  if (faults !== "") throw new Error(faults);
  for (const file of globSync("**/*.d.ts", { cwd: target })) {
    const path = join(target, file);
    const text = readFileSync(path, "utf8").replaceAll(/"@quorate\/\w+(?:\/[\w-]+)*"/gu, (name) =>
      wayTo(path, join(target, locate(entryPointOf(name.slice(1, -1))))),
    );
    writeFileSync(path, asUsed(text));
  }
}

function entryPointOf(specifier: string): string {
  const [, internal] = specifier.split("@quorate/node/internal/");
  if (internal !== undefined) return `node/src/${internal}.ts`;
  const [, name, folder = ""] = specifier.replace(/\/lib$/u, "").split("/");
  return DOORS.get(specifier) ?? join(name ?? "", "src", folder, "index.ts");
}

/** A module's name for the file `to` in the file `from`. */
function wayTo(from: string, to: string): string {
  const way = relative(dirname(from), to);
  return JSON.stringify(way.startsWith(".") ? way : `./${way}`);
}

/** Of the release, what a file takes from behind another door is today's: a program has no other. */
function pointToToday(then: string, today: string, file: string): void {
  const path = join(then, file);
  const source = file.replace(/\.d\.ts$/u, ".ts");
  if (GROWING.includes(source)) {
    writeFileSync(path, `export * from ${wayTo(path, sourceOf(today, source))};\n`);
    return;
  }
  const room = /^(?:node\/src\/testing|\w+)\//u.exec(file)?.[0] ?? "";
  const text = readFileSync(path, "utf8").replaceAll(
    /(?<=(?:from |import\())"(\..*?)"/gu,
    (name) => {
      const target = relative(then, join(dirname(path), name.slice(1, -1)));
      return target.startsWith(room) ? name : wayTo(path, sourceOf(today, target));
    },
  );
  if (UNIONS.has(source)) writeFileSync(path, withNewMembers(text, path, today));
  else if (source === CLIENT_CODES) writeFileSync(path, withNewClientCodes(text, path, today));
  else writeFileSync(path, withNewWords(text, path, today));
}

/** A program has to expect new error codes and kinds of events. Every released one must remain. */
function withNewWords(text: string, from: string, today: string): string {
  let result = text;
  for (const [name, source] of WORD_LISTS) {
    const declared = new RegExp(`(?<=declare const ${name}: ).*?(?=;)`, "su");
    const [released] = declared.exec(result) ?? [];
    if (released === undefined) continue;
    const current = `typeof import(${wayTo(from, sourceOf(today, source))}).${name}`;
    const kept = `(${released})[number] extends (${current})[number] ? ${current} : never`;
    result = result.replace(declared, kept);
  }
  return result;
}

/** The same holds for the codes that the client library gives by itself. */
function withNewClientCodes(text: string, from: string, today: string): string {
  const declared = "export type ClientErrorCode =";
  const added = `import(${wayTo(from, sourceOf(today, CLIENT_CODES))}).ClientErrorCode`;
  return text.replace(declared, `${declared} ${added} |`);
}

/** Where today's file stands that was at `source` in the release: some have moved since. */
function sourceOf(today: string, source: string): string {
  const declarations = movedFolder(source).replace(/\.ts$/u, ".d.ts");
  if (existsSync(join(today, declarations))) return join(today, movedFolder(source));
  const [moved = declarations] = globSync(`**/${basename(declarations)}`, { cwd: today });
  return join(today, moved.replace(/\.d\.ts$/u, ".ts"));
}

/** The declarations in `text`, where the release has one of {@link UNIONS}, with today's members too. */
function withNewMembers(text: string, from: string, today: string): string {
  const [source = "", { name, key } = { name: "", key: "" }] =
    [...UNIONS].find(([path]) => from.endsWith(path.replace(/\.ts$/u, ".d.ts"))) ?? [];
  const known = `{ readonly ${key}: Released["${key}"] }`;
  const added = `Exclude<import(${wayTo(from, sourceOf(today, source))}).${name}, ${known}>`;
  return `${text.replace(`export type ${name} =`, "type Released =")}
export type ${name} = Released | ${added};
`;
}

/**
 * Declarations without what is private, and with methods and constructors as functions: of those
 * alone the compiler compares the parameters strictly, and sees a member that became required.
 */
function asUsed(declarations: string): string {
  let name = "";
  let parameters = "";
  const lines = declarations.split("\n").map((line) => {
    const opened = /^(?:export )?declare (?:abstract )?class (\w+)(?:<(.*?)>)?.* \{$/u.exec(line);
    if (opened !== null) [, name = "", parameters = ""] = opened;
    if (/^ {4}(?:#private|private .*);$/u.test(line)) return "";
    const [, given] = /^ {4}constructor(\(.*\));$/u.exec(line) ?? [];
    if (given !== undefined) {
      const types = parameters === "" ? "" : `<${parameters}>`;
      const names = types.replaceAll(/ (?:extends|=) \w+/gu, "");
      return `${line}\n    static readonly made: ${types}${given} => ${name}${names};`;
    }
    const method = /^( +(?:static )?)(?!constructor|get |set )(\w+\??)((?:<.*?>)?\(.*\)): /u;
    return line.replace(method, "$1$2: $3 => ");
  });
  return lines.join("\n");
}
