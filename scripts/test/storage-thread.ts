/**
 * Preloaded before each test file, so that a node's threads run from the built bundles. From the
 * sources, a thread would load over a hundred files each time it starts.
 */
import { createRequire, registerHooks } from "node:module";
import { pathToFileURL } from "node:url";
import "@quorate/testkit/inheriting-threads";

const STORAGE_THREAD = new URL("../../dist/storage-thread.js", import.meta.url).href;
const HANDLER_PROCESS = new URL("../../dist/handler-process.js", import.meta.url).href;
const HANDLER_THREAD = new URL("../../dist/handler-thread.js", import.meta.url).href;
const SIDE_THREAD = new URL("../../dist/side-thread.js", import.meta.url).href;
const CERTIFICATE_THREAD = new URL("../../dist/certificate-thread.js", import.meta.url).href;

/**
 * The bundles' specifier for SQLite. It is redirected, because two copies of SQLite in one process
 * do not see each other's locks.
 */
const PACKED_SQLITE = "./better-sqlite3/lib/index.js";
const nodeRequire = createRequire(new URL("../../packages/node/package.json", import.meta.url));
const SQLITE = pathToFileURL(nodeRequire.resolve("better-sqlite3")).href;

const REDIRECTS = new Map([
  ["#storage-thread", STORAGE_THREAD],
  ["#certificate-thread", CERTIFICATE_THREAD],
  ["#handler-process", HANDLER_PROCESS],
  ["#handler-thread", HANDLER_THREAD],
  ["#side-thread", SIDE_THREAD],
  [PACKED_SQLITE, SQLITE],
]);

registerHooks({
  resolve: (specifier, context, next) => {
    // A released node keeps its own threads, which do not know today's formats.
    const isReleased = context.parentURL?.includes("/.quorate/releases/") === true;
    const url = isReleased ? undefined : REDIRECTS.get(specifier);
    return url === undefined ? next(specifier, context) : { url, shortCircuit: true };
  },
});
