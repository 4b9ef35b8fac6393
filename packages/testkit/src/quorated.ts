import { fileURLToPath } from "node:url";

/**
 * If this variable is set, tests run the daemon's TypeScript sources instead of its build. Mutation
 * tests need this, because they inject a deliberate bug while the sources are loaded.
 */
const FROM_SOURCES_VARIABLE = "QUORATE_FROM_SOURCES";

const program =
  process.env[FROM_SOURCES_VARIABLE] === undefined
    ? "../../../bin/quorated.js"
    : "../../node/src/main.ts";

/**
 * The path of the `quorated` entry script, by default that of the current build. Run it with
 * `process.execPath`.
 */
export const QUORATED: string = fileURLToPath(new URL(program, import.meta.url));
