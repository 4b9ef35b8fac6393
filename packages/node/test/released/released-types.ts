import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const REPOSITORY = fileURLToPath(new URL("../../../..", import.meta.url));

/** The entry points of the releases, and their sources. */
const ENTRY_POINTS: ReadonlyMap<string, string> = new Map([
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
 * Files whose types a program only receives from Quorate and passes back, or must expect to gain
 * new values. For these, the released program sees today's declarations.
 */
const EXTENSIBLE_FILES: readonly string[] = [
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
 * Enumerations that a node sends, and where each is declared today. A node sends a new value only
 * to a client that announces it, so a released client never gets one (protocol.md, on
 * compatibility).
 */
const ENUMERATIONS: ReadonlyMap<string, string> = new Map([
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

/** Returns the compiler's errors, or an empty string. */
function compile(args: readonly string[]): string {
  try {
    execFileSync(join(REPOSITORY, "node_modules/.bin/tsc"), [...COMPILE, ...args]);
    return "";
  } catch (error) {
    const faults = error instanceof Error && "stdout" in error ? String(error.stdout) : "";
    // A compiler that was killed prints no errors, which must not count as success.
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
export function compileReleasedProgram(released: string, scratch: string): string {
  const today = join(scratch, "today");
  const then = join(scratch, "released");
  declare(join(REPOSITORY, "packages"), today, movedFolder);
  declare(released, then, (source) => source);
  for (const file of globSync("**/*.d.ts", { cwd: then })) pointToToday(then, today, file);
  const programs = findEntryPoints(released, (source) => source).map((door, at) => {
    const program = join(scratch, `program-${at}.ts`);
    writeFileSync(program, usageProgram(then, door));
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

/** The entry points that exist in `packages`. An older release lacks some. */
function findEntryPoints(packages: string, locate: (source: string) => string): string[] {
  return [...ENTRY_POINTS.values()]
    .map(locate)
    .filter((source) => existsSync(join(packages, source)));
}

/** A program that imports every released type by name, and assigns every value to its released type. */
function usageProgram(then: string, door: string): string {
  const names = new Set(exportedNames(join(then, door)));
  return [
    `import type { ${[...names].join(", ")} } from "./today/${movedFolder(door)}";`,
    `import * as today from "./today/${movedFolder(door)}";`,
    `import * as released from "./released/${door}";`,
    `export const used: typeof released = today;`,
  ].join("\n");
}

/** The names that a module exports, by its declarations. */
function exportedNames(source: string): string[] {
  const text = readFileSync(source.replace(/\.ts$/u, ".d.ts"), "utf8");
  const listed = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gmu)].flatMap(([, names = ""]) =>
    names.split(",").map((name) => name.replace(/^\s*type /u, "").trim()),
  );
  const declared = [
    ...text.matchAll(/^export (?:declare )?(?:class|const|function|interface|type) (\w+)/gmu),
  ].map(([, name = ""]) => name);
  const passedOn = [...text.matchAll(/^export (?:type )?\* from "(.*)"/gmu)].flatMap(
    ([, path = ""]) => exportedNames(join(dirname(source), path)),
  );
  return [...listed, ...declared, ...passedOn].filter((name) => name !== "");
}

/** Writes the declarations of some packages to `target`, as a program uses them. */
function declare(packages: string, target: string, locate: (source: string) => string): void {
  // The compiler skips a file that it first reaches through node_modules, as node reaches wire's.
  const roots = [
    ...globSync("{wire,client,checker,node}/src/**/*.ts", { cwd: packages }),
    ...findEntryPoints(packages, locate),
  ];
  const sources = [...new Set(roots)].map((source) => join(packages, source));
  const faults = compile([...DECLARE, "--rootDir", packages, "--outDir", target, ...sources]);
  if (faults !== "") throw new Error(faults);
  for (const file of globSync("**/*.d.ts", { cwd: target })) {
    const path = join(target, file);
    const text = readFileSync(path, "utf8").replaceAll(/"@quorate\/\w+(?:\/[\w-]+)*"/gu, (name) =>
      importPath(path, join(target, locate(entryPointOf(name.slice(1, -1))))),
    );
    writeFileSync(path, strictDeclarations(text));
  }
}

function entryPointOf(specifier: string): string {
  const [, internal] = specifier.split("@quorate/node/internal/");
  if (internal !== undefined) return `node/src/${internal}.ts`;
  const [, name, folder = ""] = specifier.replace(/\/lib$/u, "").split("/");
  return ENTRY_POINTS.get(specifier) ?? join(name ?? "", "src", folder, "index.ts");
}

/** The quoted specifier with which the file `from` imports the file `to`. */
function importPath(from: string, to: string): string {
  const way = relative(dirname(from), to);
  return JSON.stringify(way.startsWith(".") ? way : `./${way}`);
}

/**
 * Redirects a released file's imports from other entry points to today's declarations, the only
 * ones that a program has.
 */
function pointToToday(then: string, today: string, file: string): void {
  const path = join(then, file);
  const source = file.replace(/\.d\.ts$/u, ".ts");
  if (EXTENSIBLE_FILES.includes(source)) {
    writeFileSync(path, `export * from ${importPath(path, sourceOf(today, source))};\n`);
    return;
  }
  const room = /^(?:node\/src\/testing|\w+)\//u.exec(file)?.[0] ?? "";
  const text = readFileSync(path, "utf8").replaceAll(
    /(?<=(?:from |import\())"(\..*?)"/gu,
    (name) => {
      const target = relative(then, join(dirname(path), name.slice(1, -1)));
      return target.startsWith(room) ? name : importPath(path, sourceOf(today, target));
    },
  );
  if (UNIONS.has(source)) writeFileSync(path, withNewMembers(text, path, today));
  else if (source === CLIENT_CODES) writeFileSync(path, withNewClientCodes(text, path, today));
  else writeFileSync(path, withNewValues(text, path, today));
}

/** A program has to expect new error codes and kinds of events. Every released one must remain. */
function withNewValues(text: string, from: string, today: string): string {
  let result = text;
  for (const [name, source] of ENUMERATIONS) {
    const declared = new RegExp(`(?<=declare const ${name}: ).*?(?=;)`, "su");
    const [released] = declared.exec(result) ?? [];
    if (released === undefined) continue;
    const current = `typeof import(${importPath(from, sourceOf(today, source))}).${name}`;
    const kept = `(${released})[number] extends (${current})[number] ? ${current} : never`;
    result = result.replace(declared, kept);
  }
  return result;
}

/** The same holds for the codes that the client library gives by itself. */
function withNewClientCodes(text: string, from: string, today: string): string {
  const declared = "export type ClientErrorCode =";
  const added = `import(${importPath(from, sourceOf(today, CLIENT_CODES))}).ClientErrorCode`;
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
  const added = `Exclude<import(${importPath(from, sourceOf(today, source))}).${name}, ${known}>`;
  return `${text.replace(`export type ${name} =`, "type Released =")}
export type ${name} = Released | ${added};
`;
}

/**
 * Removes private members, and rewrites methods and constructors as function properties. Only for
 * those does the compiler compare parameters strictly, and notice a member that became required.
 */
function strictDeclarations(declarations: string): string {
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
