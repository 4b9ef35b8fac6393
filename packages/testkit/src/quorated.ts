import { fileURLToPath } from "node:url";

/** Set where the sources themselves are to run: something in them may be broken, in memory only. */
const FROM_SOURCES_VARIABLE = "QUORATE_FROM_SOURCES";

const program =
  process.env[FROM_SOURCES_VARIABLE] === undefined
    ? "../../../bin/quorated.js"
    : "../../node/src/main.ts";

/** Today's daemon as people get it, built from the present sources: to be run by `process.execPath`. */
export const QUORATED: string = fileURLToPath(new URL(program, import.meta.url));
