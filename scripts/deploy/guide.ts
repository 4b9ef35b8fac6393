import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./terminal.ts";

const PAGES = ["deploying.md", "members.md", "upgrading.md"];

/** The shell blocks under each heading of the guides for hosts, exactly as printed. */
export function guideBlocks(): Map<string, string[]> {
  const sections = PAGES.flatMap((page) =>
    readFileSync(join(ROOT, "docs/guides", page), "utf8")
      .split(/^#{2,3} /mu)
      .slice(1),
  );
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf("\n")),
      [...section.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, block = ""]) => block),
    ]),
  );
}
