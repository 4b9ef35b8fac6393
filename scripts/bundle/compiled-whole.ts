/**
 * V8 compiles a function when it is first called. What a node does when its leader dies it has never done
 * before, and every write would wait for the compiler. So the daemon is compiled whole when it starts.
 */

const LAZY_AGAIN = "lazy-again.js";

/**
 * The first line of the program's own file. All imports of a module are compiled before the first of them
 * runs. Node's own modules are loaded later, and V8 takes their compiled code only under its usual flags.
 */
export const PROGRAM_BANNER: string = `import "./${LAZY_AGAIN}";`;

/** Local clusters run the starter without `bin/start.js`. */
const USE_CACHE =
  'import { useCompileCache } from "../bin/compile-cache.js";\nuseCompileCache();\n';

/** Otherwise Node.js holds a copy of the code until it exits, and a killed daemon saves nothing. */
const SAVE_CACHE = 'process.getBuiltinModule("node:module").flushCompileCache();\n';

/** The texts of files by their names: `starter` runs the module `program`, compiled whole. */
export function starterFiles(starter: string, program: string): Readonly<Record<string, string>> {
  return {
    [starter]: `${USE_CACHE}${setting("--no-lazy")}await import("./${program}");\n`,
    [LAZY_AGAIN]: SAVE_CACHE + setting("--lazy"),
  };
}

function setting(flag: string): string {
  return `process.getBuiltinModule("node:v8").setFlagsFromString("${flag}");\n`;
}
