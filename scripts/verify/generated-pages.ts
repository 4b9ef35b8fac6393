/** The pages of docs/reference that are generated from the code, and the generated tables of other pages. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { apiPage } from "./api/api-page.ts";
import { commandsPage } from "./commands-page.ts";
import { configurationPage } from "./configuration-page.ts";
import { ETCD_PAGE, etcdPage } from "./etcd-differences.ts";
import { limitsPage } from "./limits-page.ts";
import { protocolPages } from "./protocol-pages.ts";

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

async function generate(): Promise<[page: string, text: string][]> {
  const pages = await Promise.all(
    Object.entries(PAGES).map(
      async ([page, markdown]) => [page, `${NOTICE}\n\n${await markdown()}\n`] as const,
    ),
  );
  return [...pages, ...protocolPages(), [ETCD_PAGE, etcdPage()] as const].map(([page, input]) => [
    page,
    execFileSync("node_modules/.bin/oxfmt", ["--stdin-filepath", page], {
      input,
      encoding: "utf8",
    }),
  ]);
}
