import { fileURLToPath } from "node:url";

/**
 * If this variable is set, tests run the daemon's TypeScript sources instead of its build, so that
 * a deliberate bug can be injected as they load.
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
