import { fileURLToPath } from "node:url";

/** Set to run the sources instead of the build, so that a bug can be injected into them in memory. */
const FROM_SOURCES_VARIABLE = "QUORATE_FROM_SOURCES";

const program =
  process.env[FROM_SOURCES_VARIABLE] === undefined
    ? "../../../bin/quorated.js"
    : "../../node/src/main.ts";

/** The daemon as users get it, built from the current sources. Run it with `process.execPath`. */
export const QUORATED: string = fileURLToPath(new URL(program, import.meta.url));
