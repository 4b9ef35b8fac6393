/** The pages of docs/reference that are generated from the code. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { apiPage } from "./api/api-page.ts";
import { commandsPage } from "./commands-page.ts";
import { configurationPage } from "./configuration-page.ts";
import { limitsPage } from "./limits-page.ts";

const PAGES: Readonly<Record<string, () => string | Promise<string>>> = {
  "docs/reference/api.md": apiPage,
  "docs/reference/commands.md": commandsPage,
  "docs/reference/configuration.md": configurationPage,
  "docs/reference/limits.md": limitsPage,
};
const NOTICE = "<!-- Generated from the code by scripts/verify/generated-pages.ts: npm run fix -->";

/** Returns a line for each page that is outdated. */
export async function checkGeneratedPages(): Promise<string> {
  return (await generate())
    .filter(([page, text]) => !existsSync(page) || readFileSync(page, "utf8") !== text)
    .map(([page]) => `${page} is outdated: npm run fix regenerates it`)
    .join("\n");
}

export async function writeGeneratedPages(): Promise<string> {
  for (const [page, text] of await generate()) writeFileSync(page, text);
  return "";
}

function generate(): Promise<[page: string, text: string][]> {
  return Promise.all(
    Object.entries(PAGES).map(async ([page, markdown]): Promise<[string, string]> => {
      const options = { input: `${NOTICE}\n\n${await markdown()}\n`, encoding: "utf8" } as const;
      return [page, execFileSync("node_modules/.bin/oxfmt", ["--stdin-filepath", page], options)];
    }),
  );
}
