import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./terminal.ts";

const PAGE = "docs/guides/deploying.md";

/** The shell blocks under each heading of the deployment guide, exactly as printed. */
export function guideBlocks(): Map<string, string[]> {
  const sections = readFileSync(join(ROOT, PAGE), "utf8")
    .split(/^#{2,3} /mu)
    .slice(1);
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf("\n")),
      [...section.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, block = ""]) => block),
    ]),
  );
}
