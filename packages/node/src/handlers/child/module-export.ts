import { pathToFileURL } from "node:url";

export async function importDefault(path: string): Promise<unknown> {
  const module = (await import(pathToFileURL(path).href)) as { default?: { default?: unknown } };
  // If the module was compiled to CommonJS, its default export is at `module.default.default`.
  return module.default?.default ?? module.default;
}

/** A module exports an application, or a function that creates one. */
export async function instantiate(exported: unknown): Promise<unknown> {
  if (exported === undefined) throw new Error("it has no default export");
  return typeof exported === "function" ? await (exported as () => unknown)() : exported;
}
