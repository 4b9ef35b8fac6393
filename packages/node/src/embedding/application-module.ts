import { statSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { ConfigError } from "../config/config-error.ts";
import type { AnyApplication } from "../kv/application.ts";
import { validate } from "./application-claim.ts";

const EXPORT = "export default () => new MyApplication()";

/**
 * Loads the module of the setting `app`. Its default export is an application, or a function that
 * creates one.
 *
 * @throws ConfigError
 */
export async function loadApplication(path: string): Promise<AnyApplication> {
  const attempt = async <T>(what: string, remedy: string, step: () => T): Promise<Awaited<T>> => {
    try {
      return await step();
    } catch (error) {
      const problem = `${path} ${what}: ${error instanceof Error ? error.message : String(error)}`;
      throw new ConfigError([{ key: "app", problem, remedy }]);
    }
  };
  await attempt("cannot be read", "the path of a JavaScript or TypeScript module", () => {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
      throw new Error("no such file");
    }
  });
  const module = await attempt(
    "failed to load",
    "run it with node to see where",
    () => import(pathToFileURL(path).href) as Promise<{ default?: { default?: unknown } }>,
  );
  // A module that was compiled to CommonJS has its default export one level down.
  const exported: unknown = module.default?.default ?? module.default;
  return await attempt("does not provide an application", EXPORT, async () => {
    if (exported === undefined) throw new Error("it has no default export");
    const created = typeof exported === "function" ? await (exported as () => unknown)() : exported;
    validate(created as AnyApplication);
    return created as AnyApplication;
  });
}
