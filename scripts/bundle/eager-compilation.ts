/**
 * V8 compiles a function when it is first called. A node runs its failover code for the first time
 * when its leader dies, and every write would then wait for the compiler. So the daemon is compiled
 * eagerly when it starts.
 */

const RESTORE_LAZY_FILE = "lazy-again.js";

/**
 * The first line of the program's own file, which turns lazy compilation back on. All imports of a
 * module are compiled before the first of them runs. Node's own modules are loaded later, and V8
 * accepts their cached code only under its default flags.
 */
export const PROGRAM_BANNER: string = `import "./${RESTORE_LAZY_FILE}";`;

/**
 * The starter script enables the compile cache itself, because local clusters run it without
 * `bin/start.js`.
 */
const USE_CACHE =
  'import { useCompileCache } from "../bin/compile-cache.js";\nuseCompileCache();\n';

/**
 * Flushes the compile cache now. Otherwise Node.js keeps it in memory until exit, and a killed
 * daemon never saves it.
 */
const SAVE_CACHE = 'process.getBuiltinModule("node:module").flushCompileCache();\n';

/**
 * Returns file contents by file name. The file `starter` runs the module `program` with eager
 * compilation.
 */
export function starterFiles(starter: string, program: string): Readonly<Record<string, string>> {
  return {
    [starter]: `${USE_CACHE}${setFlagStatement("--no-lazy")}await import("./${program}");\n`,
    [RESTORE_LAZY_FILE]: SAVE_CACHE + setFlagStatement("--lazy"),
  };
}

function setFlagStatement(flag: string): string {
  return `process.getBuiltinModule("node:v8").setFlagsFromString("${flag}");\n`;
}
