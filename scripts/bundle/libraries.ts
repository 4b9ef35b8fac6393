/**
 * The libraries that applications import. Each is one CommonJS file, which Jest can load, and an ES
 * module that exports the same objects: a program that mixes both formats has one copy.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { InputOptions, OutputChunk, Plugin } from "rolldown";
import { rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import * as hostRealm from "./host-realm.ts";

const HOST_REALM = fileURLToPath(new URL("host-realm.ts", import.meta.url));

export interface Library {
  readonly name: string;
  readonly source: string;
  /** Code that runs before anything is loaded, and throws where the library cannot work. */
  readonly guard?: string;
  readonly plugins?: readonly Plugin[];
}

/** An older Node.js would fail later without an explanation, or crash when it loads SQLite. */
export function needsNewNode(name: string, advice = ""): string {
  const needs = `quorate/${name} needs Node.js 24 or newer, this is `;
  return `if (Number.parseInt(process.versions.node, 10) < 24) {
  throw new Error(${JSON.stringify(needs)} + process.version + ${JSON.stringify(advice)});
}\n`;
}

/** A bundler takes the code, but leaves the storage thread and SQLite's binary behind. */
export const NEEDS_ITS_FILES: string = `if (typeof __dirname !== "string" || !process.getBuiltinModule("node:fs").existsSync(__dirname + "/storage-thread.js")) {
  throw new Error("quorate/node cannot be bundled, because it loads a thread and SQLite from its package. Mark it as external (esbuild: --external:quorate), and install quorate beside the bundle.");
}\n`;

const portable: Plugin = {
  name: "portable",
  transform: (code, id) =>
    id === HOST_REALM
      ? null
      : code
          .replaceAll(/\binstanceof Error\b/gu, "instanceof ErrorOfAnyRealm")
          .replaceAll("[Symbol.asyncDispose]", "[ASYNC_DISPOSE]")
          .replaceAll(
            /import\.meta\.resolve\("#(\w+-thread)"\)/gu,
            'process.getBuiltinModule("node:url").pathToFileURL(__dirname + "/$1.js").href',
          ),
  // Node.js has `getBuiltinModule` from 20.16 on, and an application's ESM bundle has no `require`.
  // A bundled module may declare a `process` of its own.
  renderChunk: (code) =>
    code.replaceAll(
      /\b(?:require|process\.getBuiltinModule)\(("node:[\w/]+")\)/gu,
      "(globalThis.process.getBuiltinModule?.($1) ?? require($1))",
    ),
};

/** Writes `NAME.cjs`, `NAME.js` and a declaration file for each into `folder`. */
export async function bundleLibrary(
  { name, source, guard = "", plugins = [] }: Library,
  common: InputOptions,
  folder: string,
): Promise<OutputChunk> {
  const inject = Object.fromEntries(
    Object.keys(hostRealm).map((global): [string, [string, string]] => [
      global,
      [HOST_REALM, global],
    ]),
  );
  await using build = await rolldown({
    ...common,
    input: source,
    plugins: [...plugins, portable],
    // An old Node.js must be able to parse the file to reach the guard.
    transform: { ...common.transform, target: "node20", inject },
    // CommonJS has no `import.meta`.
    onLog: (level, log, handle) => handle(log.code === "EMPTY_IMPORT_META" ? "error" : level, log),
  });
  const { output } = await build.write({
    file: join(folder, `${name}.cjs`),
    format: "cjs",
    strict: true,
    intro: guard,
    codeSplitting: false,
    comments: false,
  });
  const [chunk] = output;
  const names = chunk.exports.join(", ");
  writeFileSync(join(folder, `${name}.js`), `export { ${names} } from "./${name}.cjs";\n`);
  // CommonJS declarations can be imported from both formats, so both see the same classes.
  writeFileSync(join(folder, `${name}.d.cts`), await bundleTypes(source, common, plugins));
  writeFileSync(join(folder, `${name}.d.ts`), `export * from "./${name}.cjs";\n`);
  return chunk;
}

/** Joins the declarations that the compiler wrote. As separate files they take half a megabyte of disk. */
async function bundleTypes(
  source: string,
  { cwd }: InputOptions,
  plugins: readonly Plugin[],
): Promise<string> {
  await using build = await rolldown({
    ...(cwd === undefined ? {} : { cwd }),
    input: source.replace("/src/", "/dist/").replace(/\.ts$/u, ".d.ts"),
    platform: "node",
    external: /^node:/u,
    plugins: [
      ...plugins.filter(({ resolveId }) => resolveId !== undefined),
      dts({ dtsOnly: true, generator: "oxc", tsconfig: false }),
    ],
  });
  const { output } = await build.generate({ codeSplitting: false });
  return output[0].code;
}
