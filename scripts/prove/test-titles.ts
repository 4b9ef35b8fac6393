/** Prints the titles of the tests in a file, one on each line, and runs none of them. */
import { registerHooks } from "node:module";
import { pathToFileURL } from "node:url";

const LISTER = "data:text/javascript,export const test = (title) => console.log(title)";

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === "node:test" ? LISTER : specifier, context),
});
await import(pathToFileURL(process.argv[2] ?? "").href);
