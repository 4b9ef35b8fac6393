/**
 * Loaded before each test file: a node's threads run as they are in the package. From its sources a
 * thread loads over a hundred files each time it starts.
 */
import { createRequire, registerHooks } from "node:module";
import { pathToFileURL } from "node:url";

const STORAGE_THREAD = new URL("../../dist/storage-thread.js", import.meta.url).href;
const CERTIFICATE_THREAD = new URL("../../dist/certificate-thread.js", import.meta.url).href;

/** What the package names so. Two copies of SQLite in one process miss each other's locks. */
const PACKED_SQLITE = "./better-sqlite3/lib/index.js";
const ofNode = createRequire(new URL("../../packages/node/package.json", import.meta.url));
const SQLITE = pathToFileURL(ofNode.resolve("better-sqlite3")).href;

const PLACES = new Map([
  ["#storage-thread", STORAGE_THREAD],
  ["#certificate-thread", CERTIFICATE_THREAD],
  [PACKED_SQLITE, SQLITE],
]);

registerHooks({
  resolve: (specifier, context, next) => {
    // A released node keeps its own threads, which do not know today's formats.
    const isReleased = context.parentURL?.includes("/.quorate/released/") === true;
    const url = isReleased ? undefined : PLACES.get(specifier);
    return url === undefined ? next(specifier, context) : { url, shortCircuit: true };
  },
});
