/**
 * Builds the contents of the `quorate` package in `dist/`, next to `bin/`. All runtime dependencies
 * are bundled, so installing the package adds only the pinned Node.js.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import type { InputOptions, OutputChunk, Plugin } from "rolldown";
import { rolldown } from "rolldown";
import { PROGRAM_BANNER, starterFiles } from "./bundle/compiled-whole.ts";
import { withLateMessages } from "./bundle/late-messages.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const OUTPUT = join(ROOT, "dist");

/** Replaces the output once it is complete, because programs may start during a build. */
const UNFINISHED = join(ROOT, ".quorate", "dist");

const CLIENT = "@quorate/wire/client";

/** SQLite's binding is not bundled, because it finds its binaries relative to its own path. */
const SQLITE = "better-sqlite3";

/** Its binaries for platforms that the daemon does not support, and its build sources. */
const SQLITE_UNUSED = /(?:^|\/)(?:deps|src|binding\.gyp|README\.md|(?:lib|prebuilds)\/win32-.*)$/u;

/** Entry points of the command, and of the daemon with its thread. The two share no files. */
const COMMAND = { quorate: "packages/cli/src/main.ts" };
const DAEMON = {
  daemon: "packages/node/src/main.ts",
  "storage-thread": "packages/node/src/storage/thread/storage-thread.ts",
};

/** The simulator and the replay, which the command starts. A daemon never loads them. */
const LAB = { lab: "packages/node/src/lab/main.ts" };

/** Nodes in an application's own process. */
const EMBEDDED = { node: "packages/node/src/embedding/index.ts" };

/** Each is a single file that imports only Node's built-ins, so applications can rebundle it. */
const ALONE = {
  client: "packages/wire/src/client/index.ts",
  replay: "packages/node/src/lab/replay/index.ts",
  "history-check": "packages/cli/src/verify/history-check.ts",
};

const sqliteBesideBundle: Plugin = {
  name: "sqlite-beside-bundle",
  resolveId: (id) =>
    id === SQLITE ? { id: `./${SQLITE}/lib/index.js`, external: "relative" } : null,
};

const lateMessages: Plugin = {
  name: "late-messages",
  transform: (code, id) =>
    id.startsWith(join(ROOT, "packages")) && code.includes("assert(")
      ? withLateMessages(id, code)
      : null,
};

/** Embedded nodes share the application's client library, so they accept the objects it creates. */
const clientBesideBundle: Plugin = {
  name: "client-beside-bundle",
  resolveId: (id) => (id === CLIENT ? { id: "./client.js", external: "relative" } : null),
};

/** The bundler's runtime imports it before any of our modules have loaded. */
const RUNTIME_NEEDS = "node:module";

/** Modules shared by this many chunks go in one file: each extra file costs as much as 50 KB. */
const SHARING_CHUNKS_MIN = 5;

/** Modules that are slow to load, and that most commands import but never use. */
const LOADED_LATE = new Set(["node:child_process", "node:crypto"]);

/**
 * Importing `node:fs` reads all of its exports, many of which load lazily. That takes a tenth of
 * the run time of most commands. This plugin reads only the names that are used.
 */
const builtinsByName: Plugin = {
  name: "builtins-by-name",
  resolveId: (id, _importer, { kind }) =>
    isBuiltin(id) && id !== RUNTIME_NEEDS && kind === "import-statement"
      ? { id: `\0${id}`, moduleSideEffects: false }
      : null,
  load: (id) => {
    const name = id.slice(1);
    if (!id.startsWith("\0") || !isBuiltin(name)) return null;
    const builtin = `/* @__PURE__ */ process.getBuiltinModule("${name}")`;
    const isLate = LOADED_LATE.has(name);
    const lines = Object.entries(process.getBuiltinModule(name) ?? {}).map(([key, value]) => {
      const isLateFunction = isLate && typeof value === "function" && /^[a-z]/u.test(key);
      const read = isLateFunction ? `(...args) => ${builtin}.${key}(...args)` : `${builtin}.${key}`;
      return `const _${key} = ${read}; export { _${key} as ${key} };`;
    });
    const whole = isLate ? `new Proxy({}, { get: (_, key) => ${builtin}[key] })` : builtin;
    return [`export default ${whole};`, ...lines].join("\n");
  },
};

const COMMON: InputOptions = {
  cwd: ROOT,
  platform: "node",
  resolve: { conditionNames: ["@quorate/source", "node", "import", "default"] },
  // Ink loads it only for debugging with React's developer tools.
  external: ["react-devtools-core"],
  transform: { define: { "process.env.NODE_ENV": '"production"' } },
  checks: { ineffectiveDynamicImport: false },
};

async function bundlePrograms(
  input: Readonly<Record<string, string>>,
  ...plugins: readonly Plugin[]
): Promise<readonly OutputChunk[]> {
  await using build = await rolldown({
    ...COMMON,
    input: { ...input },
    plugins: [sqliteBesideBundle, builtinsByName, lateMessages, ...plugins],
    treeshake: { propertyReadSideEffects: false },
  });
  const groups = [{ name: "shared", minShareCount: SHARING_CHUNKS_MIN }];
  const { output } = await build.write({
    dir: UNFINISHED,
    codeSplitting: { groups },
    banner: ({ facadeModuleId }) =>
      facadeModuleId === join(ROOT, DAEMON.daemon) ? PROGRAM_BANNER : "",
  });
  return output.filter((file) => file.type === "chunk");
}

async function bundleAlone(name: string, path: string): Promise<readonly OutputChunk[]> {
  await using build = await rolldown({ ...COMMON, input: { [name]: path } });
  const { output } = await build.write({ dir: UNFINISHED, codeSplitting: false });
  return output.filter((file) => file.type === "chunk");
}

/** The folder of the installed package that a module belongs to; null for our own. */
function packageFolderOf(moduleId: string): string | null {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(moduleId)?.[0] ?? null;
}

/** The licenses of bundled packages must be distributed with them. */
function writeLicenses(chunks: readonly OutputChunk[]): void {
  const folders = new Set(
    chunks.flatMap((chunk) => chunk.moduleIds.flatMap((id) => packageFolderOf(id) ?? [])),
  );
  const texts = [...folders].map((folder) => {
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as {
      readonly name: string;
      readonly version: string;
      readonly license?: string;
    };
    const file = ["LICENSE", "license", "LICENSE.md", "LICENSE.txt", "license.md"]
      .map((name) => join(folder, name))
      .find((path) => existsSync(path));
    const text = file === undefined ? (manifest.license ?? "") : readFileSync(file, "utf8").trim();
    return `${manifest.name} ${manifest.version}\n\n${text}\n`;
  });
  writeFileSync(join(UNFINISHED, "LICENSES.txt"), texts.toSorted().join(`\n${"-".repeat(80)}\n\n`));
}

function copySqlite(): void {
  const ofNode = createRequire(join(ROOT, "packages/node/package.json"));
  const folder = dirname(ofNode.resolve(`${SQLITE}/package.json`));
  cpSync(folder, join(UNFINISHED, SQLITE), {
    recursive: true,
    filter: (path) => !SQLITE_UNUSED.test(relative(folder, path)),
  });
}

/** Where each package's declarations go in the bundle. */
const TYPES = { wire: "types", node: "types/node" } as const;

/** Copies a declaration file, and those that it imports from the same package. */
function copyTypes(from: keyof typeof TYPES, path: string, done: Set<string> = new Set()): void {
  if (done.has(path)) return;
  done.add(path);
  const text = readFileSync(join(ROOT, "packages", from, "dist", path), "utf8");
  const leadsTo = /((?:from|import\() ?"\.[^"]*)\.ts"/gu;
  const target = join(UNFINISHED, TYPES[from], path);
  const client = relative(dirname(target), join(UNFINISHED, TYPES.wire, "client/index.js"));
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(
    target,
    text.replaceAll(leadsTo, '$1.js"').replaceAll(`"${CLIENT}"`, `"${client}"`),
  );
  for (const [found] of text.matchAll(leadsTo)) {
    const specifier = found.slice(found.indexOf('"') + 1, -1);
    copyTypes(from, join(dirname(path), specifier.replace(/\.ts$/u, ".d.ts")), done);
  }
}

rmSync(UNFINISHED, { recursive: true, force: true });
const bundles = [
  bundlePrograms(COMMAND),
  bundlePrograms(DAEMON),
  bundlePrograms(LAB),
  bundlePrograms(EMBEDDED, clientBesideBundle),
  ...Object.entries(ALONE).map(([name, path]) => bundleAlone(name, path)),
];
const chunks = (await Promise.all(bundles)).flat();
for (const [name, text] of Object.entries(starterFiles("quorated.js", "daemon.js"))) {
  writeFileSync(join(UNFINISHED, name), text);
}
writeLicenses(chunks);
copySqlite();
copyTypes("wire", "client/index.d.ts");
copyTypes("node", "embedding/index.d.ts");
copyTypes("node", "lab/replay/index.d.ts");
rmSync(OUTPUT, { recursive: true, force: true });
renameSync(UNFINISHED, OUTPUT);
