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

/** The texts of files by their names: `starter` runs the module `program`, compiled whole. */
export function starterFiles(starter: string, program: string): Readonly<Record<string, string>> {
  return {
    [starter]: `${setting("--no-lazy")}await import("./${program}");\n`,
    [LAZY_AGAIN]: setting("--lazy"),
  };
}

function setting(flag: string): string {
  return `process.getBuiltinModule("node:v8").setFlagsFromString("${flag}");\n`;
}
