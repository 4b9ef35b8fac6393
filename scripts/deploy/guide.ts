import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./terminal.ts";

const PAGES = ["deploying.md", "members.md", "upgrading.md"];

/** The blocks under each heading, exactly as printed. Default: the shell blocks of the guides for hosts. */
export function guideBlocks(pages = PAGES, language = "sh"): Map<string, string[]> {
  const fenced = new RegExp(`^\`{3}${language}\\n(.*?)^\`{3}$`, "gmsu");
  const sections = pages.flatMap((page) =>
    readFileSync(join(ROOT, "docs/guides", page), "utf8")
      .split(/^#{2,3} /mu)
      .slice(1),
  );
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf("\n")),
      [...section.matchAll(fenced)].map(([, block = ""]) => block),
    ]),
  );
}
